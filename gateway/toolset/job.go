package toolset

import (
	"bytes"
	"strings"

	"raftboard/client/tooldef"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

// An agent may have the credential of a job, which reaches only some keys and one lease. The board enforces that. This file only
// keeps the tools from offering or trying what would be refused.

// Confine makes the agent work on the item of a job's credential, in the loop that holds it. job may be nil.
func (a *Agent) Confine(job *boardpb.JobRights) {
	if job == nil {
		return
	}
	a.Job, a.Item = job, &lease.Handle{Incarnation: job.Incarnation, Loop: job.Loop, Key: job.Key, Generation: job.Generation}
	a.Loop, a.Agent, a.Renew = job.Loop, "", false // the worker renews its loop
}

// ForJob returns the set as it is offered to a caller with the credential of a job, which may be nil. endsItem says that the
// model ends the job's item. Otherwise the job's own code does.
func (s Set) ForJob(job *boardpb.JobRights, endsItem bool) Set {
	s.inJob, s.endsItem = job != nil, job != nil && endsItem
	return s
}

// toolsOfJob keeps the tools that work with a job's credential, without their other uses. A new tool is not offered until it is listed.
func (s Set) toolsOfJob(all []Tool) (kept []Tool) {
	for _, t := range all {
		switch t.Name {
		case "bb_list", "bb_read", "bb_write", "bb_append", "bb_search":
			t.Description, t.InputSchema = tooldef.ForJob(t.Name, t.Description, t.InputSchema)
		case "bb_view", "bb_post":
		case "bb_claims":
			t.Description = "Count the work items, by default those of your group, and list those of one status (default: held and ready). " + aboutWaiting
		case "bb_steer":
			t.Description = strings.Replace(t.Description, aboutQueues, "", 1)
			t.InputSchema = bytes.Replace(t.InputSchema, []byte(`"open","finish","pause","resume",`), nil, 1)
		case "bb_claim":
			t.Description, t.InputSchema = "Show your item: its input, and its lease for bb_finish.", []byte(`{"type":"object","properties":{},"additionalProperties":false}`)
			fallthrough
		case "bb_finish":
			if !s.endsItem {
				continue
			}
		default:
			continue
		}
		kept = append(kept, t)
	}
	return kept
}
