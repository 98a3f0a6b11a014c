package node

import (
	"time"

	boardpb "raftboard/fsm/pb"
)

// credentialTickEvery is the longest time between two ticks while a credential is due to expire. A tick is a log entry that only
// advances board time. A change of the leader loses the time since the last log entry, so this bounds how much later the
// credential then ends.
const credentialTickEvery = time.Minute

// credentialEnds finds out when the next credential expires. Board time moves only with log entries, so without a tick
// an expired token could go on reading an idle cluster.
type credentialEnds struct {
	seen []*boardpb.Credential // the list is replaced as a whole when it changes
	next int64                 // board time; 0: none is ahead
}

// due tells whether a tick should record the time that has passed since the last entry.
func (e *credentialEnds) due(cluster *boardpb.ClusterRecord, sinceStamp time.Duration) bool {
	all, now := cluster.GetCredentials(), cluster.GetTMs()
	listChanged := len(all) != len(e.seen) || len(all) > 0 && &all[0] != &e.seen[0]
	nextHasExpired := e.next != 0 && e.next <= now
	if listChanged || nextHasExpired {
		e.seen, e.next = all, 0
		for _, c := range all {
			isValid := c.RevokedBy == "" && c.ExpiresTMs > now
			if isValid && (e.next == 0 || c.ExpiresTMs < e.next) {
				e.next = c.ExpiresTMs
			}
		}
	}
	return e.next != 0 && sinceStamp >= min(time.Duration(e.next-now)*time.Millisecond, credentialTickEvery)
}
