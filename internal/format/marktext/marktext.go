package marktext

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// sourcesNamed is how many invalidated sources a sentence names.
const sourcesNamed = 2

// Sentence says what is wrong with a record, without a full stop. It is "" for nil.
func Sentence(m *boardpb.Mark) string {
	ref := strings.TrimPrefix(m.GetRef(), "kv:")
	switch {
	case m == nil:
		return ""
	case m.Invalidation != nil:
		return ref + " was invalidated by " + m.Invalidation.Author
	case len(m.RestsOn) == 0:
		return ref + " has sources whose validity is not known"
	}
	var sources []string
	for _, source := range m.RestsOn[:min(len(m.RestsOn), sourcesNamed)] {
		sources = append(sources, strings.TrimPrefix(source, "kv:"))
	}
	text := ref + " rests on invalidated " + strings.Join(sources, ", ")
	if m.More || len(m.RestsOn) > sourcesNamed {
		text += " and perhaps others"
	}
	return text
}

// InputWarnings has one sentence, without a full stop, for each thing that a job must know about its inputs.
func InputWarnings(notes *boardpb.InputNotes) (warnings []string) {
	for _, m := range notes.GetMarks() {
		warnings = append(warnings, "the input "+Sentence(m))
	}
	if n := notes.GetMoreMarks(); n > 0 {
		warnings = append(warnings, fmt.Sprintf("the board has such a warning for %d more of the inputs", n))
	}
	return warnings
}
