package spool

import (
	"bytes"
	"errors"
	"testing"

	"raftboard/cmd/raftboard/render"
)

func TestRowsPrintTheBytesOfTheWholeAnswer(t *testing.T) {
	for _, format := range []string{"table", "json", "jsonl", "yaml", "name", "template={{.key}}"} {
		form, template, err := render.ParseForm(format)
		if err != nil {
			t.Fatal(err)
		}
		for _, count := range []int{0, 1, alignedRows, 2*alignedRows + 1} {
			for _, tail := range []render.Object{nil, render.Obj("next", "k", "more", true)} {
				var got, want bytes.Buffer
				rows := NewRows(&render.Printer{Form: form, Template: template, Out: &got}, "keys", nil, "KEY", "VALUE")
				rows.Table.Empty = "no keys"
				view := render.View{Lines: []render.Object{}, Table: &render.Table{Columns: rows.Table.Columns, Empty: "no keys"}}
				for range count {
					err = errors.Join(err, rows.Add(render.Obj("key", "k"), "k", "k", "v"))
					view.Lines, view.Names = append(view.Lines, render.Obj("key", "k")), append(view.Names, "k")
					view.Table.Row("k", "v")
				}
				view.Object = append(render.Obj("rev", 1, "keys", view.Lines), tail...)
				err = errors.Join(err, rows.End(append(render.Obj("rev", 1, "keys", nil), tail...)),
					(&render.Printer{Form: form, Template: template, Out: &want}).Print(view))
				rows.Close()
				if err != nil || got.String() != want.String() {
					t.Errorf("%d rows as %s: got %v and %.200q, want %.200q", count, format, err, &got, &want)
				}
			}
		}
	}
}

func TestAListingThatFailsLeavesNoPartOfADocument(t *testing.T) {
	var got bytes.Buffer
	rows := NewRows(&render.Printer{Form: render.FormJSON, Out: &got}, "keys", nil)
	for range 2 * alignedRows {
		if err := rows.Add(render.Obj("key", "k"), "k"); err != nil {
			t.Fatal(err)
		}
	}
	if rows.Close(); got.Len() > 0 {
		t.Errorf("printed %.50q", &got)
	}
}
