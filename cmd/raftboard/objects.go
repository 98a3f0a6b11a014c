package main

import (
	"cmp"
	"errors"
	"io"
	"strconv"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
)

// printRefusal writes a refusal to stdout for programs; people read it on stderr.
func (a *app) printRefusal(err error, step string) {
	var e *exitcode.Refused
	if !errors.As(err, &e) || !a.out.Machine() || a.out.Form == render.FormName {
		return
	}
	e.Result.Hint = a.withGlobalFlags(e.Result.GetHint())
	o := append(render.From(jsonform.Result(e.Result)), render.Obj("next_step", step)...)
	if perr := a.out.Print(render.View{Object: o}); perr != nil {
		a.warn("%v", perr)
	}
}

// printResult writes the answer to a write that was accepted.
func (a *app) printResult(r *boardpb.Result, text string) error {
	name := cmp.Or(r.GetKey(), r.GetLoop())
	if a.g.loop == "" { // under a loop the connection has warned already
		for _, e := range r.GetEnded() {
			a.warnEnded(client.Ended{Key: e.GetKey(), Generation: e.GetGeneration(), Cause: e.GetCause()})
		}
	}
	return a.out.Print(render.View{Object: render.From(jsonform.Result(r)), Names: []string{name}, Text: text})
}

// safeErr is stderr, escaped on a terminal.
func (a *app) safeErr() io.Writer { return render.Document(a.stderr, a.stderrTerminal) }

func num(n uint64) string { return strconv.FormatUint(n, 10) }
