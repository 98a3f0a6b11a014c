package jsonform

import (
	"strings"

	wirepb "raftboard/transport/pb"
)

// Tree is some items of a run, each with the totals of its descendants.
func Tree(rev uint64, a *wirepb.TreeAnswer) Object {
	o := Obj("rev", rev, "items", Each(a.GetRows(), treeItem))
	o.AddSet("next", a.GetNext())
	o.AddSet("top", a.GetTop())
	o.AddSet("top_removed", a.GetTopRemoved())
	o.AddSet("limited", a.GetLimited())
	return o
}

func treeItem(row *wirepb.TreeRow) Object {
	o := Obj("key", row.Key, "depth", row.Depth, "status", row.Status.Word(), "own", Sums(row.Own),
		"counts", Counts(row.Counts), "sums", Sums(row.Sums), "children", row.Children)
	o.AddSet("standing", row.Standing)
	o.AddSet("incomplete", row.Incomplete)
	o.AddSet("wait", row.Wait)
	o.AddSet("sleeping", row.Sleeping)
	o.AddSet("forgotten", row.Forgotten)
	o.AddSet("shared", row.Shared)
	o.AddSet("partial", row.Partial)
	o.AddSet("next", row.Next)
	if row.Removed != wirepb.TreeRow_REMOVED_UNSPECIFIED {
		o.Add("removed", strings.ToLower(strings.TrimPrefix(row.Removed.String(), "REMOVED_")))
	}
	return o
}
