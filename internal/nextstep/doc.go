// Package nextstep decides what a caller should do after a refusal, and words that step for each
// interface: a command for a person, a route for HTTP, a tool for a model.
//
// The step is derived from the call and the result, outside the state machine. It is not replicated,
// so it can change without a feature level.
package nextstep
