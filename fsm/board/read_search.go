package board

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const maxSearchText = 256 // bytes of the text that a filter looks for

// SearchFilter says which keys Search finds. An empty field does not restrict.
type SearchFilter struct {
	Pattern     string
	Text        string // in the key, a kept version or the reason of the last failure, in any letter case
	Status      string // the word of an ItemStatus, "stalled", "retrying", "looping", "outdated" or "lacks_input"
	Holder      string
	Count       bool // count all matches, instead of stopping at the end of the page
	OldestFirst bool // return the items that were claimed longest ago, in one page
	Limit       uint32
	After       string
	Headers     bool // leave the values out of the entries of each Match
}

// Match is a key that Search found. It has an entry, a lease or both.
type Match struct {
	Key   string
	Entry *boardpb.Entry
	LeaseRow
	Stalled bool
	Matched *boardpb.Entry // the newest version that has the text, or nil
}

// Values finds the input and the result of a match that has a lease.
func (m Match) Values(b *state.Board) Finished { return anyStatus(b, m.Lease) }

// ItemPattern parses the pattern of a read of items, and refuses one that meets no leased namespace.
func ItemPattern(b *state.Board, text string) (state.Pattern, *boardpb.Result) {
	p, _, r := itemPattern(b, text)
	return p, r
}

// ItemAt returns the item that a read names by its key.
func ItemAt(b *state.Board, key string) (*boardpb.Lease, *boardpb.Result) {
	if why := state.CheckKey(key); why != "" {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "key", Message: "key: " + why}
	}
	if _, r := ItemPattern(b, key); r != nil {
		return nil, r
	}
	l := b.Lease(key)
	if l.Status() == boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED {
		return nil, Explain(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: key, Field: FieldItem})
	}
	return l, nil
}

// ReadPattern parses the pattern of a read of keys, and refuses one that meets no namespace.
func ReadPattern(b *state.Board, text string) (state.Pattern, *boardpb.Result) {
	return readPattern(b, text)
}

// Matches is a page of a search. It is only empty if nothing more matches.
type Matches struct {
	Rows  []Match
	Total uint64 // the number of all matches; set only if the filter has Count
	Next  string
}

// Search finds keys and items in the order of their keys. Its time is linear in what it looks at.
func Search(b *state.Board, f SearchFilter) (out Matches, r *boardpb.Result) {
	return searchFailures(b, f, nil)
}

// searchFailures is a Search among the parked or retrying items that pass a test. A nil test does not restrict.
func searchFailures(b *state.Board, f SearchFilter, failure func(*boardpb.Lease) bool) (out Matches, r *boardpb.Result) {
	return SearchReviewed(b, f, failure, nil)
}

// SearchReviewed is searchFailures among the items whose review passes a test. If review is not nil, f.Status may be a word
// that the board does not know: the caller's own name for that test.
func SearchReviewed(b *state.Board, f SearchFilter, failure func(*boardpb.Lease) bool, review func(*boardpb.ItemReview) bool) (out Matches, r *boardpb.Result) {
	s, r := newSearch(b, f, failure, review)
	if r != nil {
		return out, r
	}
	page := newPage(f.Limit, listDefault, listMax)
	from := start(s.pattern, f.After)
	if f.Count {
		from = s.pattern.Prefix()
	}
	var oldest []*boardpb.Lease
	s.walk(from, func(key string, l *boardpb.Lease) bool {
		if f.Count {
			out.Total++
		}
		switch {
		case f.OldestFirst: // oldest stays sorted, and has at most one page of leases
			if i, _ := slices.BinarySearchFunc(oldest, l, claimedEarlier); i < page.most {
				oldest = slices.Insert(oldest[:min(len(oldest), page.most-1)], i, state.CloneLease(l))
			}
		// The match lies before or after the page. It is only visited to be counted.
		case key <= f.After, out.Next != "":
		default:
			if m := s.match(key); page.fits(proto.Size(m.Lease) + noteBytes(b, key)) {
				out.Rows = append(out.Rows, m)
			} else {
				out.Next = out.Rows[len(out.Rows)-1].Key
			}
		}
		return f.Count || out.Next == ""
	})
	for _, l := range oldest {
		if !page.fits(proto.Size(l) + noteBytes(b, l.Key)) {
			break
		}
		out.Rows = append(out.Rows, s.match(l.Key))
	}
	return out, nil
}

func claimedEarlier(a, b *boardpb.Lease) int {
	return cmp.Or(cmp.Compare(a.AcquiredTMs, b.AcquiredTMs), strings.Compare(a.Key, b.Key))
}

// search is a SearchFilter that has been checked and is ready to run.
type search struct {
	SearchFilter
	failure func(*boardpb.Lease) bool
	review  func(*boardpb.ItemReview) bool
	b       *state.Board
	pattern state.Pattern
	status  boardpb.ItemStatus
	matched *boardpb.Entry // what hasText found last, so that match need not read it again
}

func newSearch(b *state.Board, f SearchFilter, failure func(*boardpb.Lease) bool, review func(*boardpb.ItemReview) bool) (s *search, r *boardpb.Result) {
	s = &search{SearchFilter: f, failure: failure, review: review, b: b, status: boardpb.ItemStatus(boardpb.ItemStatus_value["ITEM_STATUS_"+strings.ToUpper(f.Status)])}
	s.Text = strings.ToLower(f.Text)
	switch f.Status {
	case "stalled":
		s.status = boardpb.ItemStatus_ITEM_STATUS_HELD
	case "lacks_input":
		s.status = boardpb.ItemStatus_ITEM_STATUS_PARKED
	}
	knownStatus := s.status != 0 || slices.Contains([]string{"", "retrying", "looping", "outdated"}, f.Status)
	switch {
	case !knownStatus && review == nil:
		r = bad("status", "%+q is none of ready, delayed, blocked, held, stalled, retrying, looping, outdated, parked, lacks_input, cancelled and done", clip(f.Status))
	case len(f.Text) > maxSearchText:
		r = bad("text", "%d bytes; at most %d", len(f.Text), maxSearchText)
	case f.OldestFirst && (f.Status == "" || f.After != ""):
		r = bad("oldest_first", "it needs a status, and has no further pages")
	case f.After != "" && state.CheckKey(f.After) != "":
		r = checkAfter(state.CheckKey(f.After))
	case (f.Status != "" || failure != nil) && f.Pattern != "":
		s.pattern, _, r = itemPattern(b, f.Pattern)
	default:
		s.pattern, r = readPattern(b, cmp.Or(f.Pattern, "**"))
	}
	return s, r
}

// walk calls each for the matches. It passes their leases only if the filter names a status, a holder or a failure.
func (s *search) walk(from string, each func(key string, l *boardpb.Lease) bool) {
	prefix := s.pattern.Prefix()
	// Each callback below returns whether the walk goes on. It ends at the first key without the prefix, or when each says so.
	item := func(key string, l *boardpb.Lease) bool {
		matches := s.pattern.Match(key) && s.acceptsItem(key, l)
		return strings.HasPrefix(key, prefix) && (!matches || each(key, l))
	}
	switch {
	case s.review != nil:
		s.b.ItemReviews(from, func(r *boardpb.ItemReview) bool {
			return strings.HasPrefix(r.Key, prefix) && (!s.review(r) || item(r.Key, s.b.Lease(r.Key)))
		})
	case s.failure != nil, s.Status == "retrying", s.Status == "looping":
		s.b.TriedItems(from, item)
	case s.Status == "outdated":
		s.b.WithdrawnItems(from, item)
	case s.status != 0:
		s.b.ItemsWithStatus(s.status, from, item)
	case s.Holder != "":
		s.b.PeekLeases(from, item)
	default:
		s.b.Keys(from, func(key string, k *state.Key) bool {
			exists := holdsValue(s.b, key, k) || k.Live() && s.b.Lease(key) != nil // an item stays when its value is erased
			matches := exists && s.pattern.Match(key) &&
				(s.Text == "" || s.hasText(key, k) || s.contains(s.b.Lease(key).GetReason()))
			return strings.HasPrefix(key, prefix) && (!matches || each(key, nil))
		})
	}
}

// acceptsItem applies the filters that walk has not already applied by its choice of an index. It tests the text last, because
// that reads values.
func (s *search) acceptsItem(key string, l *boardpb.Lease) bool {
	switch {
	case s.Holder != "" && l.Owner != s.Holder,
		s.Status == "stalled" && !s.stalled(l),
		s.Status == "retrying" && !state.Retrying(l),
		s.Status == "outdated" && !lineage.IsOutdated(l),
		s.Status == "lacks_input" && !l.Lineage.GetLacksInput(),
		s.Status == "looping" && !isLooping(s.b, l):
		return false
	case s.failure != nil:
		if hasOtherStatus := s.status != 0 && l.Status() != s.status; hasOtherStatus || !s.failure(l) {
			return false
		}
	}
	return s.Text == "" || s.hasText(key, s.b.Key(key)) || s.contains(l.Reason)
}

// stalled reports a lease with less than half of its time left. Its holder should have renewed it after a third.
func (s *search) stalled(l *boardpb.Lease) bool {
	late := func(expires int64) bool { return expires-s.b.T() < l.DurationMs/2 }
	isRunning := l.GetState() == held && !isUnconfirmed(l)
	// The stored expiry is the cheap test. The effective expiry also takes the lease's loop, the holder's session, into account.
	return isRunning && late(l.ExpiresTMs) && late(EffectiveExpiry(l, s.b.Loop(l.Loop)))
}

func (s *search) contains(text string) bool { return strings.Contains(strings.ToLower(text), s.Text) }

func (s *search) hasText(key string, k *state.Key) bool {
	if s.contains(key) {
		return true
	}
	s.matched = s.versionWithText(key, k)
	return s.matched != nil
}

// versionWithText returns a version of a key that contains the text, without its value, or nil. It tries the newest
// first.
func (s *search) versionWithText(key string, k *state.Key) *boardpb.Entry {
	e := new(boardpb.Entry)
	says := func(versions state.Entries, i int) bool {
		versions.Read(i, e)
		found := s.says(e)
		e.Value = nil
		return found
	}
	if k != nil {
		for i := k.History().Len() - 1; i >= 0; i-- {
			if says(k.History(), i) {
				return e
			}
		}
	}
	// Also try the older versions that have left the key's history, but are kept because an item refers to them.
	spared := s.b.SparedVersions(key, k.NewestVersion())
	for i := range spared.Len() {
		if says(spared, i) {
			return e
		}
	}
	return nil
}

func (s *search) says(e *boardpb.Entry) bool {
	return s.contains(string(e.Value)) || s.contains(e.Summary) || s.containsEscaped(e.Value)
}

// containsEscaped looks at the decoded strings of a value, since many encoders write é as \u00e9.
func (s *search) containsEscaped(value []byte) bool {
	if bytes.IndexByte(value, '\\') < 0 {
		return false
	}
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.UseNumber()
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		if text, ok := token.(string); ok && s.contains(text) {
			return true
		}
	}
	return false
}

func (s *search) match(key string) Match {
	l := s.b.Lease(key)
	m := Match{Key: key, LeaseRow: leaseRow(s.b, l), Stalled: s.stalled(l)}
	if k := s.b.Key(key); k.Live() {
		version, _ := k.TopVersion(s.b.Schema().Find(key))
		m.Entry = s.b.HeaderAt(key, version)
		if s.matched.GetKey() == key {
			m.Matched = s.matched
		} else if s.Text != "" {
			m.Matched = s.versionWithText(key, k)
		}
	}
	if !s.Headers {
		m.Entry, m.Matched = s.withValue(m.Entry), s.withValue(m.Matched)
	}
	return m
}

func (s *search) withValue(header *boardpb.Entry) *boardpb.Entry {
	if header == nil || header.Erased {
		return header
	}
	return s.b.EntryAt(header.Key, header.Version)
}
