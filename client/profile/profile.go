package profile

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"raftboard/internal/lazyregexp"
	"raftboard/transport/certs"
	"raftboard/transport/invite"
)

// None is the name that stands for no profile.
const None = "none"

const (
	version      = 1
	settingsFile = "profile.json"
)

// ErrMissing means that no profile has the name.
var ErrMissing = errors.New("there is no profile")

// Profile is one login.
type Profile struct {
	Name string `json:"-"`
	Dir  string `json:"-"`

	Version   int      `json:"version"`
	Cluster   string   `json:"cluster"`
	ClusterID string   `json:"cluster_id,omitempty"`
	Principal string   `json:"principal"`
	Endpoints []string `json:"endpoints"`
	URLs      []string `json:"urls"`
	// FollowMembers lets commands replace Endpoints with the addresses of the current members. The addresses in Fixed always
	// stay in Endpoints, behind those of the members.
	FollowMembers bool     `json:"follow_members"`
	Fixed         []string `json:"fixed_endpoints,omitempty"`
	// Changed is when Endpoints last changed.
	Changed time.Time `json:"changed,omitzero"`
}

// CAFile holds the authorities of the cluster.
func (p Profile) CAFile() string { return filepath.Join(p.Dir, "ca.crt") }

// TokenFile holds the token.
func (p Profile) TokenFile() string { return filepath.Join(p.Dir, "token") }

// validName is a constant: a name is one harmless element of a path on every system.
var validName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// CheckName refuses a name that a profile cannot have.
func CheckName(name string) error {
	if name == None {
		return fmt.Errorf("the name %s means no profile, so no profile can have it", None)
	}
	if !validName.MatchString(name) || !filepath.IsLocal(name) {
		return fmt.Errorf("%.80q is no name for a profile: use at most 64 letters, digits, dots, - and _, and begin with a letter or digit",
			invite.Redact(name))
	}
	return nil
}

func (p *Profile) readSettings() error {
	path := filepath.Join(p.Dir, settingsFile)
	text, err := ReadTokenFile(path) // an editor may have added a byte order mark
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w %s in %s", ErrMissing, p.Name, filepath.Dir(p.Dir))
	}
	if err != nil {
		return p.damaged(errors.Unwrap(err))
	}
	if err := json.Unmarshal([]byte(text), p); err != nil {
		return p.damaged(fmt.Errorf("%s: %w", path, err))
	}
	if p.Version != version {
		return p.damaged(fmt.Errorf("%s has version %d, and this raftboard reads version %d", path, p.Version, version))
	}
	if len(p.Endpoints) == 0 {
		return p.damaged(fmt.Errorf("%s names no endpoints", path))
	}
	for _, addr := range p.Endpoints {
		if _, port, _ := net.SplitHostPort(addr); port == "" {
			return p.damaged(fmt.Errorf("%s: the endpoint %q is not host:port", path, invite.Redact(addr)))
		}
	}
	return nil
}

// Check reports a missing or damaged token or authority.
func (p Profile) Check() error {
	if _, err := certs.Read(p.CAFile()); err != nil {
		return p.damaged(err)
	}
	if _, err := p.TokenID(); err != nil {
		return p.damaged(err)
	}
	return nil
}

func (p Profile) damaged(cause error) error {
	return fmt.Errorf("the profile %s cannot be used: %w", p.Name, cause)
}

// tokenForm is a constant: a token, with its ID as a group. The ID is the public part.
var tokenForm = lazyregexp.New(`^rbt_([a-z0-9]+)_[!-~]+$`)

// TokenID is the ID by which an operator revokes the token.
func (p Profile) TokenID() (string, error) {
	token, err := ReadTokenFile(p.TokenFile())
	if err != nil {
		return "", err
	}
	parts := tokenForm.FindStringSubmatch(token)
	if parts == nil {
		return "", fmt.Errorf("%s holds no token", p.TokenFile())
	}
	return parts[1], nil
}

// Exposed tells whether the mode of the token's file lets other users read it. Windows has no such modes.
func (p Profile) Exposed() bool {
	info, err := os.Stat(p.TokenFile())
	return err == nil && runtime.GOOS != "windows" && info.Mode().Perm()&0o044 != 0
}

// Trusts tells whether the profile has every authority of a file. Only then may its token go to servers that the file vouches for.
func (p Profile) Trusts(caFile string) bool {
	own, _ := certs.Read(p.CAFile()) // what cannot be read vouches for nobody
	given, _ := certs.Read(caFile)
	for _, authority := range given {
		if !slices.ContainsFunc(own, func(c *x509.Certificate) bool { return bytes.Equal(c.Raw, authority.Raw) }) {
			return false
		}
	}
	return len(given) > 0
}

// Foreign tells whether a file holds authorities, and none of the profile's. While an authority is replaced, the files of
// one cluster differ but overlap.
func (p Profile) Foreign(caFile string) bool {
	// Whoever uses the file reports it if it cannot be read.
	given, _ := certs.Read(caFile)
	return len(given) > 0 && !slices.ContainsFunc(given, func(c *x509.Certificate) bool { return p.hasAuthority(sha256.Sum256(c.Raw)) })
}

func (p Profile) hasAuthority(hash [sha256.Size]byte) bool {
	// Check reports a file that cannot be read.
	own, _ := certs.Read(p.CAFile())
	return slices.ContainsFunc(own, func(c *x509.Certificate) bool { return sha256.Sum256(c.Raw) == hash })
}

// CheckLoginVariable is for a profile that is used only because it is the current one. It refuses the profile if RAFTBOARD_LOGIN
// holds a login string for another cluster. The Python client would use that other cluster, so the two would disagree.
func (p Profile) CheckLoginVariable() error {
	login, unfit := invite.Parse(os.Getenv("RAFTBOARD_LOGIN"), invite.Login)
	// A string with the profile's own token is accepted, although it may pin an authority that has been replaced since.
	token, _ := ReadTokenFile(p.TokenFile())
	if unfit != nil || login.Token == token {
		return nil
	}
	if !p.hasAuthority(login.Pin) || login.Cluster != p.Cluster {
		return fmt.Errorf("RAFTBOARD_LOGIN is for another cluster than the current profile, %s", p.Name)
	}
	return nil
}
