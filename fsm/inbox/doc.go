// Package inbox joins the messages to a name, to all and to held items into the inbox of one session or job.
package inbox
