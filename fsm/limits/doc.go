// Package limits has the numbers of feature level 4 and later that only the state machine needs.
// They decide results, so a new value needs a new level. The limits of earlier levels are in fsm/state,
// and those that a client must know are in fsm/pb.
package limits
