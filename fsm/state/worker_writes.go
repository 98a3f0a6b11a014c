package state

// authorOfEntry is author, except for a job that writes outside any loop and names its item. That version gets the loop which
// holds the item, so that the job can tell it from what other jobs have written under the same name.
func (x *Txn) authorOfEntry() (principal, loop string) {
	principal, loop = x.author()
	item := x.cmd.GetUnderItem()
	if loop != "" || item == "" || jobsWriteWithoutLoop(x) {
		return principal, loop
	}
	if l := x.Lease(item); isHeld(l) && l.Owner == principal {
		loop = l.Loop
	}
	return principal, loop
}
