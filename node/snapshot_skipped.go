package node

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// skippedSnapshots lists the snapshots that are newer than the restored one, which may be nil. It also looks into the
// folder, because the library does not even list a snapshot whose metadata is damaged.
func skippedSnapshots(dataDir string, restored *raft.SnapshotMeta, unreadable map[string]bool) []string {
	skipped := slices.Sorted(maps.Keys(unreadable))
	folders, _ := os.ReadDir(filepath.Join(dataDir, raftDirName, "snapshots")) // stores in memory have none
	for _, folder := range folders {
		index, isSnapshot := indexOfSnapshot(folder.Name())
		isNewer := restored == nil || index > restored.Index
		if isSnapshot && isNewer && !unreadable[folder.Name()] {
			skipped = append(skipped, folder.Name())
		}
	}
	return skipped
}

func indexOfSnapshot(folder string) (index uint64, isSnapshot bool) {
	var term uint64
	_, err := fmt.Sscanf(folder, "%d-%d-", &term, &index)
	return index, err == nil
}

// SkippedSnapshotNote begins the text of Status.Warning after a start from an older snapshot.
const SkippedSnapshotNote = "started from older data and its log"

// snapshotWarning lasts until the node has a new snapshot.
func (n *Node) snapshotWarning(newest uint64) string {
	if len(n.skipped) == 0 || newest > n.startIndex {
		return ""
	}
	return fmt.Sprintf("%s, because snapshot %s cannot be read: check its disk; `raftboard snapshot save check.snap --node %s` writes a new one",
		SkippedSnapshotNote, strings.Join(n.skipped, ", "), n.cfg.Name)
}
