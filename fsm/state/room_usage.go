package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// TranscriptUse is the Namespace of a RoomUse that counts the messages of a board.
const TranscriptUse = "transcript"

// RoomUse is what one principal has written in one namespace, with the replaced versions that the board still has.
type RoomUse struct {
	Principal, Namespace string
	Mode                 boardpb.Mode
	Bytes, Records       uint64
	LargestKey           string
	LargestKeyBytes      uint64
}

// RoomUses says who takes up the board's storage, the largest use first. It reads the header of every version, and every message.
func (b *Board) RoomUses() []*RoomUse {
	uses := map[[2]string]*RoomUse{}
	count := func(principal, namespace string, bytes uint64) *RoomUse {
		use := uses[[2]string{principal, namespace}]
		if use == nil {
			use = &RoomUse{Principal: strings.Clone(principal), Namespace: namespace}
			uses[[2]string{use.Principal, namespace}] = use
		}
		use.Bytes, use.Records = use.Bytes+bytes, use.Records+1
		return use
	}
	var e boardpb.Entry
	entryTable.in(b.published).ascend("", b.at, func(key string, k *Key) bool {
		space := b.schema.Find(key)
		ofKey := map[*RoomUse]uint64{}                       // the bytes that this key adds to each use
		namespace, mode := "", boardpb.Mode_MODE_UNSPECIFIED // the history of a deleted key may outlive its namespace
		if space != nil {
			namespace, mode = space.Pattern.String(), space.Mode
		}
		lists := listBytes(b.Lease(key)) // an item's lists Needs and After count once, with its oldest version
		for _, version := range k.versions {
			if length := version.readHeader(&e); !version.Deleted {
				bytes := EntryBytes(&e) + uint64(length) + lists
				use := count(e.Author, namespace, bytes)
				ofKey[use] += bytes
				lists = 0
			}
		}
		for use, bytes := range ofKey {
			use.Mode = mode
			if bytes > use.LargestKeyBytes {
				use.LargestKey, use.LargestKeyBytes = key, bytes
			}
		}
		return true
	})
	messageTable.all(b.published, func(p *boardpb.Posted) bool {
		count(messageEntry(p.Message).Author, TranscriptUse, MessageBytes(p))
		return true
	})
	ofItem := map[[2]string]uint64{} // the bytes of saved steps, by author and item
	countStep := func(author, key string, bytes uint64) bool {
		use := count(author, boardpb.StepsUse, bytes)
		at := [2]string{author, key}
		ofItem[at] += bytes
		if ofItem[at] > use.LargestKeyBytes {
			use.LargestKey, use.LargestKeyBytes = key, ofItem[at]
		}
		return true
	}
	jobStepTable.all(b.published, func(v storedStep) bool { return countStep(v.Author, v.Key, jobStepBytes(v)) })
	// A job's waits count among its saved steps. A wait has no author, so it counts for the author of its item.
	jobWaitTable.all(b.published, func(w *boardpb.JobWait) bool {
		bytes := jobWaitBytes(w)
		b.AwaitedItems(w.Key, w.Name, "", func(a *boardpb.Awaited) bool { bytes += awaitedBytes(a); return true })
		return countStep(b.Key(w.Key).NewestHeader().GetAuthor(), w.Key, bytes)
	})
	// So do the pieces of its output, which have no author either.
	pieceTable.all(b.published, func(v *boardpb.StoredPiece) bool {
		return countStep(b.Key(v.Key).NewestHeader().GetAuthor(), v.Key, pieceBytes(v))
	})
	return slices.SortedFunc(maps.Values(uses), func(x, y *RoomUse) int {
		return cmp.Or(cmp.Compare(y.Bytes, x.Bytes), cmp.Compare(x.Principal, y.Principal), cmp.Compare(x.Namespace, y.Namespace))
	})
}
