package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftboard/transport/clustertest"
)

const (
	lockSrc     = `{"paths":["src"]}`
	lockWaiting = `{"paths":["src/a.go"],"wait_ms":60000}`
	noLocks     = `{"locks":[],"waiting":[]}`
)

// lockRoute is the request line that acts on a grant of paths.
func (r *reply) lockRoute(action string) string {
	return "POST /locks/" + r.text("lock") + "/" + action
}

func TestAHandleRenewsAndReleasesAWholeGrantAtAnyNode(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		got := c.call(200, "POST /locks", `{"paths":["./src/","my notes/ü 100%.md"],"ttl_ms":20000}`).
			want(`{"locks":[{"path":"src","ttl_ms":20000},{"path":"my notes/ü 100%.md"}]}`)
		for node := range 3 {
			time.Sleep(15 * time.Second) // longer than a private loop may be silent
			c.at(node).call(200, got.lockRoute("heartbeat"), "").want(`{"locks":[{"expires_in_ms":20000},{"expires_in_ms":20000}]}`)
		}
		c.call(409, "POST /locks", `{"paths":["free","src/a.go"]}`).want(`{"outcome":"held","next_step":"wait","hint":"~wait_ms","locks":[{"path":"src"}]}`)
		c.call(200, "GET /locks?path=free", "").want(noLocks)
		c.call(403, got.lockRoute("heartbeat"), "", "Raftboard-As: bob")
		c.call(403, got.lockRoute("release"), "", "Raftboard-As: bob")
		c.at(1).call(200, got.lockRoute("release"), "").want(`{"unlocked":2}`)

		c.call(200, "POST /locks", lockSrc)
		for _, later := range []time.Duration{0, 20 * time.Second} { // the second time, its loop has ended
			time.Sleep(later)
			c.call(200, got.lockRoute("release"), "").want(`{"unlocked":0}`)
			c.call(409, got.lockRoute("heartbeat"), "").want(`{"code":"no_lease","next_step":"lock","hint":"~POST /locks"}`)
		}
		c.call(200, "GET /locks", "").want(`{"locks":[{"path":"src"}]}`)
		c.call(200, "GET /events?kind=unlock", "").want(`{"events":[{"path":"my notes/ü 100%.md"},{"key":"lock:src","path":"src"}]}`)
	})
}

func TestAHandleNamesOnlyItsOwnPathsOfAnAgentsLoop(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann := c.with("Raftboard-Agent: ann")
		first := ann.call(200, "POST /locks", `{"paths":["a","b"]}`)
		second := ann.call(200, "POST /locks", `{"paths":["b","c"]}`).want(`{"locks":[{"renewed":true},{"renewed":null}]}`)
		ann.call(200, second.lockRoute("heartbeat"), "").want(`{"locks":[{"path":"b"},{"path":"c"}]}`)
		ann.call(200, "GET /locks?others", "").want(noLocks)
		c.call(200, "GET /locks?others", "", "Raftboard-As: ann").want(noLocks)
		c.call(200, "GET /locks?others&path=c/d", "", "Raftboard-As: ann", "Raftboard-Agent: twin").want(`{"locks":[{"path":"c"}]}`)

		ann.call(200, "GET /claims", "").want(`{"claims":[]}`)
		loop := "/loops/" + first.text("loop")
		ann.call(200, "GET "+loop, "").want(`{"claims":[{"key":"lock:a","path":"a","lease":null},{},{}]}`)
		for range 3 {
			time.Sleep(25 * time.Second)
			ann.call(200, "PUT "+loop, "")
		}
		ann.call(200, second.lockRoute("release"), "").want(`{"unlocked":2}`)
		ann.call(409, first.lockRoute("heartbeat"), "").want(`{"message":"~1 of the 2 paths"}`)
		ann.call(200, "POST /locks/release", `{"paths":"."}`).want(`{"unlocked":1}`)
	})
}

func TestALockForAnItemEndsWithItsLease(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /items", itemA)
		item := c.call(200, "POST /claims", `{"key":"claims/a","ttl_ms":300000}`)
		forItem := `{"paths":["src"],"lease":"` + item.text("lease") + `"}`
		got := c.call(200, "POST /locks", forItem).want(`{"loop":"` + item.text("loop") + `","locks":[{"item":"claims/a"}]}`)
		time.Sleep(100 * time.Second)
		if left := c.call(200, got.lockRoute("heartbeat"), "").text("locks.0.expires_in_ms"); len(left) != 6 || left < "195000" || left > "205000" {
			t.Errorf("the lock has %s ms left, and its item about 200 s", left)
		}
		c.call(200, "POST /locks/release", forItem).want(`{"unlocked":1}`)
		c.call(200, "POST /locks", strings.Replace(forItem, "{", `{"wait_ms":60000,`, 1))
		c.call(200, item.leaseRoute("complete"), "{}")
		c.call(200, "GET /locks", "").want(noLocks)
		for _, later := range []time.Duration{0, time.Minute} {
			time.Sleep(later)
			c.call(409, "POST /locks", forItem).want(`{"code":"no_lease","key":"claims/a"}`)
		}
	})
}

func TestOnlyForceEndsTheLockOfAnotherAndItsHolderIsTold(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann := c.with("Raftboard-Agent: ann")
		lost := ann.call(200, "POST /locks", `{"paths":["a b","src"]}`)
		c.call(409, "POST /locks/release", lockSrc).want(`{"outcome":"held","holder":"ann","next_step":"leave_it","hint":"~force"}`)
		c.call(200, "POST /locks/release", `{"paths":["a b"],"force":true}`).want(`{"unlocked":1}`)
		ann.call(200, "GET /news", "").want(`{"fresh":true,"lost":[{"path":"a b"}]}`)
		ann.call(200, "POST /claims/ended", `{"leases":["`+lost.text("lock")+`"]}`).want(`{"ended":[{"lease":"` + lost.text("lock") + `","path":"a b"}]}`)
		ann.call(409, lost.lockRoute("heartbeat"), "").want(`{"your_lease":{"path":"a b"},"next_step":"lock"}`)

		anew := ann.call(200, "POST /locks", `{"paths":["a b"]}`)
		ann.call(200, "POST /claims/ended", `{"leases":["`+anew.text("lock")+`"]}`).want(`{"ended":[]}`)
		ann.call(409, lost.lockRoute("heartbeat"), "")
		ann.call(200, lost.lockRoute("release"), "").want(`{"unlocked":1}`)
		ann.call(200, anew.lockRoute("heartbeat"), "")
	})
}

func TestARetriedLockSucceedsOnlyWhileItLives(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		got := c.call(200, "POST /locks", lockSrc, "Idempotency-Key: k")
		time.Sleep(50 * time.Second)
		c.at(1).call(200, "POST /locks", lockSrc, "Idempotency-Key: k").wantHeader("Idempotent-Replayed", "true").
			want(`{"lock":"` + got.text("lock") + `","locks":[{"expires_in_ms":60000}]}`)
		for node := range 2 {
			c.at(node).call(200, got.lockRoute("release"), lockSrc, "Idempotency-Key: done").want(`{"unlocked":1}`)
			time.Sleep(20 * time.Second)
		}
		c.call(200, "POST /locks", lockSrc)
		c.at(2).call(409, "POST /locks", lockSrc, "Idempotency-Key: k").want(`{"code":"no_lease","next_step":"lock"}`)
	})
}

func TestACallerThatHangsUpLeavesNoLock(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		held := c.call(200, "POST /locks", lockSrc)
		for _, caller := range [][2]string{{"", ""}, {"k", ""}, {"", "ann"}, {"k", "ann"}} {
			hangUp := c.waitAt("locks", lockWaiting, caller[0], caller[1])
			c.call(200, "GET /locks", "").want(`{"waiting":[{"path":"src/a.go","waiting":true}]}`)
			hangUp()
		}
		c.call(409, "POST /locks", `{"paths":["src"],"wait_ms":20000}`).want(`{"outcome":"timeout","next_step":"wait","locks":[{"path":"src"}]}`)
		c.call(200, held.lockRoute("release"), "")
		c.call(200, "GET /locks", "").want(noLocks)
		c.call(200, "POST /locks", lockWaiting, "Idempotency-Key: k")
	})
}

func TestAWaitingLockGoesOnAtAnotherNode(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*session){
		"killed":         func(c *session) { c.Kill(c.node) },
		"still attached": func(*session) {},
	} {
		for _, ttlMs := range []int{3000, 30000} {
			t.Run(fmt.Sprint(name, " ", ttlMs), func(t *testing.T) {
				runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
					first, second := c.at(c.Leader()), c.at(c.Follower())
					first.call(200, "POST /locks", fmt.Sprintf(`{"paths":["src"],"ttl_ms":%d}`, ttlMs))
					first.waitAt("locks", lockWaiting, "k", "")
					lose(first)
					got := second.call(200, "POST /locks", lockWaiting, "Idempotency-Key: k")
					time.Sleep(15 * time.Second)
					second.call(200, got.lockRoute("release"), "").want(`{"unlocked":1}`)
					second.call(200, "GET /locks", "").want(noLocks)
				})
			})
		}
	}
}

func TestAWaitThatWouldBeADeadlockIsRefused(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann, bob := c.with("Raftboard-Agent: ann"), c.with("Raftboard-Agent: bob")
		ann.call(200, "POST /locks", lockSrc)
		bob.call(200, "POST /locks", `{"paths":["docs"]}`)
		defer c.waitAt("locks", lockWaiting, "", "bob")()
		ann.call(409, "POST /locks", `{"paths":["docs"],"wait_ms":60000}`).want(`{"field":"deadlock","next_step":"unlock","hint":"~POST /locks/release"}`)
	})
}

func TestTheLargestGrantFitsAHandle(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		paths := make([]string, 256)
		for i := range paths {
			paths[i] = fmt.Sprintf(`"%03d%s"`, i, strings.Repeat(" ", 1021))
		}
		ann := c.with("Raftboard-Agent: ann")
		got := ann.call(200, "POST /locks", `{"paths":[`+strings.Join(paths, ",")+`]}`)
		time.Sleep(40 * time.Second)
		ann.call(200, got.lockRoute("heartbeat"), "")
		time.Sleep(40 * time.Second)
		ann.call(200, got.lockRoute("release"), "").want(`{"unlocked":256}`)
	})
}

func TestMalformedLocksNameTheField(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		lock, item := c.call(200, "POST /locks", lockSrc).text("lock"), c.call(200, "POST /claims", `{"key":"claims/a"}`).text("lease")
		for _, bad := range [][3]string{
			{"/locks", `{}`, "paths"},
			{"/locks", `{"paths":[]}`, "paths"},
			{"/locks", `{"paths":["a"],"ttl_ms":0}`, "ttl_ms"},
			{"/locks", `{"paths":["a"],"wait_ms":600001}`, "wait_ms"},
			{"/locks", `{"paths":["a"],"lease":""}`, "lease"},
			{"/locks", `{"paths":["a"],"lease":"` + item + `","ttl_ms":1000}`, "ttl_ms"},
			{"/locks?loop=l-0", `{"paths":["a"],"lease":"` + item + `"}`, "loop"},
			{"/locks/" + item + "/release", ``, "lock"},
			{"/locks/" + strings.Replace(lock, ".1.", ".2.", 1) + "/heartbeat", ``, "lock"},
			{"/claims/" + lock + "/complete", ``, "lease"},
			{"/inbox", `{"text":"hello"}`, "to"},
			{"/inbox", `{"text":"hello","reply_to":99}`, "reply_to"},
			{"/inbox", `{"text":" ","to":"bob"}`, "text"},
			{"/inbox/read", `{}`, "through"},
		} {
			c.call(400, "POST "+bad[0], bad[1]).want(`{"field":"` + bad[2] + `"}`)
		}
	})
}

func TestAGrantWarnsOfPathsThatProtectNothing(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(400, "POST /locks", `{"paths":["src","docs/*.md"]}`).want(`{"message":"~no wildcards"}`)
		c.call(200, "POST /locks", `{"paths":["src","/home/ann/a.go"]}`).want(`{"warnings":["~is absolute"]}`)
	})
}

func TestBothSpellingsOfAnAccentAreOneLock(t *testing.T) {
	run(t, func(t *testing.T, c *session) {
		const composed, decomposed = `{"paths":["caf\u00e9"]}`, `{"paths":["cafe\u0301"]}`
		got := c.call(200, "POST /locks", decomposed)
		c.call(409, "POST /locks", composed)
		c.call(200, "GET /locks?path=cafe%CC%81", "").want(`{"locks":[{"path":"caf\u00e9"}]}`)
		c.call(200, got.lockRoute("release"), decomposed).want(`{"unlocked":1}`)
		c.call(200, "POST /locks", composed)
		c.call(200, "POST /locks/release", decomposed).want(`{"unlocked":1}`)
	})
}
