package httpapi

import (
	"cmp"

	"raftboard/client/jsonform"
	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

func overviewRoutes() group {
	return group{name: "overview", about: "What a board holds, and how to use it.", routes: []route{
		{method: "GET", path: onBoard + "/view", id: "getView", summary: "Read what others wrote, as fenced text within a budget",
			handler: handle(getView), answer: "rev:int text tokens:int shown:[string] not_shown:int missing_pins:int unmatched?:[string]"},
		{method: "GET", path: onBoard + "/schema", id: "getSchema", summary: "List the namespaces: who may write what, and how",
			handler: handle(getSchema), answer: "Settings"},
		{method: "GET", path: onBoard + "/stats", id: "getStats", summary: "Read the board's counters",
			handler: handle(getStats), answer: "Stats"},
		{method: "GET", path: onBoard + "/stats/room", id: "getRoomUses", summary: "Show who uses the board's room; this reads the whole board",
			handler: handle(getRoomUses), answer: "board rev:int bytes:int memory_bytes:int room_uses:[RoomUse]"},
		{method: "GET", path: onBoard + "/prompt", id: "getPrompt", summary: "Get the instructions for an agent",
			handler: handle(getPrompt), answer: "board text"},
	}, shapes: shapes{
		"Stats": `board rev:int oldest_rev:int keys:int bytes:int loops_active:int sets:int appends:int deletes:int conflicts:int
			attachment_bytes?:int conflict_rate:number persistent_conflicts:int claims:int reclaims:int expiries:int late_renewals:int completes:int
			fence_rejections:int refusals:int notes_suppressed:int parked:int parks:int namespaces:[NamespaceStats] cross_reads:int
			reads_dropped:int read_pairs:[ReadPair] newest_persistent_conflicts:[Event] advice:[string] cancelled?:int`,
		"NamespaceStats": `...Counts conflicts?:int reclaims?:int expiries?:int heard_afterwards?:int fence_rejections?:int samples?:int
			p95_ms?:int default_lease_ms?:int`,
		"RoomUse":  "principal namespace bytes:int records:int largest_key? largest_key_bytes?:int",
		"ReadPair": "reader author reads:int",
	}}
}

type getViewInput struct {
	Patterns    []string `query:"pattern" doc:"The keys to show; required without about. Only an operator may ask for ** alone."`
	About       string   `query:"about" doc:"After the pins, show only what matches these words, the best first."`
	Pins        []string `query:"pin" doc:"Patterns whose entries come first."`
	Mine        bool     `query:"mine" doc:"Also show what you wrote."`
	Item        string   `query:"item" doc:"The item that you work on. The view then leaves out only what your attempt wrote in its loop."`
	Generation  uint64   `query:"generation" doc:"With item: that of your attempt. The default is the latest."`
	LimitTokens uint32   `query:"limit_tokens" doc:"The budget, at four characters a token. The default is 2,000."`
	Nonce       string   `query:"nonce" doc:"8 to 64 random letters and digits for the tags of the fence."`
	AtRev       uint64   `query:"at_rev" doc:"Read the board as it was right after this revision."`
	reading
}

func getView(q *request, in *getViewInput) (jsonform.Object, error) {
	if len(in.Patterns) == 0 && in.About == "" {
		return nil, badRequest("pattern", "add pattern, or about to search all keys", "the parameter pattern is missing")
	}
	query := &wirepb.ViewQuery{Subscribe: in.Patterns, Pinned: in.Pins, LimitTokens: in.LimitTokens, Nonce: in.Nonce, Mine: in.Mine, About: in.About,
		Job: asJob{in.Item, in.Generation}.job()}
	view, read, err := q.board.View(q.ctx, query, q.pastOptions(readingPast{reading: in.reading, AtRev: in.AtRev}))
	if err != nil {
		return nil, err
	}
	view.Text = hint.InView(view, "see GET /keys and GET /history")
	return jsonform.View(read.Rev, view), nil
}

func (q *request) settings(in reading) (*boardpb.BoardSettings, error) {
	board, _, err := q.board.Describe(q.ctx, q.readOptions(in))
	return board.GetHead().GetSettings(), err
}

func getSchema(q *request, in *reading) (jsonform.Object, error) {
	settings, err := q.settings(*in)
	if err != nil {
		return nil, err
	}
	return jsonform.Settings(jsonform.EffectiveSettings(settings), nil), nil
}

func getStats(q *request, in *reading) (jsonform.Object, error) {
	stats, read, err := q.board.Stats(q.ctx, q.readOptions(*in))
	if err != nil {
		return nil, err
	}
	for i, advice := range stats.Advice {
		stats.Advice[i] = hint.HTTPFor(advice, stats.AdviceWordings...)
	}
	return jsonform.Stats(q.board.Name(), read.Rev, stats), nil
}

func getRoomUses(q *request, in *reading) (jsonform.Object, error) {
	stats, read, err := q.board.StatsWithRoom(q.ctx, q.readOptions(*in))
	return jsonform.RoomUses(q.board.Name(), read.Rev, stats), err
}

type getPromptInput struct {
	Face string `query:"face" enum:"tools mcp cli" doc:"How the agent reaches the board. The default, tools, goes with GET /tools."`
	reading
}

func getPrompt(q *request, in *getPromptInput) (jsonform.Object, error) {
	face, faceErr := modeltext.ParseFace(cmp.Or(in.Face, "tools"))
	about, _, err := q.board.Describe(q.ctx, q.readOptions(in.reading))
	if err = cmp.Or(faceErr, err); err != nil {
		return nil, err
	}
	keys, err := q.board.OwnKeys(q.ctx, about)
	if err != nil {
		return nil, err
	}
	return jsonform.Prompt(q.board.Name(), modeltext.PromptFor(q.caller.Actor.Job, keys, face, q.board.Name(), about.GetHead().GetSettings())), nil
}
