package mcpconfig

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

type object = map[string]any

// Config is the settings that raftboard needs in one configuration file of an agent's host.
type Config struct {
	syntax   syntax
	document object
	// combine adds the document to old, which holds the user's settings.
	combine func(old object) error
	// switchedOff names a setting of the user that makes the host ignore this configuration, or returns "".
	switchedOff func(merged object) string
}

// String returns the text of a file that holds nothing else.
func (c Config) String() string { return c.syntax.format(c.document) }

// Config returns the configuration that connects the host to s.
func (h Host) Config(s Server) Config {
	entry := plain(h.entry(s))
	combine := func(document object) error {
		old, err := descend(document, h.section, serverName)
		if err == nil {
			combineEntry(old, entry, s)
		}
		return err
	}
	switchedOff := func(merged object) string {
		switch entry, _ := descend(merged, h.section, serverName); {
		case entry["enabled"] == false:
			return h.section + "." + serverName + ".enabled"
		case entry["disabled"] == true:
			return h.section + "." + serverName + ".disabled"
		}
		return ""
	}
	return Config{syntax: h.syntax, document: object{h.section: object{serverName: entry}}, combine: combine, switchedOff: switchedOff}
}

// combineEntry merges entry into old, which is raftboard's earlier entry in the file. It keeps what the user has added there, such as a
// timeout, a list of disabled tools or a variable.
func combineEntry(old, entry object, s Server) {
	maps.DeleteFunc(old, func(name string, _ any) bool { return isOurField(name) || isOtherTransportField(name, s) })
	for name, value := range entry {
		switch before := old[name].(type) {
		case object: // keep the user's members, but not the headers that raftboard wrote earlier
			if members, ok := value.(object); ok {
				maps.DeleteFunc(before, func(header string, _ any) bool {
					return strings.HasPrefix(header, "Raftboard-") || header == "Authorization"
				})
				maps.Copy(before, members)
				continue
			}
		case []any: // keep the user's elements, and add those of ours that are missing
			if ours, ok := value.([]any); ok {
				value = append(before, slices.DeleteFunc(slices.Clone(ours), func(v any) bool { return slices.Contains(before, v) })...)
			}
		}
		old[name] = value
	}
	if headers, ok := old["http_headers"].(object); ok && len(headers) == 0 { // dotted keys, which we write in TOML, cannot say "empty"
		delete(old, "http_headers")
	}
}

// plain gives a value the types that a parser would, so that the two can be compared.
func plain(value object) object {
	out, _ := decodeJSON([]byte(encode(value, "", ""))) // encode writes valid JSON
	return out.(object)
}

// encode writes JSON. It also escapes the character DEL, so that the strings and arrays are valid TOML too.
func encode(value any, prefix, indent string) string {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent(prefix, indent)
	_ = encoder.Encode(value) // a merge checks its result, and everything else is maps, lists, strings and integers
	return strings.ReplaceAll(strings.TrimSpace(out.String()), "\x7f", `\u007f`)
}
