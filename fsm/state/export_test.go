package state

import (
	"fmt"
	"maps"
	"slices"

	boardpb "raftboard/fsm/pb"
	"sort"
)

// Derived writes out everything that a state derives from its records and never stores:
// a state that was restored must have derived the same.
func (s *State) Derived() []string {
	var out []string
	s.sortGrants()
	s.deadlines.Scan(func(d Deadline) bool {
		out = append(out, fmt.Sprintf("deadline %v", d))
		return true
	})
	for _, name := range slices.Sorted(maps.Keys(s.boards)) {
		b := s.boards[name]
		put := func(format string, args ...any) {
			out = append(out, fmt.Sprintf("%s: "+format, append([]any{name}, args...)...))
		}
		for i := range b.queues {
			section := func(name string, s *section) bool {
				for p := range s.byPriority {
					s.byPriority[p].Scan(func(at inLine) bool { put("queue %d %q at %d.%d: %s", i, name, p, at.pos, at.key); return true })
				}
				return true
			}
			if queue := b.queues[i]; queue != nil {
				section("", &queue.plain)
				queue.steered.Scan(section)
			}
			put("counts %v", b.counts[i])
		}
		ruleTable.on(b).scan(func(pattern string, r *Record[*boardpb.QueueRule]) bool {
			put("rule %s %v", pattern, b.rules.get(patternOf(r.newest())).counts)
			return true
		})
		b.followers.heads(func(entry string) {
			g, made := b.afterGroup(entry)
			put("after %s %v, %d followers, missing %t", entry, g.counts, g.followers, made)
		})
		b.followers.pairs.Scan(func(pair string) bool { put("follower %q", pair); return true })
		b.eachActiveNeed(func(need, key string) { put("dependent %q %q", need, key) })
		b.endedLoops.Scan(func(at string) bool { put("ended loop %q", at); return true })
		b.loopsByName.pairs.Scan(func(pair string) bool { put("loop by name %q", pair); return true })
		b.workers.pairs.Scan(func(pair string) bool { put("worker %q", pair); return true })
		put("logs of %d bytes, %d in the share: %q", b.logs.memory, s.logging[name], b.logs.byAge.Keys())
		b.holdings.Scan(func(h holding) bool { put("holding %v", h); return true })
		put("memory %d, of which %d are exempt", b.memory, b.exempt)
		b.old.Scan(func(r replaced) bool { put("replaced %d %d %s", r.by, r.version, *r.key); return true })
		b.named.Scan(func(r replaced) bool { put("named %d %d %s", r.by, r.version, *r.key); return true })
		b.idle.Scan(func(ref string) bool { put("idle mark %q", ref); return true })
		for i := range b.statuses {
			put("status %d: %q", i, b.statuses[i].items.Keys())
		}
		b.citing.Scan(func(at string) bool { put("cited %q", at); return true })
		b.said.Scan(func(at string) bool { put("said %q", at); return true })
		b.active.Scan(func(at string) bool { put("active %q", at); return true })
		b.tombs.Scan(func(rk string) bool { put("tombstone %q", rk); return true })
		(&Board{published: b.publish(s.applied)}).NewestFirst(func(c Current) bool {
			put("current %s@%d of rev %d in %d", c.Entry.Key, c.Entry.Version, c.Entry.Rev, c.Space)
			return true
		})
		b.idem.byTime.Scan(func(at, id string) bool { put("idempotency key %q of %q", at, id); return true })
		var rest []string
		for who, n := range b.idem.count {
			rest = append(rest, fmt.Sprintf("%s: %d keys of %s", name, n, who))
		}
		for who, n := range b.authors.byName {
			rest = append(rest, fmt.Sprintf("%s: %d current items of %s", name, n.items, who))
		}
		for nonce, id := range b.nonces {
			rest = append(rest, fmt.Sprintf("%s: nonce %q is %s", name, nonce, id))
		}
		sort.Strings(rest)
		out = append(out, rest...)
		var sum Sum
		entryTable.on(b).index.Scan(func(_ string, r *Record[*Key]) bool { sum = sum.plus(r.newest().total); return true })
		put("sum of entries %x", sum)
	}
	return out
}
