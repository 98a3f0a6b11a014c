package httpapi

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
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

// listsETag reports whether a header of a GET, which may hold several tags, names the current version.
func listsETag(header, list string, current stamp) (found bool, err error) {
	if list == "" || list == "*" {
		return list == "*", nil
	}
	for text := range strings.SplitSeq(list, ",") {
		tag, ok := parseETag(text)
		if !ok {
			return false, badETag(header, list)
		}
		found = found || tag == current || tag == stamp{number: current.number}
	}
	return found, nil
}

// conditional is embedded in the input of a write that depends on a version.
type conditional struct {
	IfMatch     string  `header:"If-Match" doc:"The ETag or version that you read, or * for any that exists. Fails with 412."`
	IfNoneMatch string  `header:"If-None-Match" doc:"On a PUT, * creates the key. Fails with 412."`
	IfVersion   *string `query:"if_version" doc:"The version that you read. On a PUT, 0 creates the key and * overwrites it. Fails with 409."`
}

// A condition is what a write demands. The zero value demands nothing.
type condition struct {
	stamp             // the version; with 0 the key must be absent
	anyVersion bool   // the version does not matter
	source     string // the header or parameter that it came from
}

func (in conditional) parse() (condition, error) {
	switch {
	case in.IfMatch != "" && in.IfNoneMatch != "", in.IfVersion != nil && in.IfMatch+in.IfNoneMatch != "":
		return condition{}, badRequest("If-Match", "send only one of them", "If-Match, If-None-Match and if_version exclude each other")
	case in.IfMatch == "*":
		return condition{anyVersion: true, source: "If-Match"}, nil
	case in.IfMatch != "":
		tag, ok := parseETag(in.IfMatch)
		if !ok {
			return condition{}, badETag("If-Match", in.IfMatch)
		}
		return condition{stamp: tag, source: "If-Match"}, nil
	case in.IfNoneMatch == "*":
		return condition{source: "If-None-Match"}, nil
	case in.IfNoneMatch != "":
		return condition{}, badRequest("If-None-Match", "name the version that you read in If-Match", "a write takes only * in If-None-Match")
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

// explain gives a refused PUT or DELETE the status and the hint that fit the request.
func (c condition) explain(err error) error {
	refused, ok := errors.AsType[*client.Error](err)
	if !ok {
		return err
	}
	switch res := refused.Result; {
	case res.Code == boardpb.Code_CODE_WRONG_MODE && res.Field == "append":
		res.Hint = "add an item with POST /append/" + res.Key
		return err
	case res.Code == boardpb.Code_CODE_NO_LEASE:
		res.Hint = "claim it with POST /claims, and add ?lease= with the handle that you get"
		return err
	case res.Outcome == boardpb.Outcome_OUTCOME_CONFLICT && c.source == "if_version":
		return err
	case res.Outcome == boardpb.Outcome_OUTCOME_CONFLICT && (res.Version == 0 || res.Field == "deleted"):
		res.Hint = "create the key with PUT and the header If-None-Match: *"
	case res.Outcome == boardpb.Outcome_OUTCOME_CONFLICT:
		res.Hint = "merge with the current value, then repeat with the header If-Match: " + strconv.FormatUint(res.Version, 10)
	case res.Code == boardpb.Code_CODE_RESET && c.incarnation != "":
		res.Hint = "GET the key again, and send its new ETag in If-Match"
	case res.Field == "if_version":
		res.Hint = "GET the key, and send its ETag in the header If-Match"
		return err
	default:
		return err
	}
	if c.source == "" {
		return err
	}
	return statusError{err, http.StatusPreconditionFailed}
}
