// Package marktext words what is wrong with a value or with a job's inputs, for every interface. Its sentences hold
// only refs, names and counts, and no text of another agent, so a prompt need not quote them.
package marktext
