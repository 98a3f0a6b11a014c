package httpapi

import (
	"cmp"
	"fmt"
	"slices"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	"raftboard/client/readmarks"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

func inboxRoutes() group {
	return group{name: "team", about: "Messages by name, questions to a person, news, and who is there.", routes: []route{
		{method: "POST", path: onBoard + "/inbox", id: "sendMessage", summary: "Send a message to names, items or all, or reply to one",
			handler: handle(sendMessage), answer: "outcome message:int rev:int replayed?:bool warning? absent?:[string] header_note?"},
		{method: "GET", path: onBoard + "/inbox", id: "readInbox", summary: "Read or wait for your unread messages; this marks none as read",
			handler: handle(readInbox), answer: "Inbox"},
		{method: "POST", path: onBoard + "/inbox/read", id: "markRead", summary: "Mark your messages or your news as read",
			handler: handle(markRead), answer: "Result"},
		{method: "GET", path: onBoard + "/questions", id: "listQuestions", summary: "Read or wait for the messages to human that no person has answered",
			handler: handle(listQuestions), answer: "Inbox"},
		{method: "GET", path: onBoard + "/news", id: "getNews", summary: "Read or wait for what you should hear of",
			handler: handle(getNews), answer: `rev:int fresh:bool unread:int senders:[string] lost:[Ended] sent_back:[SentBack] plan:[PlanChange]
				more_sent_back?:int more_plan?:int invalidated?:[InvalidatedSource] more_invalidated?:int after_rev:int after_message:int`},
		{method: "GET", path: onBoard + "/who", id: "listAgents", summary: "List who is on the board, and what each one does",
			handler: handle(listAgents), answer: "rev:int agents:[Agent] total:int retry_waits?:[RetryWait] retries_unlisted?:int"},
	}, shapes: shapes{
		"Inbox":             "rev:int messages:[Letter] more:int read_through:int header_note?",
		"Letter":            "message:int from from_item? to:[string] text reply_to?:int person?:bool superseded_by?:int archived_by?:int ...Mark desk at:time",
		"InvalidatedSource": "ref by used_in",
		"SentBack":          "key by",
		"PlanChange":        "key version:int author deleted?:bool",
		"Agent": `name status items:[string] held:int paths:[string] locks:int waits_for:[string] waits_for_paths:[string] unread:int
			processes?:[ProcessRow] running?:[Attempt] sessions:int question?:int last_seen?:time`,
	}}
}

func sendMessage(q *request, in *struct {
	To      oneOrMore `json:"to" doc:"Up to 50 names and 50 keys of items, or all. The name human reaches a person. A reply needs none."`
	Text    string    `json:"text" required:"true" doc:"At most 64 KiB. Everybody on the board can read it."`
	ReplyTo uint64    `json:"reply_to" doc:"The number of the message that this one answers. Its author gets it too."`
	Person  bool      `json:"person" doc:"A person wrote it."`
	IfOpen  bool      `json:"if_open" doc:"With reply_to: send it only if that is a question which no person has answered yet."`
	Item    string    `query:"item" doc:"The item that you work on. Its later attempts get the replies too."`
	inLoop
}) (_ jsonform.Object, err error) {
	if in.IfOpen {
		if err := q.checkOpen(in.ReplyTo); err != nil {
			return nil, err
		}
	}
	letter := client.Letter{To: in.To, Text: in.Text, ReplyTo: in.ReplyTo, Person: in.Person, Item: in.Item}
	var res *boardpb.Result
	if q.hasLoop(in.inLoop) {
		err = q.withLoop(in.inLoop, func(l *client.Loop) (err error) {
			res, err = l.Send(q.ctx, letter)
			return err
		})
	} else {
		res, err = q.board.Send(q.ctx, letter)
	}
	if _, err := written(res, err); err != nil {
		if refused := resultOf(err); refused.Field == "parent" || refused.Field == "content" { // the board's names for reply_to and text
			refused.Field = map[string]string{"parent": "reply_to", "content": "text"}[refused.Field]
		}
		return nil, err
	}
	o := jsonform.Sent(res)
	o.AddSet("absent", append(q.absent(in.To), readmarks.EndedItems(q.r.Context(), q.board, keynames.ParseRecipients(in.To).Keys)...))
	return o, nil
}

// absent lists the recipients that have left, or that the board does not know, as after a typing
// mistake. The message has been sent by now, so a read that fails costs only this warning.
func (q *request) absent(recipients []string) (absent []string) {
	names := keynames.ParseRecipients(recipients).Names
	names = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool { return name == client.Human })
	if len(names) == 0 {
		return nil
	}
	who, _, err := q.board.Who(q.r.Context(), maxPageSize, client.ReadOptions{})
	if err != nil || who.Total > uint64(len(who.Rows)) { // an incomplete list cannot show that a name is unknown
		return nil
	}
	for _, name := range names {
		if i := slices.IndexFunc(who.Rows, func(row *wirepb.WhoRow) bool { return row.Name == name }); i >= 0 {
			if who.Rows[i].Status == "gone" {
				absent = append(absent, name)
			}
			continue
		}
		// A name that Who does not list may be a script that only reads its inbox. Such a script has a
		// read position, so the name counts as absent only if it has none.
		inbox, _, err := q.board.Inbox(q.r.Context(), client.InboxOptions{Name: name, Limit: 1})
		if err == nil && inbox.ReadThrough == 0 {
			absent = append(absent, name)
		}
	}
	return absent
}

// asJob is embedded in the input of the routes that can act on the inbox of a job.
type asJob struct {
	Item       string `query:"item" doc:"The item that you work on. Your inbox is then its messages, and those to your name or to all since your attempt began."`
	Generation uint64 `query:"generation" doc:"With item: that of your attempt. The default is the latest."`
}

func (in asJob) job() *boardpb.AttemptRef {
	if in.Item == "" {
		return nil
	}
	return &boardpb.AttemptRef{Key: in.Item, Generation: in.Generation}
}

// letterPage is embedded in the input of the routes that read messages.
type letterPage struct {
	After  *uint64 `query:"after" doc:"Begin behind this message. An inbox begins behind its read position by default."`
	Limit  uint32  `query:"limit" doc:"The default is 20, and the most 200."`
	WaitMs *millis `query:"wait_ms" doc:"How long to wait if there is no message; at most 600,000."`
}

func (in letterPage) read(q *request, opts client.InboxOptions) (_ jsonform.Object, err error) {
	opts.After, opts.Limit = in.After, in.Limit
	if opts.Wait, err = waitTime(in.WaitMs, 0); err != nil {
		return nil, err
	}
	got, read, err := q.board.Inbox(q.ctx, opts)
	return jsonform.Inbox(read.Rev, got), err
}

func readInbox(q *request, in *struct {
	letterPage
	asJob
	Name      string `query:"name" doc:"Whose inbox to read. The default is yours."`
	AnswersTo uint64 `query:"answers_to" doc:"Instead, read what others have answered to this message. Only a person answers one to human."`
	Loop      string `query:"loop" doc:"Leave out what this loop sent, for agents that share a name."`
}) (jsonform.Object, error) {
	return in.read(q, client.InboxOptions{Name: in.Name, AnswersTo: in.AnswersTo, Loop: in.Loop, Job: in.job()})
}

// checkOpen refuses a reply to a question that is closed. The first try of a request closes it, so a repeat takes that try's verdict.
// The verdict uses up the request's idempotency key, and q gets the next one.
func (q *request) checkOpen(question uint64) error {
	if question == 0 {
		return badRequest("if_open", "name the question in reply_to", "if_open is for a reply")
	}
	page, _, err := q.board.Inbox(q.ctx, client.InboxOptions{Questions: true, After: new(question - 1), Limit: 1})
	if err != nil {
		return err
	}
	isOpen := len(page.Rows) > 0 && page.Rows[0].GetMessage().GetSequence() == question
	if isOpen, _, err = markFirstTry(q, fmt.Sprint("reply to ", question), isOpen); err != nil {
		return err
	}
	if !isOpen {
		return refuse(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Field: "if_open",
			Message: fmt.Sprintf("message %d is no open question, so nothing was sent", question), Hint: "read its thread, where somebody may have answered it"})
	}
	q.ctx = client.WithIdempotencyKey(q.ctx, keynames.NextSubkey(q.idempotencyKey))
	return nil
}

func listQuestions(q *request, in *letterPage) (jsonform.Object, error) {
	return in.read(q, client.InboxOptions{Questions: true})
}

func markRead(q *request, in *struct {
	Through    *uint64 `json:"through" doc:"The last message that you have handled. Earlier ones count as read too."`
	ThroughRev *uint64 `json:"through_rev" doc:"The rev of the news that you have handled."`
	asJob
}) (jsonform.Object, error) {
	if in.Through == nil && in.ThroughRev == nil {
		return nil, badRequest("through", "name a message in through, or the rev of the news in through_rev", "nothing would be marked as read")
	}
	op := &boardpb.MarkRead{ThroughMessage: *cmp.Or(in.Through, new(uint64)), ThroughRev: *cmp.Or(in.ThroughRev, new(uint64))}
	if in.Item != "" && op.ThroughMessage > 0 { // mark the inbox that a read with these parameters gets
		page, _, err := q.board.Inbox(q.ctx, client.InboxOptions{Job: in.job(), Limit: 1})
		if err != nil {
			return nil, err
		}
		op.Job = page.Job
	}
	return written(q.board.Do(q.ctx, &boardpb.Command{Op: &boardpb.Command_MarkRead{MarkRead: op}}))
}

func getNews(q *request, in *struct {
	AfterRev     *uint64 `query:"after_rev" doc:"The rev of your last answer. The default is your read position."`
	AfterMessage *uint64 `query:"after_message" doc:"Count the messages behind this one as unread. The default is your read position."`
	WaitMs       *millis `query:"wait_ms" doc:"How long to wait for fresh news; at most 600,000."`
	asJob
	inLoop
}) (_ jsonform.Object, err error) {
	opts := client.NewsOptions{AfterRev: in.AfterRev, AfterMessage: in.AfterMessage, Job: in.job()}
	if opts.Wait, err = waitTime(in.WaitMs, 0); err != nil {
		return nil, err
	}
	if opts.Loop, err = q.readersLoop(in.inLoop); err != nil {
		return nil, err
	}
	got, read, err := q.board.News(q.ctx, opts)
	return jsonform.News(read.Rev, got), err
}

func listAgents(q *request, in *struct {
	Limit uint32 `query:"limit" doc:"The default is 200, and the most 1000."`
	reading
}) (jsonform.Object, error) {
	got, read, err := q.board.Who(q.ctx, in.Limit, q.readOptions(in.reading))
	return append(jsonform.Who(read.Rev, got), jsonform.RetryWaits(got.GetRetryWaits(), hint.HTTP)...), err
}
