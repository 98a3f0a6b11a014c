package httpapi

import (
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

const onTranscript = onBoard + "/transcript"

func transcriptRoutes() group {
	return group{name: "transcript", about: "Messages between agents and people, by desk and thread.", routes: []route{
		{method: "POST", path: onTranscript, id: "postMessage", summary: "Post a message; its number is the answer's version",
			handler: handle(postMessage), answer: "Result"},
		{method: "GET", path: onTranscript, id: "getConversation", summary: "Read the newest messages of a desk or a thread",
			handler: handle(getConversation), answer: "rev:int messages:[Message] truncation oldest_included:int token? text?"},
		{method: "GET", path: onTranscript + "/desks", id: "listDesks", summary: "List the desks that have messages",
			handler: handle(listDesks), answer: "rev:int desks:[string] next?"},
		{method: "GET", path: onTranscript + "/threads", id: "listThreads", summary: "List the threads that were answered last",
			handler: handle(listThreads), answer: "rev:int threads:[Thread] next?:int"},
		{method: "GET", path: onTranscript + "/citations/{sequence}", id: "resolveCitation", summary: "Look up a cited message",
			handler: handle(resolveCitation), answer: "rev:int meaning by?:int archived?:bool kind? message?:Message"},
	}, shapes: shapes{
		"Message": `sequence:int parent:int|null author:Author content desk kind time:time rev:int replies:int superseded_by?:int
			archived_by?:int cites?:[string] acting_for? execution? ...Mark digest?:Digest sidecar?:Sidecar loop?`,
		"Author":       "kind id label?",
		"Digest":       "from:int through:int rows:int generation:int evidence:[int] pinned:[int] produced_by evidence_omitted?:int",
		"Sidecar":      "traces:[MessageTrace] mentions:[Mention] parts:[any] sidecar_discarded?:bool",
		"MessageTrace": "offset:int kind topic? target?:int cites?:[int] text?",
		"Mention":      "offset:int text name? desk? quiet?:bool",
		"Thread":       "root:int author opening replies:int latest:int latest_author latest_time:time ...Mark",
	}}
}

type onDesk struct {
	Desk string `query:"desk" doc:"The default is General."`
}

// conversation is a desk's channel, or one thread of it.
type conversation struct {
	onDesk
	Thread uint64 `query:"thread" doc:"The number of the thread's first message. The default is the desk's channel."`
}

// messageWindow is the part of a conversation that a reader is shown.
type messageWindow struct {
	conversation
	Before uint64  `query:"before" doc:"Only messages before this number."`
	Window *uint32 `query:"window" doc:"How many messages. The default is 30, and the most 512."`
}

type fencedText struct {
	Fenced bool   `query:"fenced" doc:"Add the messages as fenced text for a model."`
	Nonce  string `query:"nonce" doc:"8 to 64 random letters and digits for the tags of the fence."`
}

func postMessage(q *request, in *struct {
	Content  string         `json:"content" doc:"At most 64 KiB of text. Only an event may have none."`
	To       uint64         `json:"to" doc:"The number of the message that this one answers."`
	Desk     string         `json:"desk" doc:"The default is General."`
	Label    string         `json:"label" doc:"A display name, shown beside your own."`
	Person   bool           `json:"person" doc:"A person wrote it, so it does not count in the standings."`
	Cites    []string       `json:"cites" doc:"The records that it rests on, such as facts/a@3 or msg:17."`
	Kind     string         `json:"kind" enum:"chat event" doc:"An event needs parts, and only a raw read shows it."`
	Parts    []jsonform.Raw `json:"parts" doc:"JSON documents that go with the message."`
	Mentions []struct {
		Offset uint64 `json:"offset" required:"true" doc:"Where its @ stands in the content, in bytes."`
		Text   string `json:"text" required:"true" doc:"As it is written there, such as @bob."`
	} `json:"mentions" doc:"The mentions that count. By default all do, or none if the message has parts."`
	inLoop
}) (jsonform.Object, error) {
	op := jsonform.Answering(&boardpb.Post{Content: in.Content, Desk: in.Desk, Label: in.Label, Person: in.Person, Cites: in.Cites}, in.To)
	if in.Kind == "event" {
		op.Kind = boardpb.MessageKind_MESSAGE_KIND_EVENT
	}
	if len(in.Parts) > 0 || in.Mentions != nil {
		op.Sidecar = &boardpb.Sidecar{}
	}
	for _, part := range in.Parts {
		op.Sidecar.Parts = append(op.Sidecar.Parts, part)
	}
	for _, m := range in.Mentions {
		op.Sidecar.Mentions = append(op.Sidecar.Mentions, &boardpb.Mention{Offset: m.Offset, Text: m.Text})
	}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_Post{Post: op}}))
}

func getConversation(q *request, in *struct {
	messageWindow
	Raw     bool `query:"raw" doc:"Include every reply and event of the desk."`
	Sidecar bool `query:"sidecar" doc:"Include the traces, mentions and parts of each message."`
	fencedText
	readingPast
}) (jsonform.Object, error) {
	query := &wirepb.ProjectQuery{Desk: in.Desk, Thread: in.Thread, Before: in.Before, Window: in.Window,
		Raw: in.Raw, Sidecar: in.Sidecar, Text: in.Fenced, Nonce: in.Nonce}
	got, read, err := q.board.Project(q.ctx, query, q.pastOptions(in.readingPast))
	return jsonform.Conversation(read.Rev, got), err
}

func listDesks(q *request, in *struct {
	After string `query:"after" doc:"The value of next on the previous page."`
	reading
}) (jsonform.Object, error) {
	got, read, err := q.board.Desks(q.ctx, in.After, q.readOptions(in.reading))
	o := jsonform.Obj("rev", read.Rev, "desks", append([]string{}, got.GetDesks()...))
	o.AddSet("next", got.GetNext())
	return o, err
}

func listThreads(q *request, in *struct {
	onDesk
	Limit  *uint32 `query:"limit" doc:"The default is 5, and the most 50."`
	Before uint64  `query:"before" doc:"The value of next on the previous page."`
	reading
}) (jsonform.Object, error) {
	got, read, err := q.board.ThreadPage(q.ctx, &wirepb.ThreadsQuery{Desk: in.Desk, Limit: in.Limit, Before: in.Before}, q.readOptions(in.reading))
	return jsonform.Threads(read.Rev, got), err
}

func resolveCitation(q *request, in *struct {
	Sequence uint64 `path:"sequence"`
	Raw      bool   `query:"raw" doc:"Include the message, even if it is outside the window."`
	messageWindow
	readingPast
}) (jsonform.Object, error) {
	query := &wirepb.CitationQuery{Sequence: in.Sequence, Desk: in.Desk, Thread: in.Thread, Before: in.Before, Window: in.Window, Raw: in.Raw}
	got, read, err := q.board.ResolveCitation(q.ctx, query, q.pastOptions(in.readingPast))
	return jsonform.Citation(read.Rev, got), err
}
