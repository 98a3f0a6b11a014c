package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/mend"
	"raftboard/internal/format/jsonform"
	"raftboard/internal/gateway/caller"
)

// When the node refuses a request, the files guess*.go work out what the caller probably meant, and
// add that to the refusal as a command to paste. They find the route (guess_route.go), rename the
// fields (guess_fields.go), ask the board what else is wrong (here), and write the command
// (guess_curl.go).

// A guess is a refused request that is being corrected. The node never sends it.
type guess struct {
	*request
	target    *endpoint // the route that the caller probably meant; request.endpoint is the one that matched, if any
	boardName string
	given     []given         // the caller's fields, from the path, the query and the body alike
	value     []byte          // the body, unless it was taken apart
	agent     string          // the caller's name, if it came in a field but belongs in a header
	namespace jsonform.Object // a namespace that the caller must add before the request can succeed
	notes     []string
	changed   bool // the corrected request differs from the refused one
}

// correction returns the JSON members to add to a refusal. They show the caller's own request, corrected.
func (q *request) correction(refused *boardpb.Result) (members jsonform.Object) {
	if !mend.Applies(refused) || IsUpload(q.r) {
		return nil
	}
	if strings.HasPrefix(q.r.Header.Get("Content-Type"), "multipart/") {
		return jsonform.Obj("try_note", "no route takes a form; "+uploadSteps)
	}
	g := &guess{request: q}
	usable := g.findRoute() && g.gather() && g.clearObstacles(refused)
	if g.namespace != nil {
		members.Add("add_namespace", g.namespace)
	}
	line := ""
	if usable && g.changed {
		line = g.curl()
	}
	if line != "" && q.r.Header.Get(headerIdempotencyKey) != "" { // the board may remember the refusal under the old key
		g.note("send it with a new Idempotency-Key")
	}
	members.AddSet("try_note", strings.Join(g.notes, "; "))
	members.AddSet("try", line)
	return members
}

func (g *guess) note(text string) {
	if text != "" && !slices.Contains(g.notes, text) {
		g.notes = append(g.notes, text)
	}
}

// subject finds what the request works on, such as a key or a pattern. It adds an example if the
// route needs one. An example in capitals is only a placeholder, so it is not returned.
func (g *guess) subject() (subject, string) {
	all := subjects[g.target.name()]
	for _, s := range all {
		if found := g.find(s.name); found != nil {
			return s, found.text
		}
	}
	if len(all) == 0 || all[0].example == "" || g.isOpaque() {
		return subject{}, ""
	}
	g.put(all[0].name, all[0].example)
	g.note(all[0].example + " is an example")
	if all[0].example == strings.ToUpper(all[0].example) {
		return subject{}, ""
	}
	return all[0], all[0].example
}

// clearObstacles asks the board, with the caller's rights, what else stands in the way, and
// corrects that too. It returns false if no corrected request should be shown.
func (g *guess) clearObstacles(refused *boardpb.Result) bool {
	s, key := g.subject()
	call := mend.Call{Verb: s.verb, Key: key}
	call.HasVersion = g.find("if_version") != nil || g.r.Header.Get("If-Match") != "" || g.r.Header.Get("If-None-Match") != ""
	takesItems := g.target.id == "postItems" || g.target.name() == "POST /claims"
	// If the request lists several keys, it has no single subject. We then work on the key that the board refused.
	inList := s.verb == "" && takesItems && refused.Code == boardpb.Code_CODE_UNDECLARED_NAMESPACE
	if inList {
		call = mend.Call{Verb: mend.Post, Key: refused.Key}
	}
	lostRace := call.HasVersion && refused.Outcome == boardpb.Outcome_OUTCOME_CONFLICT
	// A prefix with no separator at its end may stop in the middle of a key's segment.
	endsInSegment := s.name == "prefix" && strings.TrimRight(key, "/:") == key
	if g.target.name() == "POST /queues" && mend.Key(key) == "" { // an empty shell variable must not lead to a pause of every queue
		return false
	}
	// In these cases the board is not asked, and the request is shown as it has been corrected so far.
	if call.Verb == "" || lostRace || endsInSegment {
		return true
	}
	ctx, cancel := context.WithTimeout(g.r.Context(), mend.Patience)
	defer cancel()
	var b *client.Board
	if who := caller.From(ctx); who != nil && who.Client != nil {
		b = who.Client.BoardOf(g.boardName, "")
	}
	fix, cleared := mend.Of(ctx, b, call)
	if indexOf(g.target.handler.input.members, "dry_run") >= 0 {
		// A route with dry_run changes existing items. If the fix is to add a namespace, there are no such items.
		if fix.Pattern != "" {
			return false
		}
		g.previewIfWidened(call.Key, fix.Key)
	}
	if fix.Pattern != "" {
		g.namespace = jsonform.Obj("pattern", fix.Pattern, "mode", fix.Mode)
		g.changed = true
	}
	if inList && fix.Verb == mend.PostTo {
		// The key is the name of a queue. The note points to the JSON members "to" and "next", which need no item's key.
		g.note("an item's key lies below the name of its queue, as in " + fix.Key + "/1; the member to of POST /items, and next of POST /claims, need no key")
	}
	if !cleared {
		return false
	}
	if inList {
		// We cannot rewrite a key within a list. So the request is shown only if the fix leaves the call as it is.
		return fix.Call == call
	}
	g.notes = append(g.notes, fix.Notes...)
	g.apply(s, call, fix)
	return true
}

// previewIfWidened makes the corrected request a dry run if it would change items that the caller
// did not name. An empty shell variable turns emails/$ID into emails/, and that must not cancel the
// whole queue.
func (g *guess) previewIfWidened(typed, pattern string) {
	if strings.Count(pattern, "*") > strings.Count(typed, "*") {
		g.put("dry_run", "true")
		g.note("with dry_run, nothing changes; leave it out if you mean all items that match " + pattern)
	}
}

// apply changes the guess as package mend advises.
func (g *guess) apply(s subject, call mend.Call, fix mend.Fix) {
	if fix.Version > 0 {
		g.put("if_version", strconv.FormatUint(fix.Version, 10))
	}
	// The route's path ends in one key, but the caller has put a pattern there. A route that lists keys or results fits better.
	namesMany := g.target.openEnd && strings.Contains(fix.Key, "*")
	switch {
	case fix.Key == "":
		g.given, g.value = nil, nil
		g.switchRoute("GET /keys")
	case namesMany && call.Verb == mend.Queue:
		*g.find(s.name) = given{name: "pattern", text: fix.Key}
		g.switchRoute("GET /results")
	case namesMany:
		g.given, g.value = nil, nil
		g.put("pattern", fix.Key)
		if g.target.method == http.MethodDelete {
			g.note("no route deletes a pattern: this lists the keys, and DELETE /keys/KEY?if_version=N deletes each; the command raftboard delete takes a pattern")
		} else {
			g.put("values", "")
		}
		g.switchRoute("GET /keys")
	case fix.Verb == mend.PostTo && call.Verb == mend.Post: // the key is the name of a queue, so it goes into the field "to"
		*g.find(s.name) = given{name: "to", text: fix.Key}
		g.changed = true
	case fix.Verb != call.Verb:
		g.put("key", fix.Key)
		g.switchRoute(map[mend.Verb]string{mend.Set: "PUT /keys/{key}", mend.Append: "POST /append/{key}"}[fix.Verb])
		g.moveValueToBody()
	case s.name == "prefix": // a prefix cannot hold a pattern, so a corrected one goes into the field "pattern"
		if tidy := mend.Key(call.Key); tidy != strings.TrimSuffix(call.Key, "/") {
			*g.find(s.name) = given{name: "pattern", text: fix.Key}
			g.changed = true
		}
	case fix.Key != call.Key:
		g.put(s.name, fix.Key)
	}
}
