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
	mu                   sync.Mutex
	environ, more        []string
	current, former, all List
}

// Find searches again only if its arguments have changed.
func (k *Known) Find(environ []string, more ...string) List {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Equal(environ, k.environ) || !slices.Equal(more, k.more) {
		now := Find(environ, more...)
		former := slices.DeleteFunc(slices.Concat(k.current, k.former), func(secret string) bool { return slices.Contains(now, secret) })
		k.environ, k.more, k.current, k.former = environ, more, now, former[:min(len(former), maxFormer)]
		k.all = Find(nil, slices.Concat(now, k.former)...)
	}
	return k.all
}
