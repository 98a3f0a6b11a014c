// Package lineage says what an item comes from: the items that it needs, those that it comes after, and the one whose
// result made a trigger post it. These are its sources. Each rule of the queue treats the three links in its own way:
//
//	               needs                  after                              trigger
//	waiting        until it is done       until all have ended, with the     none
//	                                      items that triggers will add
//	retention      keeps it               spares files while there is room,  none, because the input is a copy
//	                                      and counts what is gone
//	sending back   marks or redoes        marks or redoes                    marks or withdraws
//	invalidation   flags the result       flags the result                   flags the input and the result
//	depth          none                   none                               adds one
//
// To send a result back is to retry a done item. Retention is the automatic removal of done items. The depth of an item
// is how many triggers in a row have led to it. Only a post or a retry makes an item run, so those two carry the depth
// of the item under which they happen.
//
// The rules that need the state are in the files lineage*.go of fsm/state.
package lineage
