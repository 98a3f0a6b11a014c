package transcript

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// mentionCap is how many mentions of one message tell somebody, and how many that repeat one are
// kept.
const mentionCap = state.MaxMentions

// Mentions are the "@name" and "@#desk" of a message, in reading order (SPEC TR-22). A name is that
// of a principal, whether or not the board has met it: names are unique, so none is ambiguous. desk
// tells which desk an alias means, or "".
func Mentions(content, self string, desk func(alias string) string) (all []*boardpb.Mention) {
	all, _ = mentionsIn(content, self, desk)
	return all
}

// mentionsIn also tells whether the limit left somebody out.
func mentionsIn(content, self string, desk func(alias string) string) (all []*boardpb.Mention, cut bool) {
	named, repeated := map[string]bool{}, 0
	eachMention(content, func(at int, token string) {
		m := &boardpb.Mention{Offset: uint64(at), Text: token}
		if alias, is := strings.CutPrefix(token, "@#"); is {
			m.Desk = desk(alias)
		} else {
			m.Name = mentioned(token[1:])
		}
		target := m.Name + "#" + m.Desk
		if target == "#" || m.Name == self && self != "" {
			return
		}
		m.Quiet = named[target]
		switch {
		case m.Quiet && repeated == mentionCap, !m.Quiet && len(named) == mentionCap:
			cut = cut || !m.Quiet
			return
		case m.Quiet:
			repeated++
		}
		named[target] = true
		all = append(all, m)
	})
	return all, cut
}

// mentioned is the principal that an alias names, or "". Words that mean everybody name nobody.
func mentioned(alias string) string {
	name := strings.ToLower(alias)
	switch name {
	case "everyone", "channel", "here":
		return ""
	}
	if state.CheckName(name) != "" {
		return ""
	}
	return name
}

// eachMention calls each for the tokens outside fenced code that have the form of a mention.
func eachMention(content string, each func(at int, token string)) {
	eachLine(content, func(at int, line string) {
		for i := 0; i < len(line); i++ {
			if line[i] != '@' || i > 0 && !isSpace(line[i-1]) && !strings.Contains("([{", line[i-1:i]) {
				continue
			}
			start := i + 1
			if start < len(line) && line[start] == '#' {
				start++
			}
			end := start
			for end < len(line) && !isSpace(line[end]) && !strings.Contains(`,;.?!:)]}'"`, line[end:end+1]) {
				end++
			}
			if end > start && wordByte(line[start]) {
				each(at+i, line[i:end])
			}
		}
	})
}

func wordByte(c byte) bool {
	return c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
}
