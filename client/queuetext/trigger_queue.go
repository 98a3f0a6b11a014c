package queuetext

import (
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// ToCome says why a queue will get items that its counts lack: it is open, or triggers will post to it. Feeders that were posted
// after a wait began are no reason by themselves, because a steady flow of work always has some.
func ToCome(queue *wirepb.QueueAnswer) string {
	f := queue.GetFeeders()
	switch {
	case queue.GetOpen():
		if post := advice.UnfinishedPost(queue); post != nil {
			return post.Rule.Reason + " " + post.Rule.Pattern
		}
		return "the queue is open, so more items are coming"
	case f.GetAwaited()+f.GetPaused()+f.GetParked()+f.GetStuck() > 0:
		return advice.Feeders(queue)
	}
	return ""
}
