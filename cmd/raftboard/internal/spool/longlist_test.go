package spool

import (
	"bytes"
	"errors"
	"testing"

	"raftboard/cmd/raftboard/render"
)

func TestRowByRowGivesTheBytesOfTheWholeDocument(t *testing.T) {
	all := []render.Object{render.Obj("key", "a", "value", render.Raw("{\n\"x\": 1}")), {}, render.Obj("inner", render.Obj("n", 1))}
	for _, form := range []render.Form{render.FormJSON, render.FormYAML} {
		for count := range len(all) + 1 {
			var got, want bytes.Buffer
			rows, whole := all[:count], &render.Printer{Form: form, Out: &want}
			d := Document{&render.Printer{Form: form, Out: &got}}
			list := func(name string) (err error) {
				l := d.List(name, &got)
				for _, row := range rows {
					err = errors.Join(err, l.Add(row))
				}
				return errors.Join(err, l.End())
			}
			err := errors.Join(d.Begin(render.Obj("rev", 1)), list("a"), list("b"), d.End(), list(""),
				whole.Print(render.View{Object: render.Obj("rev", 1, "a", rows, "b", rows)}), whole.Print(render.View{Lines: rows}))
			if err != nil || got.String() != want.String() {
				t.Errorf("got %v and\n%s\nwant\n%s", err, &got, &want)
			}
		}
	}
}
