// Package steps has the rules for the steps of one attempt, which the Go client and the command line share.
//
// The board finds a step by its name alone, so an attempt must notice when it uses a name twice. A [Name] decides what
// each call is. A [Ledger] keeps the names: [Memory] within one process, and a directory for the processes of a script.
// A [Gate] lets running steps finish before a wait suspends their job.
//
// A later attempt must also recognise the posts of an earlier one, although their items have no keys.
// A post is known by what it posts, by the step in which it is made, and by how many equal posts of that step came before
// it. None of these changes if the posts come in another order, or if other steps are skipped.
// The client stores the generated name as a step of the job's item.
package steps
