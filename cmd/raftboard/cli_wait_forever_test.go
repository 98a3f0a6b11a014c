package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func TestWaitingForeverOutlastsTheLongestWaitAndAnOutage(t *testing.T) {
	t.Setenv("RAFTBOARD_PROFILE", "none")
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		run := func(line string) string {
			out, err := runOnVirtualTime(t, c, strings.Fields(line+" --endpoints "+c.Addr(0))...)
			if err != nil {
				t.Errorf("%s: %v\n%s", line, err, out)
			}
			return out
		}
		run("lock leader --literal --ttl 1h --as ann")
		locked, claimed := make(chan string, 1), make(chan string, 1)
		go func() { locked <- run("lock leader --literal --wait forever --as bob") }()
		go func() { claimed <- run("claim --next claims/* --wait forever --as bob") }()

		time.Sleep(client.MaxWait + time.Minute)
		c.Kill(0)
		time.Sleep(client.MaxWait + time.Minute)
		c.Restart(0)
		c.WaitReady()
		time.Sleep(time.Minute)
		if len(locked)+len(claimed) > 0 {
			t.Error("a command stopped waiting before its turn")
		}

		run("unlock leader --literal --as ann")
		run("post claims/a 1 --as ann")
		for want, out := range map[string]string{"locked leader": <-locked, "claimed claims/a": <-claimed} {
			if !strings.Contains(out, want) || strings.Count(out, "waiting without a time limit") > 1 {
				t.Errorf("want %q, and no repeated notice, in:\n%s", want, out)
			}
		}
	})
}
