package faces

import "raftboard/tools/peerbench/features/input"

// Order describes a task. The key of a record is Prefix and its ID.
//
//	set       stores each of Records under its key
//	get       reads the record of each of Keys
//	list      reads the keys below Prefix
//	dump      reads the records below Prefix
//	search    reads the key of the best of ten hits for each of Texts
//	post      posts Records as items
//	results   reads the results below Prefix
//	wait      runs the item Key, whose job posts Records as its children, waits for them, and reads their results
//	upload    posts the item Key with the files below Path
//	download  saves the files of Key below Path
//	trigger   adds the trigger Key, which posts below Prefix for what On matches already, and waits for the results to read them
//	send      sends each of Texts to Key
//	inbox     reads the texts of the unread messages, and marks them as read
//	tools     reads the text with which each of Calls is answered
type Order struct {
	Task    string         `json:"task"`
	Board   string         `json:"board"`
	Prefix  string         `json:"prefix"`
	Key     string         `json:"key"`
	On      string         `json:"on"`
	Path    string         `json:"path"`
	Keys    []string       `json:"keys"`
	Texts   []string       `json:"texts"`
	Records []input.Record `json:"records"`
	Calls   []Call         `json:"calls"`
}

// Call is a model's call of a tool.
type Call struct {
	Name      string         `json:"name"`
	Arguments map[string]any `json:"arguments"`
}

// Children is what the processes that a client has started have taken during a task.
type Children struct {
	CPUMillis float64 `json:"cpu_ms"`
	// StartMillis is the wall time that as many commands take if they have nothing to do.
	StartMillis float64 `json:"start_ms"`
}

func (o Order) pattern() string { return o.Prefix + "*" }
