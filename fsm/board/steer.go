package board

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/budgettext"
)

// To steer is to change work that was posted: to cancel, retry or edit items, and to set the rules of queues. This file
// describes and checks those commands. Package steer applies them.

// constant: the operations of package steer. That package decides for each item whether the caller may change it.
var (
	cancelItemsOp = itemsOp(operation[*boardpb.CancelItems]{check: checkCancel, usesLevel7: (*boardpb.CancelItems).GetChildren})
	retryItemsOp  = itemsOp(operation[*boardpb.RetryItems]{check: checkRetry, usesLevel4: (*boardpb.RetryItems).GetDependents, usesLevel5: (*boardpb.RetryItems).GetForgetSteps,
		usesLevel7: func(o *boardpb.RetryItems) bool { return o.GetOutdated() || o.GetFromStep() != "" }})
	editItemsOp = itemsOp(operation[*boardpb.EditItems]{check: checkEdit, reach: func(o *boardpb.EditItems) Reach {
		return Reach{Keys: slices.Concat(selected(o.GetItems()), o.GetNeeds().GetKeys(), o.GetAfter().GetKeys())}
	}, usesLevel4: func(o *boardpb.EditItems) bool { return o.GetAttachments() != nil },
		usesLevel5: func(o *boardpb.EditItems) bool { return attachesProgram(o.GetAttachments()) }, usesLevel7: (*boardpb.EditItems).GetAccept})
	queueSetOp = newOp(operation[*boardpb.QueueSet]{level: state.Level3, role: queueAdmins, surface: leaseSurface, flags: says,
		usesLevel5: setsLevel5Rule, usesLevel6: setsEstimate, usesLevel7: setsLevel7Rule, check: checkQueueSet, recall: recallTally,
		reach: func(o *boardpb.QueueSet) Reach { return reachKeys(o.Pattern) }})
)

// itemsOp describes an operation on a selection of items.
func itemsOp[O interface {
	proto.Message
	GetItems() *boardpb.Selection
}](op operation[O]) *descriptor {
	op.level = state.Level3
	op.role = writers
	op.surface = leaseSurface
	op.flags = says
	op.recall = recallSteered
	// Overdue leases of the keys in op.keys expire before the operation runs. A pattern in this list does no harm, because no
	// lease has such a key.
	op.keys = func(o O) []string { return selected(o.GetItems()) }
	// The field next_key of a selection needs feature level 4, as may some fields of the operation itself.
	ownFieldsUseLevel4 := op.usesLevel4
	op.usesLevel4 = func(o O) bool {
		return o.GetItems().GetNextKey() != "" || ownFieldsUseLevel4 != nil && ownFieldsUseLevel4(o)
	}
	ownFieldsUseLevel7 := op.usesLevel7
	op.usesLevel7 = func(o O) bool {
		return o.GetItems().GetList() || len(o.GetItems().GetEtags()) > 0 || ownFieldsUseLevel7(o)
	}
	if op.reach == nil {
		op.reach = func(o O) Reach { return Reach{Keys: selected(o.GetItems())} }
	}
	return newOp(op)
}

func selected(s *boardpb.Selection) []string {
	if len(s.GetKeys()) > 0 {
		return s.Keys
	}
	return []string{s.GetPattern()}
}

// checkSelection refuses a selection that is malformed, or that names a status which allowed rejects. takes is the part of the
// refusal that says which statuses the operation accepts.
func checkSelection(s *boardpb.Selection, takes string, allowed func(boardpb.ItemStatus) bool) *boardpb.Result {
	switch {
	case len(s.GetKeys()) == 0:
		if _, r := parsePattern("pattern", s.GetPattern()); r != nil {
			return r
		}
	case s.Pattern != "":
		return bad("keys", "give either a pattern or keys")
	case len(s.Keys) > state.MaxSelectedKeys:
		return bad("keys", "%d keys; send at most %d at a time", len(s.Keys), state.MaxSelectedKeys)
	}
	for i, key := range s.Keys {
		if r := checkKey(key); r != nil {
			return r
		}
		if i > 0 && key <= s.Keys[i-1] {
			return bad("keys", "give them in ascending order, each once")
		}
	}
	for _, status := range s.Statuses {
		if status <= 0 || status > boardpb.ItemStatus_ITEM_STATUS_CANCELLED || !allowed(status) {
			return bad("status", "%s items are not taken here; %s", status.Word(), takes)
		}
	}
	if s.NextKey != "" && (len(s.Keys) == 0 || state.CheckKey(s.NextKey) != "") {
		return bad("next_key", "give it only with keys, and name the first key of the next command")
	}
	if s.From != "" && state.CheckKey(s.From) != "" {
		return bad("from", "give the key of the answer to the step before")
	}
	return checkShown(s)
}

// FieldEtag is the case of wrong_state in which an item has changed since a dry run listed it.
const FieldEtag = "etag"

// checkShown checks the fields with which a caller lists items, and then changes them as they were listed.
func checkShown(s *boardpb.Selection) *boardpb.Result {
	if s.List && !s.DryRun {
		return bad("list", "only a dry run lists its items")
	}
	isPattern := len(s.Keys) == 0 && state.CheckKey(s.Pattern) != ""
	if len(s.Etags) > 0 && (isPattern || len(s.Etags) != len(selected(s))) {
		return bad("etags", "give one for each key")
	}
	return nil
}

// maxPlaceInTree has room for four numbers.
const maxPlaceInTree = 96

func checkCancel(o *boardpb.CancelItems) *boardpb.Result {
	items := o.Items
	if len(items.GetEtags()) > 0 && (o.Dependents || o.Children) {
		return bad("etags", "a cancel with etags takes only the items that it names, so name the dependents and children too")
	}
	// A step that ends within a tree puts a space and its place in the tree behind the key.
	if key, place, found := strings.Cut(items.GetFrom(), " "); found && o.Children {
		if key == "" || len(place) > maxPlaceInTree {
			return bad("from", "give the key of the answer to the step before")
		}
		items = proto.CloneOf(items)
		items.From = key
	}
	return firstBad(checkSelection(items, "cancel takes the items that are not done", func(s boardpb.ItemStatus) bool {
		return s != boardpb.ItemStatus_ITEM_STATUS_DONE
	}), checkText("reason", o.Reason, state.MaxText))
}

func checkRetry(o *boardpb.RetryItems) *boardpb.Result {
	switch {
	case o.Outdated && len(o.Items.GetStatuses()) > 0:
		return bad("status", "outdated selects the items by itself, so give no status with it")
	case o.FromStep != "" && o.ForgetSteps:
		return bad("from_step", "forget_steps forgets all steps, so give only one of the two")
	case o.FromStep != "" && state.CheckKey(o.Items.GetPattern()) != "":
		return bad("from_step", "it names a step of one job, so give the key of that job's item")
	}
	return firstBad(checkOptionalName("from_step", o.FromStep), checkSelection(o.Items, "retry takes parked, cancelled, done and delayed ones", func(s boardpb.ItemStatus) bool {
		return s != boardpb.ItemStatus_ITEM_STATUS_READY && s != boardpb.ItemStatus_ITEM_STATUS_BLOCKED && s != boardpb.ItemStatus_ITEM_STATUS_HELD
	}), checkText("note", o.Note, state.MaxText))
}

func checkEdit(o *boardpb.EditItems) *boardpb.Result {
	changesInput := o.Value != nil || o.Attachments != nil
	changesLinks := o.Needs != nil || o.After != nil
	changesScheduling := o.Priority != nil || o.DelayMs != nil || o.Assignee != nil
	changes := changesInput || changesLinks || changesScheduling
	if o.Accept && (changes || len(o.Items.GetStatuses()) > 0) {
		return bad("accept", "it selects the items by itself and changes nothing else, so give no status and no other change with it")
	}
	if !changes && !o.Accept {
		return bad("edit", "name a change: priority, delay, needs, after, assignee or value")
	}
	if o.Value != nil {
		if r := checkValue("value", o.Value); r != nil {
			return r
		}
	}
	return firstBad(
		checkSelection(o.Items, "edit takes the items that nobody holds", func(s boardpb.ItemStatus) bool { return s != boardpb.ItemStatus_ITEM_STATUS_HELD }),
		checkText("reason", o.Reason, state.MaxText),
		checkAttachments(o.Attachments.GetAttachments()),
		checkOrder(&boardpb.Item{Key: "the item", Priority: o.Priority, DelayMs: o.GetDelayMs(), Needs: o.Needs.GetKeys(), After: o.After.GetKeys(),
			Assignee: o.GetAssignee()}))
}

func setsLevel5Rule(o *boardpb.QueueSet) bool {
	return o != nil && (o.Fair != nil || len(o.Budgets) > 0)
}

func setsEstimate(o *boardpb.QueueSet) bool { return len(o.GetPerJob()) > 0 }

func setsLevel7Rule(o *boardpb.QueueSet) bool {
	return o != nil && (len(o.ResetBudgets) > 0 || o.IfVersion != nil || setsGroups(o))
}

func checkResets(budgets []*boardpb.QueueBudget) *boardpb.Result {
	if len(budgets) > boardpb.MaxBudgets {
		return bad(budgettext.FieldReset, "%d budgets; a rule has at most %d", len(budgets), boardpb.MaxBudgets)
	}
	for _, b := range budgets {
		why := state.CheckCount(&boardpb.Count{Name: b.GetName()})
		if why == "" && b.Limit != nil {
			why = "a reset takes no amount"
		}
		if why != "" {
			return bad(budgettext.FieldReset, "%+q: %s; %s", clip(b.GetName()), why, budgettext.ResetExample)
		}
	}
	return nil
}

func checkEstimates(estimates []*boardpb.Count) *boardpb.Result {
	if len(estimates) > 2*boardpb.MaxBudgets { // twice the limit, so that one command can remove all and add as many
		return bad(budgettext.FieldPerJob, "%d estimates; a rule has at most %d", len(estimates), boardpb.MaxBudgets)
	}
	for _, e := range estimates {
		why := state.CheckCount(e)
		if e.GetValue() > 0 && e.Value < 1e-9 {
			why = "a budget counts only nine decimal places"
		}
		if why != "" {
			return bad(budgettext.FieldPerJob, "%+q: %s; %s", clip(e.GetName()), why, budgettext.PerJobExample)
		}
	}
	return nil
}

func checkQueueSet(o *boardpb.QueueSet) *boardpb.Result {
	setsState := o.Paused != nil || o.Open != nil
	setsLimit := o.MaxRunning != nil || o.Rate != nil || setsLevel5Rule(o)
	changesBudget := setsEstimate(o) || len(o.ResetBudgets) > 0
	p, r := parsePattern("pattern", o.Pattern)
	switch {
	case r != nil:
		return r
	case !setsState && !setsLimit && !changesBudget && !o.Inherit:
		return bad("rule", "name a change: paused, max_running, rate, open, budget or fair")
	case o.Rate.GetCount() > state.MaxRate:
		return bad("rate", "%d grants; give at most %d, or 0 for no limit", o.Rate.Count, state.MaxRate)
	case o.Rate.GetCount() > 0 && (o.Rate.PerMs < 1 || o.Rate.PerMs > state.MaxDelayMs):
		return bad("rate", "per_ms is %d; give a window of 1 to %d (366 days)", o.Rate.PerMs, int64(state.MaxDelayMs))
	case len(o.Budgets) > 2*boardpb.MaxBudgets: // twice the limit, so that one command can remove all and add as many
		return bad("budget", "%d budgets; a rule has at most %d", len(o.Budgets), boardpb.MaxBudgets)
	}
	for _, b := range o.Budgets {
		why := state.CheckCount(&boardpb.Count{Name: b.GetName(), Value: b.GetLimit()})
		if b.GetPerMs() < 0 || b.GetPerMs() > state.MaxDelayMs {
			why = "a window is from 1 ms to 366 days long"
		}
		if why != "" {
			return bad("budget", "%+q: %s; %s", clip(b.GetName()), why, budgettext.Example)
		}
	}
	return firstBad(checkEach(o, p), checkEstimates(o.PerJob), checkResets(o.ResetBudgets), checkText("reason", o.Reason, state.MaxText))
}

func checkTimeLimit(ms int64) *boardpb.Result {
	if ms < 0 || ms > state.MaxDelayMs {
		return bad("time_limit_ms", "%d ms; give 0 for no limit, or at most %d (366 days)", ms, int64(state.MaxDelayMs))
	}
	return nil
}

// recallSteered rebuilds the tally for a command that was sent again, from the stored answer k. Most counts are in the list k.Numbers.
// Those of done, outdated and withdrawn items are in k.Number and k.Got instead, because a node of feature level 3 could not
// read a longer list when it restores a backup. The general code has copied those two fields to r.Limit and r.Got, so this
// function clears them there.
func recallSteered(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	recallTally(x, k, r)
	if r.Tally == nil {
		return
	}
	if x.Command().GetRetryItems() != nil {
		r.Tally.Outdated = k.Number
		r.Tally.OutdatedKeys = strings.Fields(k.Who)
		r.Tally.Withdrawn = k.Got
	} else {
		r.Tally.Done = k.Number
		r.Tally.Children = k.Got
	}
	r.Got, r.Limit = 0, 0
}
