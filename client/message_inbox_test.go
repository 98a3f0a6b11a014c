package client_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
)

func TestAWaitForAMessageOutlastsAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		ann := b.agent("ann")
		question := b.send(ann, client.Letter{To: []string{client.Human}, Text: "may I?"})
		answers := make(chan int)
		go func() {
			got, _, err := ann.Inbox(t.Context(), client.InboxOptions{AnswersTo: question, Wait: time.Hour})
			if err != nil {
				t.Error(err)
			}
			answers <- len(got.GetRows())
		}()
		time.Sleep(time.Second)
		b.cluster.Kill(0)
		for _, short := range []struct {
			board *client.Board
			wait  time.Duration
		}{{ann, 2 * time.Minute}, {b.agent("stranger"), 24 * time.Hour}} { // the second has never reached a node
			if _, _, err := short.board.Inbox(t.Context(), client.InboxOptions{Wait: short.wait}); !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("a wait of %v without a node: %v", short.wait, err)
			}
		}
		b.cluster.Restart(0)
		b.send(b.agent("bob"), client.Letter{ReplyTo: question, Text: "yes", Person: true})
		if n := <-answers; n != 1 {
			t.Errorf("got %d answers", n)
		}
	})
}
