package nodesfile

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/internal/platform"
)

// Variable names the file.
const Variable = "RAFTBOARD_NODES_FILE"

// Nodes is the content of the file.
type Nodes struct {
	ClusterID string   `json:"cluster_id"`
	Endpoints []string `json:"endpoints"` // in the order in which to try them
	URLs      []string `json:"urls"`
	// Configured are the endpoints that the worker was given. It has learned the other endpoints from the cluster, so a client
	// must check that the nodes there belong to ClusterID.
	Configured []string `json:"configured_endpoints"`

	// These are all values of RAFTBOARD_ENDPOINTS and RAFTBOARD_URL that the worker has given to its jobs. A job that sets another
	// value may mean another cluster, so the file does not apply to it.
	InheritedEndpoints []string `json:"inherited_endpoints"`
	InheritedURLs      []string `json:"inherited_urls"`
}

// Write replaces the file in one step. It does not wait for the disk, because no job outlives the machine.
func (n Nodes) Write(path string) error {
	for _, list := range []*[]string{&n.Endpoints, &n.URLs, &n.InheritedEndpoints, &n.InheritedURLs} {
		*list = append([]string{}, *list...) // a list even if it is empty
	}
	text, err := json.Marshal(n)
	if err != nil {
		return err
	}
	draft := platform.TempBeside(path)
	if err = os.WriteFile(draft, text, 0o600); err == nil {
		err = platform.Rename(draft, path)
	}
	if err != nil {
		_ = os.Remove(draft) // it may not exist
	}
	return err
}

// Inherited reads the file if the endpoints are those that this process has from its worker. A job that cannot read the
// file, as in a container, still has the endpoints of its start.
func Inherited(endpoints []string) (nodes Nodes, found bool) {
	list := strings.Join(endpoints, ",")
	if list != os.Getenv("RAFTBOARD_ENDPOINTS") {
		return Nodes{}, false
	}
	text, err := platform.ReadFile(os.Getenv(Variable))
	if errors.Join(err, json.Unmarshal(text, &nodes)) != nil || !slices.Contains(nodes.InheritedEndpoints, list) {
		return Nodes{}, false
	}
	nodes.Configured = slices.DeleteFunc(nodes.Configured, func(addr string) bool { return !slices.Contains(endpoints, addr) })
	return nodes, len(nodes.Configured) > 0
}

// Follow makes a job's client find the nodes that its worker knows. It leaves any other client as it is.
func Follow(cfg *client.Config) {
	endpoints := cfg.Endpoints
	nodes, found := Inherited(endpoints)
	if !found {
		return
	}
	cfg.Endpoints = nodes.Configured
	cfg.FindNodes = func() client.Membership {
		now, found := Inherited(endpoints)
		if !found { // the worker has ended
			now = nodes
		}
		return client.Membership{ClusterID: now.ClusterID, Endpoints: now.Endpoints}
	}
}
