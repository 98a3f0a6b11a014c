// Package posts lets a later attempt at a job recognise the posts of an earlier one, although their items have no keys.
//
// A post is known by what it posts, by the step in which it is made, and by how many equal posts of that step came before
// it. None of these changes if the posts come in another order, or if other steps are skipped.
// The client stores the generated name as a step of the job's item.
package posts
