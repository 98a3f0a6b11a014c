// Package roomtext advises how to free the room that items take, for the refusals of a node and for the command line.
package roomtext
