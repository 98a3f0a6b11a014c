package history

import "strings"

// HTTPSuffix ends the name of a workload that runs over HTTP.
const HTTPSuffix = "-http"

// SyncWorkload names the workload of the HTTP route sync.
const SyncWorkload = "work-sync"

// OverHTTP reports whether the workload used the HTTP routes.
func (r Run) OverHTTP() bool {
	return strings.HasSuffix(r.Workload, HTTPSuffix) || r.Workload == SyncWorkload
}

// Load is the workload's name without HTTPSuffix. It decides which checkers judge the run.
func (r Run) Load() string { return strings.TrimSuffix(r.Workload, HTTPSuffix) }
