package query

import (
	"testing"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/node/valuefile/memfile"
)

func TestQueriesReadOnlyTheValuesThatTheyShow(t *testing.T) {
	file := new(memfile.File)
	r := &filesRig{T: t, machine: fsm.New(fsm.Options{Values: file.Store()})}
	r.apply(`actor {principal: "system" roles: ROLE_OPERATOR} level {level: 6}`)
	r.loop = r.write(`loop_open {}`).Loop
	r.write(`append {key: "findings/a" value: "1"}`)
	for i := range 40 {
		r.write(`set {key: "claims/%d" value: "1"}`, i)
		r.write(`claim {key: "claims/%d"}`, i)
		if i%2 == 0 {
			r.write(`complete {key: "claims/%d" generation: 1 result: "2" cites: "findings/a@1"}`, i)
		} else {
			r.write(`fail {key: "claims/%d" generation: 1 reason: "no"}`, i)
		}
	}
	r.write(`enqueue {items {key: "claims/z/last" value: "1" after: "claims/*"}}`)
	r.write(`invalidate {ref: "findings/a@1" reason: "wrong"}`)
	actor := &boardpb.Actor{Principal: "w1", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}
	for _, query := range []string{
		`list {pattern: "**"}`, `list {prefix: "claims"}`, `stats {room: true}`, `describe {}`, `diff {from_rev: 122}`,
		`leases {}`, `queue {pattern: "claims/**"}`, `failures {pattern: "claims/**"}`, `graph {key: "claims/z/last"}`,
		`runs {}`, `workers {}`, `activity {pattern: "claims/**"}`, `forecast {patterns: "claims/**"}`, `who {}`, `news {}`, `events {}`,
		`trace {ref: "findings/a@1"}`, `why {key: "claims/z/last"}`, `results {pattern: "claims/**" limit: 1}`, `dump {limit: 1}`,
	} {
		before := file.Reads()
		answer := r.read(actor, query)
		if reads := file.Reads() - before; answer.Failure != nil || reads > 4 {
			t.Errorf("%s read %d values: %v", query, reads, answer.Failure)
		}
	}
}
