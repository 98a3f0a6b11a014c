package modeltext

import (
	"fmt"
	"strings"
	"time"

	"raftboard/internal/fence"
	wirepb "raftboard/transport/pb"
)

// Hits writes the answer of a search for a model, with as many hits as fit.
func Hits(q *wirepb.FindQuery, found *wirepb.FindAnswer) string {
	var leftOut string
	if len(found.GetLeftOut()) > 0 {
		leftOut = "\nNot searched: " + strings.Join(found.LeftOut, "; ") + "."
	}
	switch {
	case found.GetTotal() == 0 && q.Pattern != "":
		return fmt.Sprintf("No record there has any of these words (%d searched). Call bb_search with other words, or without in.%s", found.GetSearched(), leftOut)
	case found.GetTotal() == 0:
		return fmt.Sprintf("No record has any of these words (%d searched). If others may have put it differently, call bb_search with their words.%s",
			found.GetSearched(), leftOut)
	case len(found.Hits) == 0:
		return fmt.Sprintf("The last hit is number %d. Call bb_search with a smaller offset.%s", found.Total, leftOut)
	}
	return Shrink(len(found.Hits), 1, func(shown int) string {
		rows, cut := make([]string, shown), ""
		for i, hit := range found.Hits[:shown] {
			rows[i] = describeHit(hit)
			if hit.Truncated && cut == "" {
				cut = hit.Ref
			}
		}
		last := uint64(q.Offset) + uint64(shown)
		text := fmt.Sprintf("Hits %d to %d of %d, best first (%d searched):\n%s%s", q.Offset+1, last, found.Total, found.Searched,
			Fence(strings.Join(rows, "\n")), Unmatched(found.Unmatched)+leftOut)
		if cut != "" {
			text += "\nFor the whole of a cut hit, call bb_read with its ref as key, such as " + cut + "."
		}
		if last < found.Total {
			text += fmt.Sprintf("\nFor weaker hits, repeat this call with offset %d.", last)
		}
		return text
	})
}

// Unmatched is a further line that names the words of a query without a hit, or "".
func Unmatched(words []string) string {
	if len(words) == 0 {
		return ""
	}
	return "\nThese words matched nothing: " + fence.Line(fmt.Sprintf("%.500s", strings.Join(words, ", "))) + "."
}

func describeHit(hit *wirepb.Hit) string {
	head := fmt.Sprintf("- %s by %s, %s", hit.Ref, hit.Author, minute(hit.WallMs))
	switch hit.Kind {
	case "input", "result":
		head += ", an item's " + hit.Kind
	case "file":
		head += ", " + hit.Key
	}
	if hit.Truncated {
		head += fmt.Sprintf(", cut from %d bytes", hit.Bytes)
	}
	if hit.Superseded {
		head += " [superseded]"
	}
	head += Mark(hit.Mark) + labelled("source", hit.Source)
	if !strings.Contains(hit.Snippet, hit.Summary) {
		head += labelled("summary", hit.Summary)
	}
	return fence.Line(head) + "\n  " + fence.Line(hit.Snippet)
}

func labelled(label, text string) string {
	if text == "" {
		return ""
	}
	return "; " + label + ": " + text
}

func minute(wallMs int64) string { return time.UnixMilli(wallMs).UTC().Format("2006-01-02T15:04Z") }
