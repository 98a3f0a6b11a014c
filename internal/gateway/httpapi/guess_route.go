package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"raftboard/internal/errors/mend"
)

// This file finds the route that a refused request meant (see guess), with the tables of
// guess_words.go.

// name is how the tables of guesses refer to a route.
func (e *endpoint) name() string {
	return e.method + " " + strings.TrimPrefix(e.documentedPath(), onBoard)
}

func hasWord(list, word string) bool { return slices.Contains(strings.Fields(list), word) }

// switchRoute points the guess at the route of that name, and reports whether there is one.
func (g *guess) switchRoute(name string) bool {
	i := slices.IndexFunc(g.api.endpoints, func(e *endpoint) bool { return e.name() == name })
	if i >= 0 {
		g.target, g.changed = g.api.endpoints[i], true
	}
	return i >= 0
}

// findRoute chooses the route that the caller meant, and reports whether it found one. It takes the
// route's subject, such as a key or a pattern, from the path.
func (g *guess) findRoute() bool {
	words, namesBoard := g.cutBoard()
	// g.endpoint is the route that the request matched, if any. A matched route outside any board is not corrected.
	if len(words) == 0 || g.endpoint != nil && !namesBoard {
		return false
	}
	g.changed = g.endpoint == nil
	if g.takeRoute(g.r.Method, words) {
		if g.target.name() == "GET /search" && (g.r.URL.Query().Has("q") || g.r.URL.Query().Has("query")) {
			g.note("/find searches what the board knows, and /search filters the items of a queue")
			g.switchRoute("GET /find")
		}
		return !g.target.handler.input.streams()
	}
	verb, rest := g.cutVerb(words)
	if hasWord("status state", verb) && len(rest) > 0 {
		return g.askAbout(rest)
	}
	if row := g.rowFor(verb); row != nil {
		g.note(row.note)
		if paused := pausedBy[verb]; paused != "" && row.route == "POST /queues" {
			g.put("paused", paused)
		}
		if verb == "broadcast" {
			g.put("to", "all")
		}
		return g.switchRouteWith(row.route, rest)
	}
	if g.takeRoute(http.MethodGet, words) { // a method that writes is never a safe guess
		return true
	}
	return namesBoard && g.takeAsKey(words)
}

// cutBoard returns the words after /v1/boards/NAME, or after whatever part of that the caller sent.
func (g *guess) cutBoard() (words []string, namesBoard bool) {
	words = slices.DeleteFunc(slices.Clone(g.segments), func(s string) bool { return s == "" })
	for len(words) > 0 && hasWord("api v1 v2 v3 default", words[0]) {
		words = words[1:]
	}
	g.boardName = "default"
	if len(words) > 1 && hasWord("boards board", words[0]) {
		g.boardName = words[1]
		return words[2:], true
	}
	return words, false
}

// takeRoute points the guess at the route whose path is words, below either /v1/boards/NAME or /v1.
// It reports whether there is such a route.
func (g *guess) takeRoute(method string, words []string) bool {
	for _, start := range [][]string{{"", "v1", "boards", g.boardName}, {"", "v1"}} {
		for _, e := range g.api.byMethod[method] {
			routed := request{endpoint: e, segments: slices.Concat(start, words)}
			if !e.matches(routed.segments) {
				continue
			}
			if e == g.endpoint {
				routed.segments = g.segments // keep the empty segments, which may be why the key was refused
			}
			g.target = e
			for _, f := range e.handler.input.path {
				g.given = append(g.given, given{name: f.name, text: routed.pathValue(f.name)})
			}
			return true
		}
	}
	return false
}

// cutVerb finds the word that says what to do. It comes first, or last as in /queues/emails/results.
func (g *guess) cutVerb(words []string) (verb string, rest []string) {
	last := len(words) - 1
	belowQueue := last > 1 && hasWord(queueWords, words[0])
	belowClaims := last > 0 && words[0] == "claims"
	belowItems := last == 1 && words[0] == "items" && hasWord("reopen unpark", words[last]) // both could also name a queue
	endsInVerb := belowQueue || belowClaims || belowItems
	if belowQueue && hasWord("messages message send", words[last]) { // other queue systems call their items messages
		return "items", words[1:last]
	}
	if endsInVerb && g.rowFor(words[last]) != nil {
		return strings.ToLower(words[last]), words[1:last]
	}
	return strings.ToLower(words[0]), words[1:]
}

// askAbout points the guess at the route that tells the state of an item or of a queue.
func (g *guess) askAbout(subject []string) bool {
	if len(subject) > 1 && !strings.Contains(subject[len(subject)-1], "*") {
		return g.switchRouteWith("GET /why/{key}", subject)
	}
	return g.switchRouteWith("GET /queue", subject)
}

func (g *guess) rowFor(word string) *pathWord {
	for i, row := range pathWords {
		if hasWord(row.words, strings.ToLower(word)) && (row.methods == "" || hasWord(row.methods, g.r.Method)) {
			return &pathWords[i]
		}
	}
	return nil
}

// switchRouteWith is switchRoute, and takes the rest of the path as the route's subject.
func (g *guess) switchRouteWith(route string, subject []string) bool {
	if len(subject) > 0 && len(subjects[route]) > 0 {
		g.put(subjects[route][0].name, strings.Join(subject, "/"))
	}
	return g.switchRoute(route)
}

// takeAsKey reads the whole path as a key, unless it begins with the name of a route, perhaps misspelled.
func (g *guess) takeAsKey(words []string) bool {
	for _, e := range g.api.endpoints {
		first := strings.Split(e.name()+"/", "/")[1]
		if mend.IsTypo(words[0], first) && g.takeRoute(g.r.Method, slices.Concat([]string{first}, words[1:])) {
			return !g.target.handler.input.streams()
		}
		if words[0] == first && first != "claims" { // claims is a route, but the keys of the default queue begin with it too
			return false
		}
	}
	if g.r.Method == http.MethodPost && g.r.ContentLength == 0 { // it asks for some action, and has no value to store
		return false
	}
	g.note("no route is called " + g.shown("", words[0]) + ", so this takes the whole path as a key")
	return g.switchRouteWith(g.rowFor("keys").route, words)
}
