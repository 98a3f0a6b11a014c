package state

import "strings"

// Under a fair rule, groups of keys take turns at being claimed (see queue_turns.go). This file names the group of a key.

// FairGroup is the prefix that a key shares with its group under the innermost fair rule, or "" if it is under none.
func (x *Txn) FairGroup(key string) (prefix string) {
	if x.b.fairRules == 0 {
		return ""
	}
	for _, r := range x.b.rulesOf(key) {
		if r.fair() {
			// All candidates are prefixes of the same key, so max picks the longest.
			prefix = max(prefix, groupPrefix(r.pattern, key))
		}
	}
	return prefix
}

// FairGroup is Txn.FairGroup for a reader.
func (b *Board) FairGroup(key string) (prefix string) {
	for _, r := range b.RuleStates() {
		if r.TakesTurns() && r.Matcher.Match(key) {
			prefix = max(prefix, groupPrefix(r.Matcher, key))
		}
	}
	return prefix
}

// groupPrefix cuts a key after the segment that follows the fixed segments of a rule's pattern. Under jobs/**, the key
// jobs/ann/1 gives jobs/ann/. If that segment is the key's last, the key is a group of its own.
func groupPrefix(rule Pattern, key string) string {
	start := rule.groupAt()
	if length := strings.IndexByte(key[start:], '/'); length >= 0 {
		return key[:start+length+1]
	}
	return key
}
