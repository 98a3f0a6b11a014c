package joblog

import (
	"slices"
	"sync"
)

// maxFormer bounds the replaced secrets that a process remembers.
const maxFormer = 64

// KnownSecrets caches the result of FindSecrets, for a process that asks often. It also lists secrets that have since been replaced, because a
// running job may still print them.
type KnownSecrets struct {
	mu            sync.Mutex
	environ, more []string // the arguments of the last search
	current       Secrets  // what that search found
	former        Secrets  // what only earlier searches found
	all           Secrets  // current and former together
}

// Find searches again only if its arguments have changed.
func (k *KnownSecrets) Find(environ []string, more ...string) Secrets {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Equal(environ, k.environ) || !slices.Equal(more, k.more) {
		now := FindSecrets(environ, more...)
		former := slices.DeleteFunc(slices.Concat(k.current, k.former), func(secret string) bool { return slices.Contains(now, secret) })
		k.environ, k.more = environ, more
		k.current = now
		k.former = former[:min(len(former), maxFormer)]
		k.all = FindSecrets(nil, slices.Concat(now, k.former)...) // without an environment, this only lists the given secrets
	}
	return k.all
}
