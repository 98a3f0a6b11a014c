//go:build medium || long

package transport_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

// The ids of files, the numbers of messages and the versions of a file that all append to are given
// in the log: whoever was cut off with a minority gets others than those who were not.
func TestT43FilesAndMessagesOfBothSidesOfACutGetNumbersOfTheirOwn(t *testing.T) {
	t.Parallel()
	const creates, others = 20, 5 // of each client at once
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		face := lines(c)
		var clients []*participant
		for node := range face {
			clients = append(clients, newParticipant(t, face, fmt.Sprintf("w%d", node+1), node))
		}
		say := func(post *boardpb.Post) *boardpb.Command {
			return &boardpb.Command{Board: "default", Op: &boardpb.Command_Post{Post: post}}
		}
		clients[0].do(say(&boardpb.Post{Content: "who is there?", Under: &boardpb.Post_NoParent{NoParent: true}}))
		away := c.Leader()
		c.Isolate(away)

		var mu sync.Mutex
		var all sync.WaitGroup
		given := map[string]bool{} // what a command got: a file, a message, a version, a rev
		for node, p := range clients {
			var cmds []*boardpb.Command
			for n := range creates {
				cmds = append(cmds, p.identify(&boardpb.Command{Board: "default",
					Op: &boardpb.Command_FileCreate{FileCreate: &boardpb.FileCreate{Path: fmt.Sprintf("/shared_memory/%s/%d", p.name, n), Text: p.name}}}))
			}
			for n := range others {
				cmds = append(cmds, p.identify(say(&boardpb.Post{Content: fmt.Sprintf("%s %d", p.name, n), Under: &boardpb.Post_Parent{Parent: 1}})),
					p.identify(&boardpb.Command{Board: "default",
						Op: &boardpb.Command_FileAppend{FileAppend: &boardpb.FileAppend{Path: "/shared_memory/log", Text: fmt.Sprintf("%s %d", p.name, n)}}}))
			}
			for _, cmd := range cmds {
				cmd.Floor = cmds[0].Seq // all of them are out at once
				all.Go(func() {
					began := time.Now()
					r := p.try(node, cmd)
					if took := time.Since(began); node == away && (r.Code != boardpb.Code_CODE_UNAVAILABLE || took > 5*time.Second) {
						t.Errorf("%s, cut off, got %v after %v", p.name, r, took)
					}
					for ; r.Code == boardpb.Code_CODE_UNAVAILABLE; r = p.try(node, cmd) {
						time.Sleep(100 * time.Millisecond)
					}
					mu.Lock()
					defer mu.Unlock()
					for _, name := range []string{fmt.Sprintf("%s@%d", r.Key, r.Version), fmt.Sprintf("rev %d", r.Rev)} {
						if r.Outcome != boardpb.Outcome_OUTCOME_OK || given[name] {
							t.Errorf("%s got %s, which was given before: %v", p.name, name, r)
						}
						given[name] = true
					}
				})
			}
		}
		time.Sleep(10 * time.Second)
		c.Rejoin(away)
		all.Wait()
		theSameOnEveryNode(t, c)

		files := 0
		for n := 1; given[fmt.Sprintf("file:f-%d@1", n)]; n++ {
			files++
		}
		if files != 3*creates+1 || !given[fmt.Sprintf("msg:%d@%d", 1+3*others, 1+3*others)] {
			t.Errorf("%d files in a row, want %d; given was %v", files, 3*creates+1, given)
		}
		log := clients[0].do(&boardpb.Command{Board: "default",
			Op: &boardpb.Command_FileView{FileView: &boardpb.FileView{Path: "/shared_memory/log"}}})
		for _, p := range clients {
			for n := range others {
				if line := fmt.Sprintf("%s %d", p.name, n); strings.Count(string(log.Value), line) != 1 {
					t.Errorf("%q is not once in %q", line, log.Value)
				}
			}
		}
	})
}
