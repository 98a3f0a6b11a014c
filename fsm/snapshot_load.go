package fsm

import (
	"cmp"
	"errors"
	"io"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/values"
)

const (
	groupFrames = 256
	groupBytes  = 48 << 10 // a group is complete once it has this many bytes, or groupFrames frames
	groupsAhead = 8        // the most groups that have been read, but not yet loaded into the state
)

// frameGroup is consecutive frames of a snapshot that one goroutine decodes. A frame holds one record, or a page of many
// packed ones. Only the last frame of a group can be a page.
type frameGroup struct {
	bytes   []byte
	ends    []int // the offset in bytes at which each frame ends
	records []*boardpb.SnapshotRecord
	page    state.Page
	decoded chan error
}

func (g *frameGroup) decode() error {
	from := 0
	for _, end := range g.ends {
		frame := g.bytes[from:end]
		if state.IsPage(frame) {
			return g.page.Decode(frame)
		}
		record := new(boardpb.SnapshotRecord)
		if err := unmarshal(frame, record); err != nil {
			return err
		}
		g.records = append(g.records, record)
		from = end
	}
	return nil
}

// load adds the group's records to the state, and empties the group.
func (g *frameGroup) load(loader *state.Loader) (err error) {
	defer values.Recover(&err)
	for _, record := range g.records {
		if err := loader.Load(record); err != nil {
			return err
		}
	}
	if len(g.records) < len(g.ends) { // the last frame is a page
		err = loader.LoadPage(&g.page)
	}
	g.bytes, g.ends, g.records = g.bytes[:0], g.ends[:0], g.records[:0]
	return err
}

// errStopped ends the reading of a snapshot that was refused.
var errStopped = errors.New("the reader was stopped")

// loadState builds a state from a snapshot. It returns a state only if that is complete and verified. A node answers
// nobody while it restores, so other goroutines read and decode the next records while this one loads the earlier ones.
func loadState(r io.Reader, store values.Store) (*state.State, error) {
	loader := state.NewLoaderWith(store)
	// A fixed set of groups circulates. The reader sends the filled ones on groups, and gets them back on empty once they are loaded.
	groups, empty := make(chan *frameGroup, groupsAhead), make(chan *frameGroup, groupsAhead)
	for range groupsAhead {
		empty <- &frameGroup{decoded: make(chan error, 1)}
	}
	var header *boardpb.SnapshotHeader
	var failed error // the error of reading
	go func() {
		defer close(groups)
		header, failed = readGroups(r, groups, empty)
	}()
	// refused is the first error of decoding or loading. After it, closing empty stops the reader, and the loop only drains
	// groups.
	var refused error
	for g := range groups {
		err := <-g.decoded
		if refused != nil {
			continue
		}
		if err == nil {
			err = g.load(loader)
		}
		refused = err
		if refused != nil {
			close(empty)
			continue
		}
		empty <- g
	}
	if err := cmp.Or(refused, failed); err != nil {
		return nil, err
	}
	return loader.Finish(header)
}

// readGroups takes groups from the channel empty, fills them with frames, and sends them on. It stops early if that channel
// is closed. Each group is decoded while the next ones are read.
func readGroups(r io.Reader, groups chan<- *frameGroup, empty <-chan *frameGroup) (*boardpb.SnapshotHeader, error) {
	g := <-empty
	handOn := func() {
		go func(g *frameGroup) { g.decoded <- g.decode() }(g) // loadState waits for it
		groups <- g
	}
	header, err := readFrames(r, func(body []byte) error {
		if g == nil { // loadState has closed empty
			return errStopped
		}
		g.bytes = append(g.bytes, body...)
		g.ends = append(g.ends, len(g.bytes))
		if len(g.bytes) >= groupBytes || len(g.ends) == groupFrames || state.IsPage(body) {
			handOn()
			g = <-empty
		}
		return nil
	})
	if err == nil && g != nil {
		handOn()
	}
	return header, err
}
