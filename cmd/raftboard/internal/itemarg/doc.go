// Package itemarg puts an item's input into the arguments of a command, as -I does. It finds the commands that
// would run the input as code or never get it.
//
// It knows common shells, interpreters and wrappers by name. That catches mistakes, and is no sandbox: any program
// can run its arguments.
package itemarg
