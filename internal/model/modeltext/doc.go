// Package modeltext writes what a model is told about a board: the prompt before its first call, hits and traces, and the
// advice after a call that was refused. They name only the calls that the model's face has.
package modeltext
