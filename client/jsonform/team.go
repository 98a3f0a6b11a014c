package jsonform

import (
	"slices"

	"raftboard/client/keynames"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Sent is the answer to sending a message.
func Sent(res *boardpb.Result) Object {
	o := Obj("outcome", Word(res), "message", res.GetVersion(), "rev", res.GetRev())
	o.AddSet("replayed", res.GetReplayed())
	o.AddSet("warning", marktext.CitationWarning(res))
	return o
}

// Letter is one message of an inbox. Its text is the stored one, with its mentions.
func Letter(row *wirepb.ProjectRow) Object {
	m, to := row.GetMessage(), []string{}
	for _, mention := range row.GetSidecar().GetMentions() {
		if mention.Name != "" && !slices.Contains(to, mention.Name) {
			to = append(to, mention.Name)
		}
	}
	if m.GetToAll() {
		to = append(to, keynames.AllRecipients)
	}
	for _, item := range m.GetToItems() {
		if !slices.Contains(to, item.Key) {
			to = append(to, item.Key)
		}
	}
	o := Obj("message", m.GetSequence(), "from", m.GetAuthor().GetId(), "to", to, "text", m.GetContent())
	o.AddSet("from_item", m.GetFromItem().GetKey())
	o.AddSet("reply_to", m.GetParent())
	o.AddSet("person", m.GetAuthor().GetKind() == boardpb.AuthorKind_AUTHOR_KIND_PERSON)
	o.AddSet("superseded_by", row.GetSupersededBy())
	o.AddSet("archived_by", row.GetArchivedBy())
	AddMark(&o, row.GetMark())
	return append(o, Obj("desk", m.GetDesk(), "at", Time(m.GetWallMs()))...)
}

// Inbox is a page of an inbox, of the answers to a message, or of the open questions.
func Inbox(rev uint64, got *wirepb.InboxAnswer) Object {
	return Obj("rev", rev, "messages", Each(got.GetRows(), Letter), "more", got.GetMore(), "read_through", got.GetReadThrough())
}

// News is what the caller should hear of.
func News(rev uint64, got *wirepb.NewsAnswer) Object {
	o := Obj("rev", rev, "fresh", got.GetFresh(), "unread", got.GetUnread(), "senders", append([]string{}, got.GetSenders()...),
		"lost", append([]Object{}, Ended(got.GetLost())...),
		"sent_back", Each(got.GetSentBack(), func(s *wirepb.SentBack) Object { return Obj("key", s.Key, "by", s.By) }),
		"plan", Each(got.GetPlan(), planChange))
	o.AddSet("more_sent_back", got.GetMoreSentBack())
	o.AddSet("more_plan", got.GetMorePlan())
	o.AddSet("invalidated", Each(got.GetInvalidated(), func(s *wirepb.InvalidatedSource) Object {
		return Obj("ref", s.Ref, "by", s.By, "used_in", s.UsedIn)
	}))
	o.AddSet("more_invalidated", got.GetMoreInvalidated())
	return append(o, Obj("after_rev", got.GetAfterRev(), "after_message", got.GetAfterMessage())...)
}

func planChange(change *wirepb.PlanChange) Object {
	o := Obj("key", change.Key, "version", change.Version, "author", change.Author)
	o.AddSet("deleted", change.Deleted)
	return o
}

// PathLock is a lock on a path, or a path that somebody waits for.
func PathLock(l *boardpb.PathLock) Object {
	o := Obj("path", l.GetPath(), "holder", l.GetHolder(), "loop", l.GetLoop())
	o.AddSet("generation", l.GetGeneration())
	o.AddSet("item", l.GetItem())
	o.AddSet("since", Time(l.GetSinceWallMs()))
	if !l.GetWaiting() {
		o.Add("expires_in_ms", l.GetExpiresInMs())
	}
	o.AddSet("ttl_ms", l.GetDurationMs())
	o.AddSet("waiting", l.GetWaiting())
	o.AddSet("renewed", l.GetRenewed())
	o.AddSet("ended", l.GetEnded())
	return o
}

// Locks is a page of the locks on paths. The answer to a request for locks is made by the function Result.
func Locks(rev uint64, page *wirepb.LocksAnswer) Object {
	o := Obj("rev", rev, "locks", Each(page.GetLocks(), PathLock), "waiting", Each(page.GetWaiting(), PathLock))
	o.AddSet("has_more", page.GetNext() != "")
	o.AddSet("next", page.GetNext())
	return o
}

// Unlocked is the answer to an unlock. It counts the locks that have ended, and the locks of others that stay. It lists the first few
// that stay.
func Unlocked(res *boardpb.Result) Object {
	o := Obj("outcome", Word(res), "unlocked", res.GetTally().GetChanged(), "rev", res.GetRev())
	o.AddSet("held_by_others", res.GetTally().GetForbidden())
	o.AddSet("locks", Each(res.GetLocks(), PathLock))
	o.AddSet("has_more", res.GetNext() != 0)
	o.AddSet("replayed", res.GetReplayed())
	o.AddSet("ended", Ended(res.GetEnded()))
	return o
}

// addLockPath adds the path that a key locks, if it is the key of a lock.
func addLockPath(o *Object, key string) {
	if path, is := boardpb.LockPath(key); is {
		o.Add("path", path)
	}
}

// Who lists who is on a board.
func Who(rev uint64, got *wirepb.WhoAnswer) Object {
	return Obj("rev", rev, "agents", Each(got.GetRows(), agentObject), "total", got.GetTotal())
}

func agentObject(row *wirepb.WhoRow) Object {
	o := Obj("name", row.Name, "status", row.Status, "items", append([]string{}, row.Items...), "held", row.Held,
		"paths", append([]string{}, row.Paths...), "locks", row.Locks, "waits_for", append([]string{}, row.WaitsFor...),
		"waits_for_paths", append([]string{}, row.WaitsForPaths...), "unread", row.Unread, "sessions", row.Sessions)
	o.AddSet("question", row.Question)
	o.AddSet("last_seen", Time(row.LastSeenWallMs))
	o.AddSet("processes", Each(row.Processes, processRow))
	o.AddSet("running", Each(row.Running, attempt))
	return o
}
