package httpapi

import (
	"cmp"
	"errors"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/problem"
	"raftboard/gateway/toolset"
)

const filesRoot = "/shared_memory"

func fileRoutes() group {
	return group{name: "files", about: "Text files that agents share, and news of their changes.", routes: []route{
		{method: "GET", path: onBoard + "/files", id: "listFiles", summary: "List the shared files",
			handler: handle(listFiles), answer: "Result"},
		{method: "GET", path: onBoard + "/files/{path...}", id: "viewFile", summary: "View a file or list a directory; in a loop, the file then counts as seen",
			handler: handle(viewFile), answer: "Result"},
		{method: "POST", path: onBoard + "/memory", id: "runMemoryCommand", summary: "Run a memory command on the shared files",
			handler: handle(runMemoryCommand), answer: "Observation"},
		{method: "POST", path: onBoard + "/notice", id: "takeNotice", summary: "Learn, once, which files others have changed",
			handler: handle(takeNotice), answer: "Result"},
		{method: "POST", path: onBoard + "/wait", id: "waitForNews", summary: "Wait as an agent until others change something, end, or all wait",
			handler: handle(waitForNews), answer: "Result"},
	}, shapes: shapes{"Observation": "outcome text ref? version?:int news_rev?:int"}}
}

func listFiles(q *request, in *inLoop) (jsonform.Object, error) {
	return viewFile(q, &viewFileInput{Path: filesRoot, inLoop: *in})
}

type viewFileInput struct {
	Path     string `path:"path" doc:"A whole path such as shared_memory/notes.md, an id such as f-3, or an earlier version such as f-3@2."`
	FromLine int64  `query:"from_line" doc:"The first line to show, from 1."`
	ToLine   int64  `query:"to_line" doc:"The last line to show."`
	inLoop
}

func viewFile(q *request, in *viewFileInput) (jsonform.Object, error) {
	op := &boardpb.FileView{Path: in.Path}
	if strings.HasPrefix("/"+op.Path, filesRoot) {
		op.Path = "/" + op.Path
	}
	if in.FromLine != 0 || in.ToLine != 0 {
		op.ViewRange = []int64{cmp.Or(in.FromLine, 1), cmp.Or(in.ToLine, -1)}
	}
	if client.IsFileVersion(op.Path) {
		return written(q.board.ViewFileVersion(q.ctx, op.Path, client.ReadOptions{}, op.ViewRange...))
	}
	// A view within a loop (the agent's session) marks the file as seen. HEAD shows no text, so it uses no loop.
	if q.hasLoop(in.inLoop) && q.r.Method != "HEAD" {
		res, err := q.doInLoop(in.inLoop, &boardpb.Command{Op: &boardpb.Command_FileView{FileView: op}})
		gaveLoopID := in.Loop != "" // otherwise the node opens a loop for the caller
		cannotOpenLoop := errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrStopping)
		if gaveLoopID || !cannotOpenLoop {
			return written(res, err)
		}
		// The caller is an observer, or the board is closed. The file can still be viewed without a loop.
	}
	return written(q.board.ViewFile(q.ctx, op.Path, op.ViewRange...))
}

type memoryCommandInput struct {
	Command jsonform.Raw `body:"command" doc:"An object with command (view, create, str_replace, insert, append, delete, rename or wait) and the input of that mem_ tool."`
	inLoop
}

func runMemoryCommand(q *request, in *memoryCommandInput) (jsonform.Object, error) {
	if err := toolset.CheckSize(in.Command); err != nil {
		return nil, err
	}
	var seen *client.Observation
	err := q.withLoop(in.inLoop, func(l *client.Loop) (err error) {
		seen, err = l.UseTool(q.ctx, "shared_memory", in.Command)
		return err
	})
	if err != nil {
		return nil, err
	}
	refused := seen.Outcome != "ok" && seen.Outcome != "timeout"
	return q.observed(seen, nil, refused)
}

// observed answers with the text that a model is to be told. If refused is set, the answer has an
// error status, and still contains that text. newsRev may be nil; otherwise it is added as news_rev.
func (q *request) observed(seen *client.Observation, newsRev *uint64, refused bool) (jsonform.Object, error) {
	answer := jsonform.Observation(seen)
	if newsRev != nil {
		answer.Add("news_rev", *newsRev)
	}
	if !refused {
		return answer, nil
	}
	code := boardpb.Code(boardpb.Code_value["CODE_"+strings.ToUpper(seen.Outcome)])
	if code != boardpb.Code_CODE_UNSPECIFIED {
		answer.Add("code", seen.Outcome)
	}
	q.setHeaders()
	problem.WriteMembers(q.w, problem.Status(&boardpb.Result{Code: code}), answer)
	return nil, errAnswered
}

func takeNotice(q *request, in *inLoop) (jsonform.Object, error) {
	return written(q.doInLoop(*in, &boardpb.Command{Op: &boardpb.Command_FileNotice{FileNotice: &boardpb.FileNotice{}}}))
}

type waitForNewsInput struct {
	Watch    []string `json:"watch" doc:"Paths, file ids, kv:PATTERN, lease:PATTERN, phase:ID or desk:NAME. The default is every file."`
	AfterRev uint64   `json:"after_rev" doc:"The revision at which you read the keys, leases, phases or desks."`
	WaitMs   *millis  `json:"wait_ms" doc:"The default is 30,000, and the limit 600,000."`
	Resume   bool     `json:"resume" doc:"Without after_rev, continue from this loop's last such wait instead of from now."`
	Stay     bool     `json:"stay" doc:"Go on waiting while no other agent is at work."`
	inLoop
}

func waitForNews(q *request, in *waitForNewsInput) (jsonform.Object, error) {
	wait, err := waitTime(in.WaitMs, defaultWait)
	if err != nil {
		return nil, err
	}
	op := &boardpb.FileWait{Watch: in.Watch, AfterRev: in.AfterRev, WaitMs: wait.Milliseconds(), Stay: in.Stay, Resume: in.Resume}
	res, err := q.doInLoop(in.inLoop, &boardpb.Command{Op: &boardpb.Command_FileWait{FileWait: op}})
	if res.GetOutcome() == boardpb.Outcome_OUTCOME_TIMEOUT {
		return jsonform.Result(res), nil
	}
	return written(res, err)
}
