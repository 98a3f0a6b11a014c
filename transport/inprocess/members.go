package inprocess

// An HTTP request states the version of its list of members in KnownMembersHeader. If the node has another list, the answer
// has that in MembersHeader.
const (
	KnownMembersHeader = "Raftboard-Known-Members"
	MembersHeader      = "Raftboard-Members"
)

// Members says where the cluster serves HTTP, as far as one node knows. It is shared, so nobody may change it.
type Members struct {
	ClusterID string   `json:"cluster_id"`
	Version   string   `json:"version"` // the same on all nodes that know the same URLs
	Applied   uint64   `json:"applied"` // of two different lists, the one with the higher number is newer
	URL       string   `json:"url"`     // of this node
	URLs      []string `json:"urls"`

	Removed  bool            `json:"-"` // this node was removed from the cluster
	Outdated <-chan struct{} `json:"-"` // closed when there may be a newer list
}
