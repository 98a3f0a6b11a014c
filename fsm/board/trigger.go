package board

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/triggerinfo"
)

// A trigger posts an item whenever something happens to the keys of a pattern. This file describes and checks the
// commands that add and remove triggers, and words their refusals.

// constant: the operations on triggers, whose functions are in fsm/trigger.
var (
	triggerAddOp = newOp(operation[*boardpb.TriggerAdd]{level: state.Level4, role: queueAdmins, surface: leaseSurface, flags: alsoKV | says,
		check: checkTriggerAdd, recall: recallTally,
		usesLevel5: func(o *boardpb.TriggerAdd) bool { return o.GetEvent() == stalledEvent || o.GetStalledForMs() != 0 },
		usesLevel6: isSchedule,
		usesLevel7: func(o *boardpb.TriggerAdd) bool { return o != nil && o.IfVersion != nil },
		reach: func(o *boardpb.TriggerAdd) Reach {
			switch {
			case o.SwitchesSchedule():
				return noKeys(o) // the command pauses or resumes a schedule, so the keys to cover are in the stored trigger
			case isSchedule(o):
				return triggerReach(scheduleEvent, "", ItemPrefix(o.GetPost()))
			}
			return triggerReach(o.GetEvent(), o.GetOn(), ItemPrefix(o.GetPost()))
		}})
	triggerRemoveOp = newOp(operation[*boardpb.TriggerRemove]{level: state.Level4, role: queueAdmins, flags: says,
		check: func(o *boardpb.TriggerRemove) *boardpb.Result { return checkTriggerName(o.Name) },
		reach: noKeys[*boardpb.TriggerRemove]}) // the keys that the credential must cover are in the stored trigger
)

// The cases of refusals about triggers, in Result.Field.
const (
	FieldTrigger      = "trigger" // exists, not_found, too_large, forbidden, wrong_state, wrong_mode: Result.Key is the trigger's name
	fieldTriggerPost  = "post"    // wrong_mode: no leased namespace has all the keys that the trigger would post
	fieldTriggerAsker = "asker"   // bad_request: a trigger on questions has a pattern of keys, not of agents' names

	FieldScheduleVersion = "schedule_version" // wrong_state: the schedule is not at the version that the caller named
	fieldOwed            = "owed"             // timeout: triggers have yet to post items of the pattern
)

const (
	questionEvent = boardpb.TriggerEvent_TRIGGER_EVENT_QUESTION
	stalledEvent  = boardpb.TriggerEvent_TRIGGER_EVENT_STALLED
)

// ItemPrefix returns the prefix of the keys of a trigger's items. People give it as a folder (claims/verify), as the start of a
// key (claims/verify-) or as a pattern (claims/verify/*). Trailing stars are cut off. A text that ends in neither a star nor a
// separator is a folder, and gets a slash.
func ItemPrefix(post string) string {
	stem := strings.TrimRight(post, "*")
	endsInStar := stem != post
	endsInSeparator := strings.TrimRight(post, "/-_.") != post
	if endsInStar || endsInSeparator {
		return stem
	}
	return post + "/"
}

func triggerReach(event boardpb.TriggerEvent, on, prefix string) Reach {
	if event == scheduleEvent {
		return Reach{Keys: []string{prefix + "*"}}
	}
	return Reach{Keys: []string{on, prefix + "*"}, Whole: event == questionEvent}
}

// ReachesTrigger tells whether the caller's credential covers what a trigger reads and writes.
func ReachesTrigger(x *state.Txn, t *boardpb.Trigger) bool {
	want := triggerReach(t.Event, t.On, t.Post)
	want.Board = x.BoardName()
	return Admit(x.Cluster(), x.Command().Actor, want) == nil
}

func checkTriggerName(name string) *boardpb.Result {
	if why := state.CheckName(name); why != "" {
		return bad("name", "%+q: %s", clip(name), why)
	}
	return nil
}

func checkTriggerAdd(o *boardpb.TriggerAdd) *boardpb.Result {
	switch why := state.CheckItemPrefix(ItemPrefix(o.Post)); {
	case o.SwitchesSchedule():
		return checkTriggerName(o.Name)
	case o.IfVersion != nil:
		return bad("if_version", "give it only to pause or resume a schedule")
	case why != "":
		r := bad("post", "%+q cannot begin a key, as claims/verify/ does: %s", clip(o.Post), why)
		if strings.Contains(o.Post, boardpb.GroupWord) || strings.Contains(o.Post, "*/") {
			r.Hint = "a trigger posts to one fixed queue; let that queue's job post each input on to the group in its key"
		}
		return r
	case o.Event < 0 || o.Event > scheduleEvent:
		return bad("event", "%d is none of write, done, parked, invalidated, question, stalled and schedule", o.Event)
	case o.StalledForMs != 0 && (o.Event != stalledEvent || !isStallTime(o.StalledForMs)):
		return bad("stalled_for_ms", "give 1 second to 366 days, and only with the event stalled")
	case o.Existing && o.Event == stalledEvent:
		return bad("existing", "leave it out, because a trigger on stalls always covers the items that are there")
	case o.MaxDepth > boardpb.MaxTriggerDepth:
		return bad("max_depth", "%d; give at most %d", o.MaxDepth, boardpb.MaxTriggerDepth)
	case isSchedule(o):
		return firstBad(checkTriggerName(o.Name), checkSchedule(o))
	}
	on, r := parsePattern("on", o.On)
	if r == nil && o.Event == stalledEvent && on.HasItemsOf(ItemPrefix(o.Post)) {
		r = bad("post", "the notices would be items of %s, and stall with it; keep the two apart, as claims/jobs/** and claims/notify/ are", o.On)
	}
	return firstBad(checkTriggerName(o.Name), r)
}

func isStallTime(ms int64) bool { return triggerinfo.StallGrainMs <= ms && ms <= state.MaxDelayMs }

// CheckTrigger refuses a trigger that could never fire, or whose items the caller may not post.
func CheckTrigger(x *state.Txn, t *boardpb.Trigger) (r *boardpb.Result) {
	switch on, _ := state.ParsePattern(t.On); t.Event {
	// A schedule watches no keys, so it has no pattern to check.
	case scheduleEvent:
	case questionEvent:
		// Questions are messages, so the board needs a transcript. The pattern must match the names of agents, and not look
		// like a key.
		r = Has(x.Settings(), transcriptSurface)
		looksLikeKey := strings.Contains(t.On, "/") || on.Literal() && x.Space(t.On) != nil
		if looksLikeKey {
			r = &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: fieldTriggerAsker, Key: t.On}
		}
	case boardpb.TriggerEvent_TRIGGER_EVENT_DONE, boardpb.TriggerEvent_TRIGGER_EVENT_PARKED, stalledEvent:
		_, r = leasedSpaces(x.Schema(), on)
	default:
		if len(x.Schema().Meets(on)) == 0 {
			r = &boardpb.Result{Code: boardpb.Code_CODE_UNDECLARED_NAMESPACE, Key: t.On, Field: "pattern"}
		}
	}
	switch space := SpaceOfItems(x.Schema(), t); {
	case r != nil: // the refusal of the pattern comes first
	case space == nil:
		r = &boardpb.Result{Code: boardpb.Code_CODE_WRONG_MODE, Field: fieldTriggerPost, Key: t.Post + "*"}
	case space.Writer != "":
		r = writerOnly(space, t.Post+"*", x.Command().Actor)
	}
	return r
}

// SpaceOfItems is the leased namespace that has all items of a trigger, or nil.
func SpaceOfItems(schema *state.Schema, t *boardpb.Trigger) *state.Space {
	items, _ := state.ParsePattern(t.Post + "*")
	// Find the namespace of a sample key, and check that it covers all other keys with the prefix too.
	if space := schema.Find(t.Post + "1"); space != nil && space.Mode == boardpb.Mode_MODE_LEASED && space.Pattern.Covers(items) {
		return space
	}
	return nil
}

// refuseStrandedTrigger refuses new settings under which an existing trigger could no longer post its items.
func refuseStrandedTrigger(x *state.Txn, settings *boardpb.BoardSettings, schema *state.Schema) *boardpb.Result {
	noItems := slices.Contains(settings.Without, leaseSurface) || slices.Contains(settings.Without, kvSurface)
	if t := x.FindTrigger(func(t *boardpb.Trigger) bool { return noItems || SpaceOfItems(schema, t) == nil }); t != nil {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Field: FieldTrigger, Key: t.Name}
	}
	return nil
}

// explainTrigger words the refusals about triggers. The message is empty for any other answer.
func explainTrigger(r *boardpb.Result) (message, hint string) {
	switch {
	case r.Field == fieldTriggerPost && r.Code == boardpb.Code_CODE_WRONG_MODE:
		return "the trigger cannot post " + r.Key + ", because no leased namespace has those keys",
			"give a prefix such as claims/verify-; {schema} shows the namespaces"
	case r.Field == fieldTriggerAsker:
		return "the pattern of a trigger on questions matches the name of the agent that asks, and " + r.Key + " names keys",
			"give * for every question to a person, or the event write for what is written to those keys"
	case r.Field == FieldScheduleVersion:
		return fmt.Sprintf("the schedule %s was changed after you read it, and is at version %d", r.Key, r.Version), "look at it again: {trigger-list}"
	case r.Field != FieldTrigger:
		return "", ""
	}
	switch r.Code {
	case boardpb.Code_CODE_EXISTS:
		return "a different trigger is already named " + r.Key, "choose another name, or remove that one first: {trigger-remove $key}"
	case boardpb.Code_CODE_NOT_FOUND:
		return "the board has no trigger named " + r.Key, "{trigger-list} shows those that it has"
	case boardpb.Code_CODE_TOO_LARGE:
		return fmt.Sprintf("the board has %d triggers, which is the limit", r.Limit), "remove one that is no longer needed; {trigger-list} shows them"
	case boardpb.Code_CODE_WRONG_MODE:
		return "the trigger " + r.Key + " is no schedule, so it cannot be paused or resumed", "pause the queue of its items, or remove it: {trigger-remove $key}"
	case boardpb.Code_CODE_FORBIDDEN:
		return "the trigger " + r.Key + " reads or posts keys that your credential does not reach", "ask an operator to remove it"
	}
	return "with these settings, the trigger " + r.Key + " could not post its items",
		"keep their namespace, or remove the trigger and wait until {trigger-list} no longer shows it: {trigger-remove $key}"
}
