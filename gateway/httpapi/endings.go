package httpapi

import (
	"maps"
	"slices"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

// listEnded tells which of the caller's leases and locks were taken from it. It only reads, but
// uses POST because a URL has no room for many handles.
func listEnded(q *request, in *struct {
	Leases []string `json:"leases" required:"true" doc:"Handles of your claims and locks."`
}) (jsonform.Object, error) {
	type grant struct {
		key        string
		generation uint64
	}
	handles := map[grant]lease.Handle{}
	loops := map[string]bool{} // the sessions on the board to which the leases and locks belong
	var locks []lease.LockHandle
	for _, text := range in.Leases {
		if lease.IsLockHandle(text) {
			h, err := lease.ParseLock(text)
			if err != nil {
				return nil, err
			}
			locks = append(locks, h)
			loops[h.Loop] = true
			continue
		}
		h, err := lease.Parse(text)
		if err != nil {
			return nil, err
		}
		handles[grant{h.Key, h.Generation}] = h
		loops[h.Loop] = true
	}
	endings, _, err := q.board.Endings(q.ctx, slices.Sorted(maps.Keys(loops)), client.ReadOptions{})
	ended := []jsonform.Object{}
	add := func(handle string, e *boardpb.Ended) {
		fields := jsonform.Ended([]*boardpb.Ended{e})[0]
		ended = append(ended, append(jsonform.Obj("lease", handle), fields...))
	}
	for _, e := range endings {
		if h, asked := handles[grant{e.Key, e.Generation}]; asked && h.Incarnation == q.board.Incarnation() {
			add(h.String(), e)
		}
		for _, h := range locks {
			if h.Incarnation == q.board.Incarnation() && h.Names(e.Key, e.Generation) {
				add(h.String(), e)
			}
		}
	}
	return jsonform.Obj("rev", q.board.Rev(), "ended", ended), err
}
