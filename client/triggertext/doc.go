// Package triggertext words what triggers will still post, for people and for models. Each sentence lacks its full stop,
// and is "" if there is nothing to say. The caller adds the next step.
package triggertext
