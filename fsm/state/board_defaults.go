package state

import (
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// constant: the settings and the schema of a new board at the newest feature level. All boards that keep these settings
// share this one copy.
var newBoardSettings, newBoardSchema = compileNewBoard()

func compileNewBoard() (*boardpb.BoardSettings, *Schema) {
	settings := NewBoardSettings(Level4)
	schema, bad := CompileSchema(settings.Namespaces)
	if bad != nil {
		panic("state: the table of new boards does not compile: " + bad.Message)
	}
	return settings, schema
}

// NewBoardSettings are the settings of a board that is made without any at a feature level.
//
// Each namespace such as claims/* has a twin, claims/*/**, for the keys nested below it. The twins are namespaces of their
// own, at the end of the table. So nothing changes for a program that refers to claims/* by its pattern or by its position in
// the table.
func NewBoardSettings(level uint32) *boardpb.BoardSettings {
	settings := DefaultSettings()
	if newBoardsAreFlat(level) {
		return settings
	}
	settings.MaxValueBytes, settings.MaxBoardBytes = boardpb.NewBoardValueBytes, boardpb.WholeBudget
	if !newBoardsDiscardLogs(level) {
		settings.KeepLogs = new(true)
	}
	for _, flat := range settings.Namespaces {
		if strings.HasSuffix(flat.Pattern, "/*") {
			nested := proto.CloneOf(flat)
			nested.Pattern, nested.Purpose = flat.Pattern+"/**", "as "+flat.Pattern+", with nested keys"
			settings.Namespaces = append(settings.Namespaces, nested)
		}
	}
	return settings
}

// unwrittenDefault is what readers see of the board "default" before its first write creates it.
func (v *View) unwrittenDefault(cluster *published) (*boardpb.BoardSettings, *Schema, []*boardpb.NamespaceCounts) {
	if newBoardsAreFlat(v.cluster.Level) {
		return cluster.settings, cluster.schema, cluster.counts
	}
	counts := make([]*boardpb.NamespaceCounts, len(newBoardSchema.spaces))
	for i, space := range newBoardSchema.spaces {
		counts[i] = &boardpb.NamespaceCounts{Pattern: space.Pattern.String()}
	}
	if newBoardsDiscardLogs(v.cluster.Level) {
		return level3BoardSettings, newBoardSchema, counts
	}
	return newBoardSettings, newBoardSchema, counts
}
