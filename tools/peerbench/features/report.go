package main

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

const (
	leastGap  = 2 // A smaller ratio is within what two runs differ by, or what a language costs.
	gapsShown = 10
)

func tableHead(faces []string) string {
	return "A cell has the milliseconds of wall time, their ratio to the fastest face, and those of CPU time in the client + the node.\n\n" +
		"| task | " + strings.Join(faces, " | ") + " |\n" + strings.Repeat("|---", len(faces)+1) + "|\n"
}

func tableRow(r row, faces []string) string {
	line := "| " + r.String() + " |"
	for _, face := range faces {
		if c, has := r.cells[face]; has {
			line += fmt.Sprintf(" %s, %.1f× (%.0f+%.0f)", millis(c.wall), c.wall/r.fastest(), c.clientCPU, c.nodeCPU)
		}
		line += " |"
	}
	return line + "\n"
}

func millis(ms float64) string {
	if math.Round(ms) < 10 {
		return fmt.Sprintf("%.1f", ms)
	}
	return fmt.Sprintf("%.0f", ms)
}

func (r row) fastest() float64 {
	return slices.MinFunc(slices.Collect(maps.Values(r.cells)), func(a, b cell) int { return cmp.Compare(a.wall, b.wall) }).wall
}

// gap is a cell that takes much longer than it should.
type gap struct {
	row           row
	face          string
	took, allowed float64
	standard      string // what takes only the allowed time
}

func (g gap) lost() float64 { return g.took - g.allowed }

// gaps lists the gaps, those that lose the most time first. The large input of a task must follow its small one.
func gaps(rows []row, faces []string) (found []gap) {
	for i, r := range rows {
		followsSmall := i > 0 && rows[i-1].title == r.title
		for _, face := range faces {
			c, has := r.cells[face]
			if !has {
				continue
			}
			took := c.wall - c.starts
			found = append(found, gap{r, face, took, r.fastest(), "the fastest face"})
			if followsSmall {
				// The small input keeps its starts. Without them, what is left of it is too short to be measured.
				explained := rows[i-1].cells[face].wall * float64(r.size) / float64(rows[i-1].size)
				found = append(found, gap{r, face, took, explained, "what its size explains"})
			}
		}
	}
	found = slices.DeleteFunc(found, func(g gap) bool { return g.took < leastGap*g.allowed })
	slices.SortStableFunc(found, func(a, b gap) int { return cmp.Compare(b.lost(), a.lost()) })
	return found
}

func worstGaps(rows []row, faces []string) string {
	found := gaps(rows, faces)
	if len(found) == 0 {
		return "\nThere is no gap.\n"
	}
	text := "\nThe worst gaps, without the time that commands take to start:\n"
	for i, g := range found[:min(len(found), gapsShown)] {
		text += fmt.Sprintf("%2d. %s, %s: loses %s ms, at %.1f × %s\n", i+1, g.row, g.face, millis(g.lost()), g.took/g.allowed, g.standard)
	}
	return text
}
