package view

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// The bounds of a view.
const (
	DefaultTokens = 2000
	MinTokens     = 6   // hold the bare count of any board
	FullTokens    = 128 // hold the fence, the heading and the footer of any view
	MaxTokens     = 50_000
	MaxPatterns   = 64 // subscriptions, and pins
	minNonce      = 8
	maxNonce      = 64
)

// Request is what a view is made of, beside the board.
type Request struct {
	Viewer      string   // the principal that reads: what it wrote itself is left out
	Mine        bool     // show that too
	Everything  bool     // the credential may subscribe to all keys
	Subscribe   []string // patterns
	Pinned      []string // patterns whose items come first
	LimitTokens uint32   // 0: DefaultTokens
	Nonce       string   // in the tags of the fence, so that no text can know them
	Ranker      Ranker   // orders what is not pinned; nil: the newest come first
	Headers     bool     // View.Shown, and the Ranker's walks after the first, leave the values out

	// Hides, if set, leaves out more items. It sees every item that the patterns match, and must not keep one.
	Hides func(*state.Current) bool
	// Passage, if set, picks at most so many bytes of a value that must be cut. After "", its start and its end stay.
	Passage func(e *boardpb.Entry, bytes int) string
}

// plan is a request that was checked.
type plan struct {
	chars     int    // the most that the whole text may have
	name      string // of the viewer
	viewer    uint32 // the same, as its items are numbered
	mine      bool   // the viewer's items are shown too
	headers   bool
	nonce     string
	ranker    Ranker
	hides     func(*state.Current) bool
	passage   func(*boardpb.Entry, int) string
	pins      []matcher
	subscribe []matcher
	places    []place // by the namespace's number
}

// place is where items of a namespace go, as far as the namespace alone tells.
type place uint8

const (
	placeUnknown place = iota // each item has to be looked at
	placeNowhere
	placeRest // all are subscribed, and none is pinned
)

// placesOf says it of every namespace.
func (p *plan) placesOf(spaces int) []place {
	out := make([]place, spaces)
	for i := range out {
		some := func(m matcher) bool { return m.spaces[i].meets != meetsNone }
		all := func(m matcher) bool { return m.spaces[i].meets == meetsAll }
		switch pinned := slices.ContainsFunc(p.pins, some); {
		case !pinned && !slices.ContainsFunc(p.subscribe, some):
			out[i] = placeNowhere
		case !pinned && slices.ContainsFunc(p.subscribe, all):
			out[i] = placeRest
		}
	}
	return out
}

// matcher is a pattern, and what it makes of each namespace.
type matcher struct {
	pattern state.Pattern
	prefix  string    // of every key it matches
	run     bool      // behind the prefix it matches any run inside one segment, and that is all
	spaces  []meeting // by the namespace's number
}

type meets uint8

const (
	meetsNone meets = iota
	meetsSome
	meetsHead // those whose head is as the meeting says, and no others
	meetsAll  // the pattern is the namespace's own, or "**"
)

// meeting is what a pattern makes of the keys of one namespace. None matches whose head has
// others than the wanted bits in the mask.
type meeting struct {
	meets        meets
	mask, wanted uint64
}

// meet compares a pattern with a namespace.
func (m *matcher) meet(space *state.Space) meeting {
	if text := m.pattern.String(); text == "**" || text == space.Pattern.String() {
		return meeting{meets: meetsAll}
	}
	if !m.pattern.Overlaps(space.Pattern) {
		return meeting{}
	}
	out := meeting{meets: meetsSome}
	if len(m.prefix) < len(space.Pattern.Prefix()) {
		return out
	}
	behind := len(m.prefix) - len(space.Pattern.Prefix())
	out.mask = ^uint64(0) << (8 * max(state.HeadBytes-behind, 0))
	switch {
	case m.pattern.Literal() && behind < state.HeadBytes: // with the NUL, where the key ends
		out.meets, out.mask = meetsHead, ^uint64(0)
	case m.run && short(space.Pattern) && behind <= state.HeadBytes: // its keys have no further segment
		out.meets = meetsHead
	}
	out.wanted = space.Head(m.prefix) & out.mask
	return out
}

func (m *matcher) match(c *state.Current) bool {
	if c.Space < 0 {
		return m.key(c.Ref().Key)
	}
	at := &m.spaces[c.Space]
	return at.meets != meetsNone && c.Head&at.mask == at.wanted && (at.meets != meetsSome || m.key(c.Ref().Key))
}

// short tells a pattern that is a prefix and any run behind it, inside one segment.
func short(p state.Pattern) bool { return p.String() == p.Prefix()+"*" }

func (m *matcher) key(key string) bool {
	if m.run { // as most patterns: there are as many keys to look at as the board has
		return len(key) >= len(m.prefix) && key[:len(m.prefix)] == m.prefix && strings.IndexByte(key[len(m.prefix):], '/') < 0
	}
	return strings.HasPrefix(key, m.prefix) && m.pattern.Match(key)
}

// check makes a plan of a request. It answers bad_request, undeclared_namespace for a
// pattern that no key can match, or forbidden for one that is everything (SPEC VW-1).
func check(b *state.Board, q Request) (*plan, *boardpb.Result) {
	if len(q.Subscribe) == 0 {
		return nil, bad("subscribe", "a view subscribes to at least one pattern: it is not everything",
			"name what you need, as facts/* or results/**")
	}
	limit := int(q.LimitTokens)
	switch {
	case limit == 0:
		limit = DefaultTokens
	case limit < MinTokens:
		return nil, limited(bad("limit_tokens", fmt.Sprintf("limit_tokens is %d, at least %d", limit, MinTokens),
			fmt.Sprintf("ask for %d or more; a smaller view may hold only the number of entries", FullTokens)), limit, MinTokens)
	case limit > MaxTokens:
		r := limited(bad("limit_tokens", fmt.Sprintf("limit_tokens is %d, at most %d", limit, MaxTokens), ""), limit, MaxTokens)
		return nil, hint.Set(r, hint.New("ask for less; {dump} exports a board"))
	}
	if r := checkNonce(q.Nonce); r != nil {
		return nil, r
	}
	p := &plan{chars: 4*limit - 1, name: q.Viewer, viewer: b.Author(q.Viewer), mine: q.Mine, nonce: q.Nonce, ranker: q.Ranker,
		hides: q.Hides, passage: q.Passage, headers: q.Headers}
	var refused *boardpb.Result
	if p.subscribe, refused = matchers(b, "subscribe", q.Subscribe, q.Everything); refused != nil {
		return nil, refused
	}
	if p.pins, refused = matchers(b, "pinned", q.Pinned, q.Everything); refused != nil {
		return nil, refused
	}
	p.places = p.placesOf(len(b.Schema().Spaces()))
	return p, nil
}

func matchers(b *state.Board, field string, patterns []string, everything bool) ([]matcher, *boardpb.Result) {
	if len(patterns) > MaxPatterns {
		return nil, limited(bad(field, fmt.Sprintf("%d patterns, at most %d", len(patterns), MaxPatterns), "use wider patterns"),
			len(patterns), MaxPatterns)
	}
	var out []matcher
	for i, text := range patterns {
		at := fmt.Sprintf("%s/%d", field, i)
		p, why := state.ParsePattern(text)
		if why != "" {
			return nil, bad(at, fmt.Sprintf("pattern %+q: %s", text[:min(len(text), 64)], why),
				`a pattern is a key in which "*" stands for any run inside a segment and "**", last, for any segments`)
		}
		if strings.Trim(text, "*/") == "" && !everything {
			return nil, &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: at,
				Message: fmt.Sprintf("%s is everything, and a view of everything takes the role operator", text),
				Hint:    "name what you need, as facts/* or results/**"}
		}
		m := matcher{pattern: p, prefix: p.Prefix(), run: short(p)}
		met := false
		for _, space := range b.Schema().Spaces() {
			m.spaces = append(m.spaces, m.meet(space))
			met = met || m.spaces[space.Number].meets != meetsNone
		}
		if !met {
			return nil, &boardpb.Result{Code: boardpb.Code_CODE_UNDECLARED_NAMESPACE, Key: text, Field: at}
		}
		out = append(out, m)
	}
	return out, nil
}

func validNonce(s string) bool {
	if len(s) < minNonce || len(s) > maxNonce {
		return false
	}
	for i := 0; i < len(s); i++ {
		c := s[i] | 0x20
		if (c < 'a' || c > 'z') && (s[i] < '0' || s[i] > '9') && s[i] != '_' && s[i] != '-' {
			return false
		}
	}
	return true
}

func bad(field, message, hint string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: message, Hint: hint}
}

func limited(r *boardpb.Result, got, limit int) *boardpb.Result {
	r.Got, r.Limit = uint64(got), uint64(limit)
	return r
}
