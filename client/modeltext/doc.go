// Package modeltext writes what a model is told about a board: the prompt before its first call,
// hits and traces, and the advice after a call that was refused. These texts name only the tools or
// commands that the model has (see Face).
package modeltext
