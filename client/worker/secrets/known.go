package secrets

import (
	"slices"
	"sync"
)

// maxFormer bounds the replaced secrets that a process remembers.
const maxFormer = 64

// Known caches the result of Find, for a process that asks often. It also lists secrets that have since been replaced, because a
// running job may still print them.
type Known struct {
	mu            sync.Mutex
	environ, more []string // the arguments of the last search
	current       List     // what that search found
	former        List     // what only earlier searches found
	all           List     // current and former together
}

// Find searches again only if its arguments have changed.
func (k *Known) Find(environ []string, more ...string) List {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Equal(environ, k.environ) || !slices.Equal(more, k.more) {
		now := Find(environ, more...)
		former := slices.DeleteFunc(slices.Concat(k.current, k.former), func(secret string) bool { return slices.Contains(now, secret) })
		k.environ, k.more = environ, more
		k.current = now
		k.former = former[:min(len(former), maxFormer)]
		k.all = Find(nil, slices.Concat(now, k.former)...) // without an environment, Find only makes a List of the given secrets
	}
	return k.all
}
