package enroll

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/internal/platform"
	"raftboard/node"
	"raftboard/transport/certs"
)

const dirName = "tls"

// Store is the path of a node's data directory. Its methods manage the certificates and keys in the folder tls there.
type Store string

// Record is what a node remembers of how it enrolled.
type Record struct {
	Founder    bool     `json:"founder,omitempty"`
	Credential string   `json:"credential,omitempty"` // the ID of the join string that admitted it
	Members    []string `json:"members,omitempty"`    // where it finds the cluster until it is a member
	Address    string   `json:"address,omitempty"`    // the IP address that it chose to advertise

	HasDevTokens bool `json:"has_dev_tokens,omitempty"` // it was adopted from raftboard dev, and has not revoked the tokens of that time yet
}

// Dir is where the files are.
func (s Store) Dir() string { return filepath.Join(string(s), dirName) }

// Paths names the files that TLS needs.
func (s Store) Paths() certs.Paths {
	return certs.Paths{Cert: s.file("node.crt"), Key: s.file("node.key"), CA: s.file(certs.AuthorityName + ".crt")}
}

func (s Store) file(name string) string { return filepath.Join(s.Dir(), name) }
func (s Store) keyFile() string         { return s.file(certs.AuthorityName + ".key") }
func (s Store) recordFile() string      { return s.file("enrollment.json") }

// HasAuthority tells whether the directory holds the key of an authority.
func (s Store) HasAuthority() bool { return exists(s.keyFile()) }

// Enrolled tells whether the directory holds that key, or has held it.
func (s Store) Enrolled() bool { return s.HasAuthority() || exists(s.recordFile()) }

// exists also returns true if this user may not look at the file. The caller then goes on to open it, and gets an error about the
// permissions.
func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil || errors.Is(err, fs.ErrPermission)
}

// Authority reads the authority whose key the directory holds now.
func (s Store) Authority() (*certs.Authority, error) { return certs.OpenAuthority(s.Dir()) }

// Trusts tells whether the authority with this SHA-256 is among the trusted ones.
func (s Store) Trusts(pin [sha256.Size]byte) (bool, error) {
	bundle, err := certs.Read(s.Paths().CA)
	return slices.ContainsFunc(bundle, func(c *x509.Certificate) bool { return sha256.Sum256(c.Raw) == pin }), err
}

// Record reads how the node enrolled. The result is empty for a node whose operator put the authority in place.
func (s Store) Record() (r Record, err error) {
	text, err := os.ReadFile(s.recordFile())
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		return r, fmt.Errorf("%s: %w", s.recordFile(), err)
	}
	return r, nil
}

// SaveRecord replaces the record.
func (s Store) SaveRecord(r Record) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return node.ReplaceFile(s.recordFile(), append(text, '\n'))
}

// Found founds a new cluster: it creates the cluster's certificate authority.
func (s Store) Found(r Record) error {
	// OpenSSL and browsers find an issuer by its name, so each cluster's authority gets a random one. The name has spaces, so
	// that it cannot be a node's name.
	authority, err := certs.NewBackdatedAuthority("raftboard authority "+strings.ToLower(rand.Text()[:8]), clockTolerance)
	if err != nil {
		return err
	}
	return s.Install(r, authority.Pair)
}

// Install stores an authority. It writes the key last, because the key marks the work as complete: after a crash before that, the
// next start begins again.
func (s Store) Install(r Record, authority certs.Pair) error {
	if err := platform.MakeDirs(s.Dir(), 0o700); err != nil {
		return err
	}
	// Give the folder to the owner of the data directory. The files in it then get that owner too, so the node's own user can
	// still start the node after root has run it.
	if err := platform.GiveToDirectoryOwner(string(s), dirName); err != nil {
		return err
	}
	if err := os.Remove(s.keyFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := s.SaveRecord(r); err != nil {
		return err
	}
	if err := node.ReplaceFile(s.Paths().CA, authority.Cert); err != nil {
		return err
	}
	return node.ReplaceFile(s.keyFile(), authority.Key)
}
