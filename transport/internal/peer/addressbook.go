package peer

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
)

// maxBookNodes bounds the book; a cluster has a handful of nodes.
const maxBookNodes = 256

// AddressBook knows the host and port of each node id (RAFT P27). It is only a cache. It is refreshed from the cluster's record
// of its nodes, from every handshake, and from every Hello call. A file in the data directory carries it over a restart, when
// nothing else can say where the other nodes are.
type AddressBook struct {
	path   string
	logger hclog.Logger

	mu    sync.Mutex
	nodes map[string]*boardpb.Node
}

// bookFile is the shape of the file.
type bookFile struct {
	Nodes []bookNode `json:"nodes"`
}

type bookNode struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	RaftAddr string `json:"raft_addr"`
	GRPCAddr string `json:"grpc_addr"`
}

// OpenAddressBook reads the book at path. A missing or damaged file is an empty book:
// everything in it can be heard again.
func OpenAddressBook(path string, logger hclog.Logger) *AddressBook {
	b := &AddressBook{path: path, logger: logger, nodes: map[string]*boardpb.Node{}}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return b
	}
	var file bookFile
	if err == nil {
		err = json.Unmarshal(data, &file)
	}
	if err != nil {
		logger.Warn("the address book cannot be read; starting with an empty one", "path", path, "error", err)
		return b
	}
	for _, n := range file.Nodes {
		if len(b.nodes) < maxBookNodes {
			b.nodes[n.ID] = &boardpb.Node{Id: n.ID, Name: n.Name, RaftAddr: n.RaftAddr, GrpcAddr: n.GRPCAddr}
		}
	}
	return b
}

// learn stores what a node says of itself, or what the cluster's record says of it.
func (b *AddressBook) learn(n *boardpb.Node) { b.put(n, true) }

// learnSecondHand stores what a third node says, unless the book knows the node already.
func (b *AddressBook) learnSecondHand(n *boardpb.Node) { b.put(n, false) }

func (b *AddressBook) put(n *boardpb.Node, firsthand bool) {
	if n.GetId() == "" || n.GetRaftAddr() == "" || n.Removed {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	old := b.nodes[n.Id]
	if old != nil && (!firsthand || proto.Equal(old, n)) {
		return
	}
	if old == nil && len(b.nodes) >= maxBookNodes {
		return
	}
	b.nodes[n.Id] = proto.Clone(n).(*boardpb.Node)
	if old == nil || !sameNode(old, n) {
		b.save()
	}
}

// forget drops a node that was removed from the cluster.
func (b *AddressBook) forget(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.nodes[id]; known {
		delete(b.nodes, id)
		b.save()
	}
}

func (b *AddressBook) raftAddr(id string) (string, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := b.nodes[id]
	return n.GetRaftAddr(), n != nil
}

// Node returns what is known of a node, or nil.
func (b *AddressBook) Node(id string) *boardpb.Node {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.nodes[id]
}

// IDs lists the nodes of the book.
func (b *AddressBook) IDs() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.nodes))
}

// all lists the book in the order of ids. The nodes are shared: nobody may change them.
func (b *AddressBook) all() []*boardpb.Node {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.sorted()
}

func (b *AddressBook) sorted() []*boardpb.Node {
	return slices.SortedFunc(maps.Values(b.nodes), func(x, y *boardpb.Node) int { return strings.Compare(x.Id, y.Id) })
}

// save writes the file. A failure costs only a slower next start, so it is logged.
func (b *AddressBook) save() {
	var file bookFile
	for _, n := range b.sorted() {
		file.Nodes = append(file.Nodes, bookNode{ID: n.Id, Name: n.Name, RaftAddr: n.RaftAddr, GRPCAddr: n.GrpcAddr})
	}
	data, err := json.MarshalIndent(file, "", "  ")
	if err == nil {
		err = node.ReplaceFile(b.path, append(data, '\n'))
	}
	if err != nil {
		b.logger.Warn("the address book cannot be written", "path", b.path, "error", err)
	}
}
