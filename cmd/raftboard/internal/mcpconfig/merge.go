package mcpconfig

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// syntax reads and edits one format. Its errors never quote the text, which may hold other servers' secrets.
type syntax interface {
	format(document object) string
	parse(text string) (object, error)
	// edit changes text, which parses to old, as little as it can so that it parses to want. New lines end with newline.
	edit(text, newline string, old, want object) (string, error)
}

// Merged is the result of a merge.
type Merged struct {
	Text     string
	Replaced []string // the names of settings that had another value, or that are gone
	OffBy    string   // the name of a setting that was kept and makes the host ignore the configuration, or ""
}

// Merge adds the configuration to the text of a file, which may be empty. A second merge changes nothing.
func (c Config) Merge(text string) (Merged, error) {
	newline := "\n"
	if strings.Contains(text, "\r\n") {
		newline = "\r\n"
	}
	old, err := c.syntax.parse(text)
	if err != nil {
		return Merged{}, err
	}
	want, _ := c.syntax.parse(text) // a copy of old
	if err := c.combine(want); err != nil {
		return Merged{}, err
	}
	if same(old, want) {
		return Merged{Text: text, OffBy: c.switchedOff(want)}, nil
	}
	if text, err = c.syntax.edit(text, newline, old, want); err != nil {
		return Merged{}, err
	}
	if got, err := c.syntax.parse(text); err != nil || !same(got, want) {
		return Merged{}, errors.New("its layout cannot be edited safely")
	}
	return Merged{text, replaced("", old, want), c.switchedOff(want)}, nil
}

// descend finds the object at a path, and creates what is missing.
func descend(at object, path ...string) (object, error) {
	for i, name := range path {
		if at[name] == nil {
			at[name] = object{}
		}
		next, ok := at[name].(object)
		if !ok {
			return nil, fmt.Errorf("%s is a list or a single value, where named settings belong", strings.Join(path[:i+1], "."))
		}
		at = next
	}
	return at, nil
}

// same compares by text, because reflect.DeepEqual takes TOML's nan for unequal to itself.
func same(a, b any) bool { return fmt.Sprintf("%#v", a) == fmt.Sprintf("%#v", b) }

// replaced lists the dotted names of the settings in old that want has changed or removed. A list that has only grown at its end does
// not count.
func replaced(prefix string, old, want object) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(old)) {
		before, wasObject := old[name].(object)
		after, isObject := want[name].(object)
		list, _ := old[name].([]any)
		longer, _ := want[name].([]any)
		switch {
		case wasObject && isObject:
			names = append(names, replaced(prefix+name+".", before, after)...)
		case old[name] == nil, same(old[name], want[name]):
		case list != nil && len(list) < len(longer) && same(list, longer[:len(list)]):
		default:
			names = append(names, prefix+name)
		}
	}
	return names
}
