// Package steps has the rules for the steps of one attempt, which the Go client and the command line share.
//
// The board finds a step by its name alone, so an attempt must notice when it uses a name twice. A [Name] decides what
// each call is. A [Ledger] keeps the names: [Memory] within one process, and a directory for the processes of a script.
// A [Gate] lets running steps finish before a wait suspends their job.
package steps
