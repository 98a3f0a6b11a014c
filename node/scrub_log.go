package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

const (
	// A restarted follower has the leader send its newest committed entry again, to compare the two (see wantsOverlap). For that
	// the follower needs this entry, and the leader also the one before. So a scrub leaves the last two, if they hold no text.
	scrubTail = 2
	// scrubPatience is how long a scrub waits for somebody who makes no progress, and scrubPatienceMost for one who does.
	scrubPatience     = compareEach + time.Second
	scrubPatienceMost = time.Hour
	scrubPoll         = 50 * time.Millisecond
)

// textlessTail counts the entries up to an index, from the last one back, that hold nothing of any user.
func (n *Node) textlessTail(index uint64) (entries uint64) {
	for entries < min(scrubTail, index) {
		var entry raft.Log
		if n.cachedLog.GetLog(index-entries, &entry) != nil || holdsText(&entry) {
			break
		}
		entries++
	}
	return entries
}

func holdsText(entry *raft.Log) bool {
	if entry.Type != raft.LogCommand {
		return false
	}
	var batch boardpb.Batch
	mayHoldText := func(c *boardpb.Command) bool { return c.GetTick() == nil && c.GetLead() == nil }
	return proto.Unmarshal(entry.Data, &batch) != nil || slices.ContainsFunc(batch.Commands, mayHoldText)
}

// padLog lets a leader end the log with ticks, which all nodes can keep. If that fails, a follower may need a snapshot.
func (n *Node) padLog() {
	if !n.IsLeader() {
		return
	}
	ctx, cancel := context.WithTimeout(n.ctx, dutyTimeout)
	defer cancel()
	for range scrubTail - n.textlessTail(n.fsm.Applied()) {
		if n.internal(ctx, &boardpb.Command{Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}}) != nil {
			return
		}
	}
}

// rotateLog returns the entry through which the log must be cut to lose all text up to an applied index.
func (n *Node) rotateLog(index uint64) (through uint64, err error) {
	from := index + 1 - n.textlessTail(index)
	end := n.sentinel.stall.begin("begin a new segment of the log", 0)
	defer end()
	return n.stores.Scrub.RotateLog(from)
}

// awaitApplied waits until an entry of the log is applied. It returns that entry, or the log's last one if that is lower.
func (n *Node) awaitApplied(through uint64) (uint64, error) {
	isApplied := n.awaitProgress(func() (progress uint64, done bool) {
		through = min(through, n.raft.LastIndex()) // a new leader may remove entries that never committed
		applied := n.fsm.Applied()
		return applied, applied >= through
	})
	if !isApplied {
		return 0, fmt.Errorf("entry %d of its log is not committed; a majority of the voters must be up and reach each other", through)
	}
	return through, nil
}

// awaitProgress looks until something is done, and gives up when its progress, which is any number, has stopped changing.
func (n *Node) awaitProgress(look func() (progress uint64, done bool)) bool {
	began := time.Now()
	last, done := look()
	for movedAt := began; !done; {
		isInVain := time.Since(movedAt) >= scrubPatience || time.Since(began) >= scrubPatienceMost
		if isInVain || !n.pause(scrubPoll) {
			return false
		}
		var progress uint64
		progress, done = look()
		if progress != last {
			last, movedAt = progress, time.Now()
		}
	}
	return true
}

// cutLogThrough deletes entries that the oldest stored snapshot holds.
func (n *Node) cutLogThrough(through uint64) error {
	first, err := n.cachedLog.FirstIndex()
	if err != nil || first == 0 || first > through {
		return err
	}
	// The guard against lost writes needs the newest committed entry in the log. A tick follows each write within compareEach.
	n.awaitProgress(func() (uint64, bool) { return 0, n.fsm.Applied() > through })
	n.awaitFollowers(through)
	if err := n.ctx.Err(); err != nil {
		return err
	}
	if planted.Bug("M84") { // the bug: a scrub drops entries that no snapshot holds
		return n.cuts.cut(first, n.fsm.Applied())
	}
	if err := n.cachedLog.DeleteRange(first, through); err != nil {
		return err
	}
	// The guard clips the cut if a snapshot that was taken meanwhile cannot be read back.
	if first, err = n.cachedLog.FirstIndex(); err == nil && first != 0 && first <= through {
		return fmt.Errorf("the log keeps entry %d, because the newest snapshot cannot be read back; check the disk of %s", first, n.stores.Where)
	}
	return err
}

// awaitFollowers lets a leader wait until no follower needs the entries through an index, for as long as one of them gets ahead.
// A follower that is receiving a snapshot would otherwise need another one after each scrub, and never catch up (RAFT P15).
func (n *Node) awaitFollowers(through uint64) {
	began := time.Now()
	n.awaitProgress(func() (progress uint64, done bool) {
		if n.raft.State() != raft.Leader {
			return 0, true
		}
		needed, isSending := min(through+1, n.raft.LastIndex()), len(n.snapshots.readers.all()) > 0
		var behind []string
		for _, member := range n.servers() {
			c, _ := n.transport.contact(member.ID)
			hasIt := string(member.ID) == n.cfg.ID || c.term == n.raft.CurrentTerm() && c.log >= needed
			if hasIt || !n.alive(member.ID) && !isSending {
				continue
			}
			behind = append(behind, n.nameOf(string(member.ID)))
			progress += c.log
			if isSending { // a follower that installs a snapshot can only answer that it is busy
				progress += c.number
			}
		}
		if len(behind) > 0 && time.Since(began) > scrubPatience {
			n.setScrubFailure("it keeps its log until node " + strings.Join(behind, " and node ") + " has caught up; wait, or stop that node")
		}
		return progress, len(behind) == 0
	})
}
