package httpapi

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"raftboard/internal/errors/mend"
	"raftboard/internal/format/jsonform"
)

// maxGuessBytes bounds the body and the query that a correction takes apart.
const maxGuessBytes = 16 << 10

// A given is one field of a refused request, which the correction (see guess) may rename or move.
type given struct {
	name, text string
	raw        []byte // the field's JSON, if the field was a member of the body
}

// asJSON returns the value as JSON, in the form that the member f takes.
func (v given) asJSON(f *field) []byte {
	raw := v.raw
	if raw == nil {
		raw = []byte(v.text)
		if f.typ == reflect.TypeFor[string]() || f.typ == reflect.TypeFor[*string]() || !json.Valid(raw) {
			raw = jsonform.AppendString(nil, v.text)
		}
	}
	if f.typ == reflect.TypeFor[[]string]() && raw[0] == '"' {
		return []byte("[" + string(raw) + "]")
	}
	return raw
}

func (g *guess) find(name string) *given {
	if i := slices.IndexFunc(g.given, func(v given) bool { return v.name == name }); i >= 0 {
		return &g.given[i]
	}
	return nil
}

func (g *guess) put(name, text string) {
	if g.find(name) == nil {
		g.given = append(g.given, given{name: name})
	}
	*g.find(name) = given{name: name, text: text}
	g.changed = true
}

// takesValue tells whether the route's whole body is the value to store.
func (g *guess) takesValue() bool { return g.target.id == "setKey" || g.target.id == "appendItem" }

// isOpaque tells whether the body was kept in one piece although it is not a value to store. Its members are then passed on unread.
func (g *guess) isOpaque() bool { return len(g.value) > 0 && !g.takesValue() }

// gather collects the request's query parameters and body members, under the names that the route has
// for them. It returns false if the request cannot be corrected.
func (g *guess) gather() bool {
	query, queryErr := url.ParseQuery(g.r.URL.RawQuery)
	body, bodyErr := g.readBody()
	if queryErr != nil || bodyErr != nil || len(g.r.URL.RawQuery) > maxGuessBytes {
		return false
	}
	in := g.target.handler.input
	for _, name := range slices.Sorted(maps.Keys(query)) {
		g.changed = g.changed || indexOf(in.query, name) < 0
		for _, text := range query[name] {
			g.take(given{name: name, text: text})
		}
	}
	members, isObject := membersOf(body)
	keyInBody := g.takesValue() && g.find("key") == nil && isObject
	switch {
	// Keep the body in one piece if it is too large to take apart, or if the route takes a whole body
	// and we need not look for the key in it.
	case len(body) > maxGuessBytes, len(in.body) > 0 && !keyInBody:
		g.value = body
	case g.target.id == "postItems" && g.isBareValue(body, members):
		g.put("value", string(bytes.TrimSpace(body)))
		return json.Valid(body) || isProse(body)
	case g.target.id == "sendMessage" && !isObject && len(body) > 0:
		text := string(body)
		_ = json.Unmarshal(body, &text) // plain text stays as it is
		g.put("text", text)
		return json.Valid(body) || isProse(body)
	case !isObject && len(body) > 0:
		return false
	default:
		for _, member := range members {
			g.changed = g.changed || indexOf(in.members, member.name) < 0
			g.take(member)
		}
	}
	postsOne := g.target.id == "postItems" && g.find("items") == nil
	if postsOne && g.find("wait_ms") != nil && g.find("result") == nil {
		g.put("result", "true") // a post has nothing else to wait for
	}
	return g.completeValue()
}

func membersOf(body []byte) (members []given, isObject bool) {
	body = bytes.TrimSpace(body)
	if len(body) > maxGuessBytes || !json.Valid(body) || body[0] != '{' {
		return nil, false
	}
	err := eachElement("", body, func(_, name string, raw []byte) error {
		text := string(raw)
		_ = json.Unmarshal(raw, &text) // anything but a string keeps its JSON
		members = append(members, given{name, text, raw})
		return nil
	})
	return members, err == nil
}

// isBareValue reports whether the body of a post is the item's input itself, rather than an object
// that describes the item.
func (g *guess) isBareValue(body []byte, members []given) bool {
	hasDestination := g.find("key") != nil || g.find("to") != nil
	matchedRoute := g.endpoint != nil // false if the caller made up a path, and g.target is only our guess
	// A body that has a member with one of these names describes the item.
	wrappers := "value data payload input items key queue"
	if hasDestination {
		wrappers = "value"
	} else if matchedRoute {
		// A caller who knows the route means its field "to". Otherwise "to" may be data, such as an email's recipient.
		wrappers += " to"
	}
	return len(body) > 0 && !slices.ContainsFunc(members, func(v given) bool { return hasWord(wrappers, v.name) })
}

// isProse reports whether a body is plain text. Broken JSON is not, because it must not be stored
// as a string.
func isProse(body []byte) bool {
	text := bytes.TrimSpace(body)
	return len(text) > 0 && utf8.Valid(text) && !bytes.ContainsAny(text[:1], `{["'`)
}

// completeValue makes sure that a write has a value that its route accepts. It adds an example if the
// value is missing, and the parameter text if the value is not JSON. It returns false if that does not help.
func (g *guess) completeValue() bool {
	needsOne := g.takesValue() || g.target.id == "postItems" && g.find("items") == nil
	hasOne := len(g.value) > 0 || g.find("value") != nil
	if needsOne && !hasOne {
		g.put("value", "hello")
		g.note("hello is an example")
	}
	if !g.takesValue() {
		return true
	}
	g.moveValueToBody()
	if json.Valid(g.value) || g.find("text") != nil {
		return true
	}
	g.put("text", "")
	return isProse(g.value) && g.find("envelope") == nil
}

func (g *guess) moveValueToBody() {
	if v := g.find("value"); v != nil {
		g.value = v.asJSON(&field{}) // a field without a type takes any JSON
		g.given = slices.DeleteFunc(g.given, func(v given) bool { return v.name == "value" })
	}
}

// take adds a field to the guess, under the first name that the route accepts for it. If there is
// none, and the field has no other known use, it keeps its own name, and there will be no corrected request.
func (g *guess) take(v given) {
	for _, name := range g.namesFor(v.name) {
		if name != v.name && g.find(name) != nil { // a field already has that name, for example one from the path
			continue
		}
		renamed := given{name, v.text, v.raw}
		renamedToMillis := name != v.name && strings.HasSuffix(name, "_ms")
		if renamedToMillis && !strings.HasSuffix(v.name, "_ms") {
			renamed = given{name: name, text: inMillis(v.text)}
		}
		if g.accepts(renamed) || name == "value" && g.takesValue() {
			if renamedToMillis {
				g.note(name + " counts milliseconds")
			}
			g.given = append(g.given, renamed)
			return
		}
	}
	// The route accepts the field under no name. It may still be needless, belong to the key, or name the caller.
	for _, row := range needlessFields {
		if hasWord(row.ids, g.target.id) && hasWord(row.theirs, v.name) {
			g.note(row.note)
			return
		}
	}
	if key := g.find("key"); key != nil && g.target.id == "getKey" && v.name == "version" {
		key.text += "@" + v.text
		return
	}
	if g.namesCaller(v.name) {
		g.agent = v.text
		return
	}
	g.given = append(g.given, v)
}

// namesCaller reports whether a field with this name probably holds the caller's own name. It is
// false where the word more likely asks for a filter, as in a read or for a pattern of items.
func (g *guess) namesCaller(word string) bool {
	switch {
	case g.target.id == "readInbox", g.target.name() == "POST /locks":
		return hasWord("as agent worker", word)
	case hasWord("setKey appendItem postItems claim sendMessage invalidateRecord", g.target.id):
		return hasWord("as agent author worker from by sender", word)
	}
	return word == "as"
}

// namesFor lists the names that the caller may have meant by typed: itself, its synonyms, and near
// misses.
func (g *guess) namesFor(typed string) []string {
	in, lower := g.target.handler.input, strings.ToLower(typed)
	known := slices.Concat(in.query, in.members)
	names := []string{lower}
	if indexOf(known, lower) >= 0 {
		return names
	}
	for _, row := range fieldWords {
		if hasWord(row.theirs, lower) {
			names = append(names, strings.Fields(row.ours)...)
		}
	}
	for _, f := range known {
		if mend.IsTypo(lower, f.name) {
			names = append(names, f.name)
		}
	}
	return names
}

// inMillis reads a duration with its unit. Without one, a small number most likely counts seconds.
func inMillis(text string) string {
	if n, err := strconv.Atoi(text); err == nil && n < 1000 {
		text += "s"
	}
	if d, err := time.ParseDuration(text); err == nil {
		return strconv.FormatInt(d.Milliseconds(), 10)
	}
	return text
}

// accepts reports whether the route has the field v, and whether the route's decoder takes its value.
func (g *guess) accepts(v given) bool {
	in := g.target.handler.input
	if i := indexOf(in.members, v.name); i >= 0 {
		f := &in.members[i]
		return string(v.raw) == "null" || f.decodeJSON(v.name, bytes.TrimSpace(v.asJSON(f)), reflect.New(f.typ).Elem()) == nil
	}
	inURL := slices.Concat(in.path, in.query)
	i := indexOf(inURL, v.name)
	return i >= 0 && inURL[i].parse(v.name, v.text, reflect.New(inURL[i].typ).Elem()) == nil
}
