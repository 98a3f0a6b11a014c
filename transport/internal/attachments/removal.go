package attachments

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

const removalWait = 3 * time.Second // a store that hangs must not keep a broken node in the cluster

// BeforeRemoval checks whether a node that is to be removed may hold attached files which the other nodes lack. If so, it returns
// a description of that node's folder, and otherwise "". It also returns a refusal if the node answers, and a board needs one of
// those files.
func (s *Service) BeforeRemoval(ctx context.Context, idOrName string) (folder string, refused *boardpb.Result) {
	if s.node() == nil {
		return "", nil
	}
	view := s.node().View()
	if files, _ := view.StoredTotals(); files == 0 {
		return "", nil
	}
	uptime := time.Since(s.started)
	nodes := s.AskStates(ctx, memberIDs(view))
	i := slices.IndexFunc(nodes, func(n *wirepb.NodeState) bool { return n.Id == idOrName || n.Name == idOrName })
	if i < 0 || len(nodes) == 1 {
		return "", nil
	}
	leaving, others := nodes[i], slices.Concat(nodes[:i], nodes[i+1:])
	needed, _ := view.FileUsers() // by hash, the files that boards refer to; dropPresent deletes those that are safe
	ctx, cancel := context.WithTimeout(ctx, removalWait)
	defer cancel()

	if leaving.Attachments == nil { // the node does not answer, so only this node's store can show that no file is lost
		err := s.dropPresent(ctx, view, needed)
		if err != nil || len(needed) > 0 {
			return "its store (by default the folder attachments in its data directory)", nil
		}
		return "", nil
	}
	inBucket := strings.HasPrefix(leaving.Attachments.Location, "s3://") // a bucket outlives the node
	if !mayHaveFiles(leaving) || inBucket {
		return "", nil
	}
	othersMayHaveFiles := slices.ContainsFunc(others, mayHaveFiles)
	if leaving.Attachments.Configured && othersMayHaveFiles && s.sharesStoreWith(ctx, uptime, nodes, leaving) {
		return "", nil
	}
	folder = "the folder " + leaving.Attachments.Location
	if leaving.Id != s.Member.Self.Id {
		err := s.dropPresent(ctx, view, needed)
		return folder, s.refuseRemoval(leaving.Name, folder, len(needed), err)
	}
	// This node is the one that leaves, so what its own store has does not count.
	if othersMayHaveFiles { // another node will carry out the removal, and check its own store for the files then
		return folder, nil
	}
	return folder, s.refuseRemoval(leaving.Name, folder, len(needed), nil)
}

// refuseRemoval returns the refusal to remove a node, or nil if no file is at risk. atRisk counts the needed files that were found
// in no store but that node's folder. listErr is the error that cut the search short, if any.
func (s *Service) refuseRemoval(name, folder string, atRisk int, listErr error) *boardpb.Result {
	if atRisk == 0 {
		return nil
	}
	message := fmt.Sprintf("node %s has the only copy of %d of the attached files, in %s", name, atRisk, folder)
	if listErr != nil {
		message = fmt.Sprintf("node %s may have the only copy of attached files, in %s: %s", name, folder, s.storeRefusal(listErr).Message)
	}
	refused := refusal.New(boardpb.Code_CODE_WRONG_STATE, message,
		"copy that folder to a store that all other nodes name in --attachments (docs/nodes.md); `raftboard node remove "+name+" --force` removes the node anyway")
	refused.Field = "attachments"
	return refused
}

// sharesStoreWith tells whether node n uses the same store as the others. A node proves that by writing to its store something
// that the others then find in theirs. A node whose store is down needs no proof, because that is often the reason for its removal.
func (s *Service) sharesStoreWith(ctx context.Context, uptime time.Duration, nodes []*wirepb.NodeState, n *wirepb.NodeState) bool {
	if errors.Is(s.compare(ctx, uptime, nodes), errNotShared) {
		return false
	}
	_, proved := s.sharers.Load(n.Id)
	return proved || n.Id == s.Member.Self.Id || n.Attachments.Problem == "down"
}

// mayHaveFiles is false for a node that does not answer. It is also false for a node that has found its store to lack the
// cluster's files, unless the node has written a proof to that store.
func mayHaveFiles(n *wirepb.NodeState) bool {
	store := n.Attachments
	if store == nil {
		return false
	}
	lacksFiles := store.Problem == "wrong_store" || store.Problem == "not_shared"
	return store.Proof != "" || !lacksFiles
}

// dropPresent deletes from needed the hashes that this node's store has, or that the cluster never stored. It only lists
// folders, because an operator's call leaves no time to open every file.
func (s *Service) dropPresent(ctx context.Context, view *state.View, needed map[string][]string) error {
	listed, present := map[string]bool{}, map[string]bool{}
	for sum := range needed {
		f := view.StoredFile(sum)
		if f == nil {
			delete(needed, sum)
			continue
		}
		files, parts := path.Join(f.Owner, "files"), path.Join(f.Owner, "parts")
		for _, dir := range []string{files, parts} {
			if listed[dir] {
				continue
			}
			objects, err := s.Store.List(ctx, dir)
			if err != nil {
				return err
			}
			listed[dir] = true
			for _, o := range objects {
				present[path.Join(dir, o.Name)] = true
			}
		}
		if present[path.Join(files, sum)] && (f.Size == 0 || present[path.Join(parts, f.Upload)]) {
			delete(needed, sum)
		}
	}
	return nil
}
