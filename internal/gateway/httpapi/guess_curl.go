package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"raftboard/internal/errors/hint"
	"raftboard/internal/errors/mend"
	"raftboard/internal/format/jsonform"
)

// curl writes the corrected request (see guess) as a command for the caller's shell, or returns ""
// if the route would not accept it.
func (g *guess) curl() string {
	in := g.target.handler.input
	path := g.target.documentedPath()
	var query, members []string
	for i, v := range g.given {
		switch member := indexOf(in.members, v.name); {
		case !g.accepts(v):
			return ""
		case indexOf(in.path, v.name) >= 0:
			path = strings.Replace(path, "{"+v.name+"}", escapeInURL(g.shown(v.name, v.text)), 1)
		case member >= 0 && g.find(v.name).text != v.text: // the field was given twice with different texts, as in path and body
			return ""
		case member >= 0 && g.find(v.name) != &g.given[i]: // the field was given twice with the same text, so skip the repeat
		case member >= 0:
			members = append(members, `"`+v.name+`":`+g.shown(v.name, compact(v.asJSON(&in.members[member]))))
		default:
			query = append(query, strings.TrimSuffix(v.name+"="+escapeInURL(g.shown(v.name, v.text)), "="))
		}
	}
	for _, f := range slices.Concat(in.query, in.members) {
		if f.required && g.find(f.name) == nil && !g.isOpaque() {
			g.note(g.target.name() + " also needs " + f.name)
			return ""
		}
	}
	if g.isOpaque() && len(members) > 0 {
		g.note("send " + g.target.name() + ", whose body GET /openapi.json describes")
		return ""
	}
	if len(query) > 0 {
		path += "?" + strings.Join(query, "&")
	}
	var headers []string
	for _, f := range in.header {
		headers = append(headers, f.name)
	}
	line := g.command(g.target.method, path, g.data(members), headers...)
	if g.namespace != nil {
		body := string(jsonform.AppendJSON(nil, g.namespace, false))
		return g.syntax().AndThen(g.command(http.MethodPost, onBoard+"/namespaces", body), line)
	}
	return line
}

// bodyInFile stands for a body that cannot be shown.
const bodyInFile = "@FILE"

// data returns the body to send.
func (g *guess) data(members []string) string {
	value, key := string(g.value), cmp.Or(g.find("key"), &given{}).text
	switch {
	case len(members) > 0:
		return "{" + strings.Join(members, ",") + "}"
	case value == "":
		return ""
	case value[0] == '@' || !mend.MayShow(key, value):
		g.note("FILE holds your body")
		return bodyInFile
	}
	return value
}

type correctedRequest struct {
	method, url, body string
	headers           []shownHeader
}

type shownHeader struct{ name, text string }

// command writes a request as a shell command. From the refused request it copies the headers that
// identify the caller, and those in routeHeaders.
func (g *guess) command(method, path, body string, routeHeaders ...string) string {
	origin := "http://"
	if g.r.TLS != nil || g.r.Header.Get("X-Forwarded-Proto") == "https" {
		origin = "https://"
	}
	path = strings.Replace(path, "{board}", url.PathEscape(g.shown("", g.boardName)), 1)
	c := correctedRequest{method: method, url: origin + g.r.Host + path, body: body}
	if g.r.Header.Get("Authorization") != "" {
		c.headers = append(c.headers, shownHeader{"Authorization", "Bearer TOKEN"})
	}
	repeat := func(name, text string) {
		if text != "" {
			c.headers = append(c.headers, shownHeader{name, g.shown(name, text)})
		}
	}
	repeat(headerAgent, cmp.Or(g.r.Header.Get(headerAgent), g.agent))
	for _, name := range []string{"Raftboard-As", headerIncarnation, headerItem, headerJob} {
		repeat(name, g.r.Header.Get(name))
	}
	for _, name := range routeHeaders {
		repeat(name, strings.Join(g.r.Header.Values(name), ", "))
	}
	return g.syntax().Choose(c.forCurl(), c.forPowerShell())
}

func (c correctedRequest) forCurl() string {
	line, implied := "curl ", http.MethodGet
	if c.body != "" {
		implied = http.MethodPost
	}
	if c.method != implied {
		line += "-X " + c.method + " "
	}
	line += hint.QuotePOSIX(c.url)
	switch {
	case c.body == bodyInFile:
		line += " --data-binary " + bodyInFile
	case c.body != "":
		line += " -d " + quoteInJSON(c.body)
	}
	for _, h := range c.headers {
		line += " -H " + quoteInJSON(h.name+": "+h.text)
	}
	return line
}

// shown returns text, or a placeholder if text is long or may be secret.
func (g *guess) shown(name, text string) string {
	if mend.MayShow(name, text) {
		return text
	}
	g.note(mend.HiddenNote)
	return "VALUE"
}

func compact(valid []byte) string {
	var out bytes.Buffer
	_ = json.Compact(&out, valid)
	return out.String()
}

func escapeInURL(text string) string {
	return strings.NewReplacer("%2F", "/", "%2A", "*", "%40", "@", "+", "%20").Replace(url.QueryEscape(text))
}

// quoteInJSON quotes a word for a command that people copy out of a JSON string, where each " has become \".
// Inside $'…', a shell reads \" as ", so the command works with or without the backslashes.
func quoteInJSON(word string) string {
	if strings.Contains(word, `"`) && !strings.ContainsAny(word, `\'`) {
		return "$'" + word + "'"
	}
	return hint.QuotePOSIX(word)
}
