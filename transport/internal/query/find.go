package query

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/rank"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// This file answers a search for words. It ranks the records with the board's index if the read has one, and otherwise reads
// them all.

const (
	maxQueryBytes = 4096
	defaultHits   = 10
	maxHits       = 1000
	snippetBytes  = 360

	// A search yields the processor and checks for cancellation after this much text, which takes about a millisecond to read.
	bytesPerTurn   = 128 << 10
	bytesPerRecord = 64 // what each record counts towards bytesPerTurn, on top of its text
)

// Ranks tells whether a read searches the board for words.
func Ranks(request *wirepb.ReadRequest) bool {
	return request.GetFind() != nil || request.GetView().GetAbout() != ""
}

// checkRanking refuses a search whose text or limit is too large. It runs before the search queues behind other searches.
func checkRanking(request *wirepb.ReadRequest) (r *boardpb.Result) {
	field, size := "text", len(request.GetFind().GetText())
	if request.GetFind() == nil {
		field, size = "about", len(request.GetView().GetAbout())
	}
	switch limit := request.GetFind().GetLimit(); {
	case size > maxQueryBytes:
		r = refusal.BadField(field, fmt.Sprintf("the query has %d bytes, and the limit is %d", size, maxQueryBytes), "search for its most telling words")
		r.Got, r.Limit = uint64(size), maxQueryBytes
	case limit > maxHits:
		r = refusal.BadField("limit", fmt.Sprintf("the limit is %d, and one answer has at most %d hits", limit, maxHits), "ask for fewer, and for the next ones with an offset")
		r.Got, r.Limit = uint64(limit), maxHits
	}
	return r
}

// SearchTooSlow is the refusal for a search whose time has run out. It also ends a search whose caller has left.
func SearchTooSlow() *boardpb.Result {
	r := refusal.New(boardpb.Code_CODE_LIMIT_REQUESTS, "the search did not end in time: this node has too many others, or too much to read",
		"repeat it later, search fewer keys, or allow it more time")
	r.Proposed, r.RetryAfterMs = boardpb.Proposed_PROPOSED_NO, refusal.RetryAfterMs
	return r
}

// A scan feeds the text of records to a ranking, or to an index. It counts its work, so that it yields the processor regularly
// and stops when its context ends.
type scan struct {
	*rank.Ranking
	ctx     context.Context
	member  string // if set, only this member of each JSON value is searched
	decoder rank.Decoder
	buffer  []byte
	spent   int
	stopped bool

	into     func(text []byte) // takes the text of the current record
	eachTurn func(spent int)   // called after each bytesPerTurn; may be nil
	index    *heldIndex        // if set, only the hits need to be read

	landmarks []landmark
	lastKey   string
}

func newScan(ctx context.Context, text string) *scan {
	ranking := rank.New(text)
	held, _ := ctx.Value(heldIndexKey{}).(*heldIndex)
	return &scan{Ranking: ranking, into: ranking.Read, index: held, ctx: ctx, landmarks: []landmark{{}}}
}

// spend counts the work on one record, and tells whether the search may go on.
func (s *scan) spend(bytes int) bool {
	s.spent += bytesPerRecord + bytes
	if s.spent >= bytesPerTurn {
		runtime.Gosched()
		if s.eachTurn != nil {
			s.eachTurn(s.spent)
		}
		s.spent = 0
		s.stopped = s.stopped || s.ctx.Err() != nil
	}
	return !s.stopped
}

// text returns the searchable text of a record. It is valid until the scan's next call.
func (s *scan) text(r record) []byte {
	if s.member != "" {
		var members map[string]json.RawMessage
		_ = json.Unmarshal(r.whole().GetValue(), &members) // what is no object has no members
		return s.decoder.Value(members[s.member], "")
	}
	if r.entry != nil {
		return s.decoder.Value(r.whole().Value, r.entry.Source)
	}
	s.buffer = append(s.buffer[:0], cmp.Or(r.message.GetContent(), r.file.GetText())...)
	return s.decoder.Plain(s.buffer)
}

// read passes a record's labels (key, summary, source and file names) and its text to s.into. It tells whether the search may go
// on. It leaves out the first segment of the key, because a search such as "which findings mention x" would otherwise match every
// key under findings/.
func (s *scan) read(r record) bool {
	if s.member != "" {
		s.into(s.text(r))
		return s.spend(len(r.entry.GetValue()))
	}
	key := r.entry.GetKey()
	s.buffer = s.buffer[:0]
	for _, label := range [...]string{key[strings.IndexByte(key, '/')+1:], r.entry.GetSummary(), r.entry.GetSource(), r.file.GetPath()} {
		s.buffer = append(append(s.buffer, label...), ' ')
	}
	for _, file := range r.entry.GetAttachments() {
		s.buffer = append(append(s.buffer, file.Name...), ' ')
	}
	s.into(s.buffer)
	labels := len(s.buffer)
	text := s.text(r)
	s.into(text)
	return s.spend(labels + len(text))
}

// A landmark is a place from which a second walk over the records can start: a key, and the id of its first record. The zero
// landmark is the start of the board.
type landmark struct {
	id  int
	key string
}

// landmarkEvery is how many records lie between two landmarks at least.
const landmarkEvery = 256

// noteLandmark is called for each record of a walk in the order of keys.
func (s *scan) noteLandmark(key string) {
	if key != s.lastKey && key != "" && s.Documents >= s.landmarks[len(s.landmarks)-1].id+landmarkEvery {
		s.landmarks = append(s.landmarks, landmark{s.Documents, key})
	}
	s.lastKey = key
}

// fetch calls each with the record of every hit, and with the hit's index in hits. A hit has only an id, which is the record's
// number in the first walk. So fetch walks again from the last landmark before each hit, and counts. That takes less memory than
// keeping every matching record.
func (s *scan) fetch(hits []rank.Hit, walkFrom func(key string, each func(record) bool), each func(place int, r record)) {
	places := make(map[int]int, len(hits))
	for place, hit := range hits {
		places[hit.ID] = place
	}
	ids := slices.Sorted(maps.Keys(places))
	for i, from := range s.landmarks {
		// isNear tells whether the next wanted record lies before the next landmark, and the search may go on.
		isNear := func() bool {
			if len(ids) == 0 {
				return false
			}
			beforeNextLandmark := i+1 == len(s.landmarks) || ids[0] < s.landmarks[i+1].id
			return beforeNextLandmark && s.spend(0)
		}
		if !isNear() {
			continue
		}
		id := from.id // of the record that the walk has reached
		walkFrom(from.key, func(r record) bool {
			if id == ids[0] {
				each(places[ids[0]], r)
				ids = ids[1:]
			}
			id++
			return isNear()
		})
	}
}

// page ranks the records, and returns some hits with a function that visits their records.
func (s *scan) page(all *records, offset, limit int) (best []rank.Hit, fetch func(each func(place int, r record))) {
	if s.index != nil {
		// If the index turns out to be damaged, the scan below answers instead.
		best, fetch = s.pageByIndex(all, offset, limit)
		if s.index.damage == nil {
			return best, fetch
		}
	}
	all.walk("", func(r record) bool {
		s.noteLandmark(r.entry.GetKey())
		more := s.read(r)
		s.End(s.Matched() && all.isDemoted(r))
		return more
	})
	best = s.Best(offset + limit)
	best = best[min(offset, len(best)):]
	return best, func(each func(int, record)) { s.fetch(best, all.walk, each) }
}

func (s *scan) pageByIndex(all *records, offset, limit int) (best []rank.Hit, fetch func(each func(place int, r record))) {
	x := s.index
	defer x.release() // do not keep the index locked while the caller makes snippets, which is slow for long texts
	best, x.damage = s.Search(&x.words, x.selection(all), offset+limit, x.walkOrder)
	best = best[min(offset, len(best)):]
	found := make([]record, len(best))
	for place, hit := range best {
		found[place], _ = x.record(all, x.documents[hit.ID])
	}
	return best, func(each func(int, record)) {
		for place := 0; place < len(found) && !s.stopped; place++ {
			r := found[place]
			if r.entry != nil {
				r.entry = all.b.EntryAt(r.entry.Key, r.entry.Version)
			}
			each(place, r)
		}
	}
}

func find(ctx context.Context, b *state.Board, actor *boardpb.Actor, q *wirepb.FindQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	pattern, refused := board.ReadPattern(b, cmp.Or(q.Pattern, "**"))
	if refused != nil {
		return refused
	}
	all := &records{b: b, pattern: pattern}
	s := newScan(ctx, q.Text)
	s.member = q.Member
	beyondScope := board.Admit(b.Cluster(), actor, board.Reach{Board: b.Name(), Keys: []string{pattern.String()}, Whole: all.isEverything()})
	// beyondScope is a refusal unless the credential covers the whole pattern. A search for words is refused only if the
	// credential covers none of it, and otherwise skips the other keys. A selection of JSON values needs the whole pattern.
	if !b.Scope().Overlaps(pattern) || q.Select != nil && beyondScope != nil {
		return beyondScope
	}
	if q.Select != nil {
		return selectValues(all, s, q, answer)
	}
	best, fetch := s.page(all, int(q.Offset), int(cmp.Or(q.Limit, defaultHits)))
	out := &wirepb.FindAnswer{Hits: make([]*wirepb.Hit, len(best)), Total: uint64(s.Matches), Searched: uint64(s.Documents), LeftOut: all.leftOut(beyondScope == nil),
		Unmatched: s.Unmatched()}
	fetch(func(place int, r record) {
		hit, text := describeHit(all, r), s.text(r)
		hit.Score, hit.Bytes = best[place].Score, uint64(len(text))
		hit.Snippet, hit.Truncated = s.Snippet(text, snippetBytes)
		files := r.entry.GetAttachments()
		if i := slices.IndexFunc(files, func(f *boardpb.Attachment) bool { return s.Finds([]byte(f.Name)) }); i >= 0 {
			hit.Snippet = "[attached: " + files[i].Name + "] " + hit.Snippet
		}
		out.Hits[place] = hit
		s.spend(len(text))
	})
	if s.stopped {
		return SearchTooSlow()
	}
	answer.Answer = &wirepb.ReadResponse_Find{Find: out}
	return nil
}

func describeHit(all *records, r record) (hit *wirepb.Hit) {
	switch e, m, f := r.entry, r.message, r.file; {
	case e != nil:
		hit = &wirepb.Hit{Ref: refOf(e), Kind: all.roleOf(e), Key: e.Key, Author: e.Author, WallMs: e.WallMs, Summary: e.Summary, Source: e.Source}
	case m != nil:
		hit = &wirepb.Hit{Ref: state.MessageKey(m.Sequence), Kind: "message", Key: m.Desk, Author: m.Author.GetId(), WallMs: m.WallMs}
	default:
		return &wirepb.Hit{Ref: state.Ref{Kind: state.RefFile, Key: state.FileID(f.Number), Number: f.Version}.String(), Kind: "file",
			Key: f.Path, Author: f.Author, WallMs: f.WallMs}
	}
	hit.Superseded, hit.Mark = all.isSuperseded(r), markOfRef(all.b, hit.Ref)
	return hit
}
