package jsonform

import (
	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// View is what others wrote, as text within a limit of tokens.
func View(rev uint64, answer *wirepb.ViewAnswer) Object {
	o := Obj("rev", rev, "text", answer.GetText(), "tokens", uint64(answer.GetTokens()),
		"shown", append([]string{}, answer.GetShown()...), "not_shown", answer.GetNotShown(), "missing_pins", answer.GetMissingPins())
	o.AddSet("unmatched", answer.GetUnmatched())
	return o
}

// Prompt is the instructions for an agent.
func Prompt(board, text string) Object {
	return Obj("board", board, "text", text)
}

// Observation is the answer to a model's call of a tool.
func Observation(seen *client.Observation) Object {
	o := Obj("outcome", seen.Outcome, "text", seen.Text)
	o.AddSet("ref", seen.Ref)
	o.AddSet("version", seen.Version)
	return o
}

// MemberState is the state of a member, followed by its status if it has one.
func MemberState(m *boardpb.Member) string {
	if m.GetState() == boardpb.MemberState_MEMBER_STATE_UNSPECIFIED {
		return "guest"
	}
	if m.GetGone() {
		return "gone"
	}
	state := EnumWord(m.GetState().String(), "MEMBER_STATE_")
	if m.GetStatus() != "" {
		state += ": " + m.GetStatus()
	}
	return state
}

func memberObject(row *wirepb.MemberRow) Object {
	m := row.GetMember()
	delivery := "notify"
	if m.GetPolls() {
		delivery = "poll"
	}
	refusals := []Object{}
	for _, r := range m.GetRefusals() {
		refusals = append(refusals, Obj("reason", r.GetReason(), "count", r.GetCount()))
	}
	// MemberState gets only the state, because the status and "gone" have fields of their own here.
	state := MemberState(&boardpb.Member{State: m.GetState()})
	o := Obj("member", m.GetName(), "state", state, "delivery", delivery,
		"sent", m.GetSent(), "delivered", m.GetDelivered(), "read", m.GetRead(), "notified", m.GetNotices(), "waits", m.GetWaits(), "wait_ms", m.GetWaitMs(), "idle_ms", m.GetIdleMs(), "refusals", refusals,
		"notify_unwired", row.GetNotifyUnwired(), "tools_unwired", row.GetToolsUnwired())
	o.AddSet("status", m.GetStatus())
	o.AddSet("started_at", Time(m.GetStartedWallMs()))
	o.AddSet("ended_at", Time(m.GetEndedWallMs()))
	o.AddSet("gone", m.GetGone())
	o.AddSet("last_seen_at", Time(row.GetLastSeenWallMs()))
	o.AddSet("open_loops", uint64(row.GetOpenLoops()))
	o.AddSet("last_action", row.GetLastAction())
	o.AddSet("last_key", row.GetLastKey())
	return o
}

// Members lists who works on a board.
func Members(rev uint64, rows []*wirepb.MemberRow) Object {
	return Obj("rev", rev, "members", Each(rows, memberObject))
}
