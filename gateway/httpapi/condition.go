package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"raftboard/client"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
)

// etag names a version. It includes the incarnation because a restored board reuses version numbers.
func etag(incarnation string, version uint64) string {
	return `"` + stamp{incarnation, version}.String() + `"`
}

// parseETag also takes a tag whose quotes a shell removed, one that a compressing proxy marked as
// weak, and a bare version.
func parseETag(text string) (stamp, bool) {
	text = strings.TrimPrefix(strings.TrimSpace(text), "W/")
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		text = text[1 : len(text)-1]
	}
	tag, ok := parseStamp(text)
	return tag, ok && tag.number > 0
}

func badETag(header, text string) error {
	return badRequest(header, "send the ETag of a GET, a version from 1 on, or *; If-None-Match: * creates a key", "%s cannot be `%.80s`", header, text)
}

// listedTag is a constant: a member of a list of tags. A quoted tag may hold commas.
var listedTag = lazyregexp.New(`(?:W/)?"[^"]*"|[^,\s]+`)

// parseETags returns those tags in a header that have our format, the oldest version first. It skips a quoted
// tag in another format, which is valid HTTP but matches no version. It refuses an empty tag, an unquoted tag
// in another format, and a quoted *, because those are mistakes in a script.
func parseETags(header, list string) (tags []stamp, err error) {
	members := listedTag.FindAllString(list, -1)
	if len(members) == 0 {
		return nil, badETag(header, list)
	}
	for _, text := range members {
		quoted := strings.TrimPrefix(text, "W/")
		if tag, ok := parseETag(text); ok {
			tags = append(tags, tag)
		} else if len(quoted) <= 2 || quoted == `"*"` || quoted[0] != '"' || quoted[len(quoted)-1] != '"' {
			return nil, badETag(header, list)
		}
	}
	slices.SortStableFunc(tags, func(a, b stamp) int { return cmp.Compare(a.number, b.number) })
	return tags, nil
}

func noTagOfThisBoard() error {
	return statusError{refuse(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Field: "If-Match",
		Message: "If-Match names no ETag of this board", Hint: "GET the key, and send its ETag in the header If-Match"}), http.StatusPreconditionFailed}
}

// namesVersion reports whether tags has the current version, either with the current incarnation or with none.
func namesVersion(tags []stamp, current stamp) bool {
	return slices.Contains(tags, current) || slices.Contains(tags, stamp{number: current.number})
}

// listsETag reports whether a header of a GET, which may hold several tags, names the current version.
func listsETag(header, list string, current stamp) (found bool, err error) {
	if list == "" || list == "*" {
		return list == "*", nil
	}
	tags, err := parseETags(header, list)
	return namesVersion(tags, current), err
}

// conditional is embedded in the input of a write that depends on a version.
type conditional struct {
	IfMatch     string  `header:"If-Match" doc:"The ETag or version that you read, a list of them, or * for any that exists. Fails with 412."`
	IfNoneMatch string  `header:"If-None-Match" doc:"On a PUT, * creates the key. Fails with 412."`
	IfVersion   *string `query:"if_version" doc:"The version that you read. On a PUT, 0 creates the key and * overwrites it. Fails with 409."`
}

// A condition is what a write demands. The zero value demands nothing.
type condition struct {
	stamp              // the version; with 0 the key must be absent
	anyVersion bool    // the version does not matter
	source     string  // the header or parameter that it came from
	later      []stamp // the other versions in If-Match, the oldest first
	unwanted   []stamp // the versions in If-None-Match
}

func (in conditional) parse() (condition, error) {
	switch {
	case in.IfMatch != "" && in.IfNoneMatch != "", in.IfVersion != nil && in.IfMatch+in.IfNoneMatch != "":
		return condition{}, badRequest("If-Match", "send only one of them", "If-Match, If-None-Match and if_version exclude each other")
	case in.IfMatch == "*":
		return condition{anyVersion: true, source: "If-Match"}, nil
	case in.IfMatch != "":
		tags, err := parseETags("If-Match", in.IfMatch)
		if len(tags) == 0 {
			return condition{}, cmp.Or(err, noTagOfThisBoard())
		}
		return condition{stamp: tags[0], later: tags[1:], source: "If-Match"}, nil
	case in.IfNoneMatch == "*":
		return condition{source: "If-None-Match"}, nil
	case in.IfNoneMatch != "":
		tags, err := parseETags("If-None-Match", in.IfNoneMatch)
		return condition{unwanted: tags}, err
	case in.IfVersion == nil:
		return condition{}, nil
	case *in.IfVersion == "*":
		return condition{anyVersion: true, source: "if_version"}, nil
	}
	version, err := strconv.ParseUint(*in.IfVersion, 10, 64)
	if err != nil {
		return condition{}, badRequest("if_version", "send the version that you read, or *", "if_version cannot be `%.40s`", *in.IfVersion)
	}
	return condition{stamp: stamp{number: version}, source: "if_version"}, nil
}

// bind ties the request to the incarnation of the board that the condition names. If If-Match lists tags of
// several incarnations, bind first asks the board for its own, and drops the tags of the others.
func (c *condition) bind(q *request) error {
	tags := append([]stamp{c.stamp}, c.later...)
	if slices.ContainsFunc(c.later, func(tag stamp) bool { return tag.incarnation != c.incarnation }) {
		_, _, err := q.board.Describe(q.r.Context(), client.ReadOptions{})
		if err != nil {
			return err
		}
		tags = slices.DeleteFunc(tags, func(tag stamp) bool { return tag.incarnation != "" && tag.incarnation != q.board.Incarnation() })
	}
	if len(tags) == 0 {
		return noTagOfThisBoard()
	}
	c.stamp, c.later = tags[0], tags[1:]
	return q.bind(c.incarnation)
}

// write calls send with the oldest version that the condition accepts. If a conflict shows that the key is at a later
// version that is also accepted, it calls send again with that version. The idempotency keys of those commands are derived
// from the caller's, so a retry sends the same commands.
func (c condition) write(q *request, send func(version uint64) (*boardpb.Result, error)) (*boardpb.Result, error) {
	for version := c.number; ; {
		res, err := send(version)
		listed := slices.ContainsFunc(c.later, func(tag stamp) bool { return tag.number == res.GetVersion() })
		atLaterVersion := res.GetOutcome() == boardpb.Outcome_OUTCOME_CONFLICT && res.Field != "deleted" && res.Version > version
		if !atLaterVersion || !listed {
			return res, err
		}
		version = res.Version
		if q.idempotencyKey != "" {
			q.useIdempotencyKey(keynames.NextSubkey(q.idempotencyKey))
		}
	}
}

// explain gives a refused PUT or DELETE the status and the hint that fit the request.
func (c condition) explain(q *request, err error) error {
	refused, ok := errors.AsType[*client.Error](err)
	if !ok {
		return err
	}
	res := refused.Result
	hint, headerMayHaveFailed := c.hintFor(res)
	if hint != "" {
		res.Hint = hint
	}
	if headerMayHaveFailed && c.headerFailed(q, res) {
		return statusError{err, http.StatusPreconditionFailed}
	}
	return err
}

// hintFor returns the hint for a refusal in the terms of HTTP, or "" to keep the board's hint. It also tells whether the
// refusal is of a kind that If-Match or If-None-Match can cause.
func (c condition) hintFor(res *boardpb.Result) (hint string, headerMayHaveFailed bool) {
	conflict := res.Outcome == boardpb.Outcome_OUTCOME_CONFLICT
	switch {
	case res.Code == boardpb.Code_CODE_WRONG_MODE && res.Field == "append":
		return "add an item with POST /append/" + res.Key, false
	case res.Code == boardpb.Code_CODE_NO_LEASE:
		return "claim it with POST /claims, and add ?lease= with the handle that you get", false
	case conflict && c.source == "if_version":
		return "", false
	case conflict && (res.Version == 0 || res.Field == "deleted"):
		return "create the key with PUT and the header If-None-Match: *", true
	case conflict:
		return "merge with the current value, then repeat with the header If-Match: " + strconv.FormatUint(res.Version, 10), true
	case res.Code == boardpb.Code_CODE_RESET && c.incarnation != "":
		return "GET the key again, and send its new ETag in If-Match", true
	case res.Field == "if_version":
		return "GET the key, and send its ETag in the header If-Match", false
	}
	return "", false
}

// headerFailed tells whether If-Match or If-None-Match did cause a refusal that, according to hintFor, it may have caused.
func (c condition) headerFailed(q *request, res *boardpb.Result) bool {
	if c.source != "" {
		return true
	}
	// The request had no condition, or a list of tags in If-None-Match. Such a list fails only if the key is at a listed version.
	return res.Field != "deleted" && namesVersion(c.unwanted, stamp{q.board.Incarnation(), res.Version})
}
