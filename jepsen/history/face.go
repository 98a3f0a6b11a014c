package history

import "strings"

// HTTPSuffix ends the name of a workload that runs over HTTP.
const HTTPSuffix = "-http"

// OverHTTP reports whether the workload used the HTTP routes.
func (r Run) OverHTTP() bool { return strings.HasSuffix(r.Workload, HTTPSuffix) }

// Load is the workload's name without HTTPSuffix. It decides which checkers judge the run.
func (r Run) Load() string { return strings.TrimSuffix(r.Workload, HTTPSuffix) }
