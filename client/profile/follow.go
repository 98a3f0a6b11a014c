package profile

import (
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
)

// PinVariable lists pins (see Pin) for a process that a worker starts. They say which cluster the
// token and authority files in its other variables must belong to.
const PinVariable = "RAFTBOARD_PROFILE_PIN"

// ErrReplaced means that a profile's name has gone to another cluster.
var ErrReplaced = errors.New("now holds the login of another cluster")

// Pin returns NAME@CLUSTER_ID. The name alone is not enough, because a later login may reuse it for another cluster.
func (p Profile) Pin() string {
	if p.ClusterID == "" {
		return p.Name
	}
	return p.Name + "@" + p.ClusterID
}

// PinnedName is the name in a pin. A plain name stays as it is.
func PinnedName(pin string) string {
	name, _, _ := strings.Cut(pin, "@")
	return name
}

// CheckPin refuses a pin that has this profile's name and another cluster.
func (p Profile) CheckPin(pin string) error {
	if name, id, pinned := strings.Cut(pin, "@"); pinned && name == p.Name && id != p.ClusterID {
		return fmt.Errorf("the profile %s %w", p.Name, ErrReplaced)
	}
	return nil
}

// Owner finds the profile that a token file or an authority's file is part of.
func Owner(file string) (p Profile, found bool) {
	file, err := filepath.Abs(file)
	p = Profile{Name: filepath.Base(filepath.Dir(file)), Dir: filepath.Dir(file)}
	if err != nil || file != p.TokenFile() && file != p.CAFile() {
		return p, false
	}
	found = p.readSettings() == nil
	return p, found
}

// CheckCluster reports that the profile was deleted, or given to another cluster, since it was read. If it reports nothing,
// the files that were read before the call are this cluster's, because Save writes the settings first.
func (p Profile) CheckCluster() error {
	now := Profile{Name: p.Name, Dir: p.Dir}
	if err := now.readSettings(); err != nil {
		return err
	}
	return now.CheckPin(p.Name + "@" + p.ClusterID)
}

// FollowToken returns a source of the profile's token. It takes over the token of a new login to the same cluster, and
// otherwise keeps the one that it has.
func (p Profile) FollowToken() (func() (string, error), error) {
	return follow(p, func() (string, error) {
		token, err := ReadTokenFile(p.TokenFile())
		if err == nil && token == "" {
			err = fmt.Errorf("%s holds no token", p.TokenFile())
		}
		return token, err
	})
}

// FollowTLS is like FollowToken, but for the TLS configuration that fresh makes from the profile's authorities.
func (p Profile) FollowTLS(fresh func() (*tls.Config, error)) (func() (*tls.Config, error), error) {
	current, err := follow(p, fresh)
	return func() (*tls.Config, error) {
		cfg, err := current()
		return cfg.Clone(), err
	}, err
}

// follow returns a function that calls read each time. If that fails, or the profile now belongs to another cluster, the function
// returns the last good value. Only the error of the first read is reported.
func follow[T any](p Profile, read func() (T, error)) (func() (T, error), error) {
	checked := func() (T, error) {
		value, err := read()
		if err == nil {
			err = p.CheckCluster()
		}
		return value, err
	}
	last, err := checked()
	var mu sync.Mutex
	return func() (T, error) {
		mu.Lock()
		defer mu.Unlock()
		if value, err := checked(); err == nil {
			last = value
		}
		return last, nil
	}, err
}
