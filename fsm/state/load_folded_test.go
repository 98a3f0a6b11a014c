package state

import (
	"bytes"
	"cmp"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// pageOfLeases ends with a lease of another key.
func pageOfLeases(states []*boardpb.Lease) []byte {
	out := exporter{board: ClusterBoard, pages: func([]byte) error { return nil }}
	for _, l := range append(slices.Clone(states), &boardpb.Lease{Key: "claims/z"}) {
		out.enc.writeLease("", l)
		out.putText(kindLease, out.enc.written())
	}
	return out.page
}

func loadsAlikeFromAPage(t *testing.T, what string, states []*boardpb.Lease) (folded bool) {
	t.Helper()
	return pageLoadsAsItsMessages(t, what, pageOfLeases(states))
}

// pageLoadsAsItsMessages also tells whether the page folded an item itself.
func pageLoadsAsItsMessages(t *testing.T, what string, frame []byte) (folded bool) {
	t.Helper()
	direct, plain := NewLoader(), NewLoader()
	direct.seen[ClusterBoard], plain.seen[ClusterBoard] = true, true
	var page Page
	err, want := page.Decode(frame), ReadPage(frame, plain.Load)
	if err == nil {
		err = direct.LoadPage(&page)
	}
	if (err == nil) != (want == nil) {
		t.Errorf("%s: loading says %v, reading %v", what, err, want)
	}
	if cmp.Or(err, want) != nil {
		return false
	}
	direct.settle()
	plain.settle()
	a, b := direct.last.storedLease("claims/a"), plain.last.storedLease("claims/a")
	if direct.s.sum != plain.s.sum || a.sum() != b.sum() || a.earlier() != b.earlier() || !bytes.Equal(a.now.text(), b.now.text()) {
		t.Errorf("%s: the page gives %v, and its messages %v", what, a.now.lease(), b.now.lease())
	}
	return slices.ContainsFunc(page.packed, (*packed).isFolded)
}

func TestAPageFoldsAnItemAsTheLoaderWould(t *testing.T) {
	item, other := plainItem(), []*boardpb.Lease{{Key: "claims/b"}}
	for what, states := range map[string][]*boardpb.Lease{
		"alone":               item,
		"after another key":   slices.Concat(other, item),
		"after its own state": slices.Concat(item[:1], item),
		"twice":               slices.Concat(item, item),
		"twice and apart":     slices.Concat(item, other, item),
	} {
		if !loadsAlikeFromAPage(t, what, states) {
			t.Errorf("%s: it was not folded", what)
		}
	}
	page := pageOfLeases(item)
	for i := range page {
		for bit := range 8 {
			damaged := bytes.Clone(page)
			damaged[i] ^= 1 << bit
			pageLoadsAsItsMessages(t, "with a flipped bit", damaged)
		}
	}
}
