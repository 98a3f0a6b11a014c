package profile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"raftboard/client/worker/workpath"
	"raftboard/internal/platform"
)

// Variable names the profile to use in place of the current one.
const Variable = "RAFTBOARD_PROFILE"

// Store is the directory of a user's profiles. The empty Store is that of a user without a home, and holds none.
type Store string

var errNoHome = errors.New("you have no home directory for profiles: set RAFTBOARD_CONFIG_DIR")

// UserStore finds the directory, which need not exist.
func UserStore() Store {
	dir := strings.TrimSpace(os.Getenv("RAFTBOARD_CONFIG_DIR"))
	if dir == "" {
		base := strings.TrimSpace(os.Getenv("XDG_CONFIG_HOME"))
		home, err := os.UserHomeDir()
		if base == "" && err != nil {
			return ""
		}
		dir = filepath.Join(cmp.Or(base, filepath.Join(home, ".config")), "raftboard")
	}
	if whole, err := filepath.Abs(dir); err == nil { // children may run in another directory
		dir = whole
	}
	return Store(dir)
}

func (s Store) currentFile() string { return filepath.Join(string(s), "current") }

func (s Store) profilesDir() string { return filepath.Join(string(s), "profiles") }

func (s Store) locate(name string) (Profile, error) {
	if s == "" {
		return Profile{}, errNoHome
	}
	if err := CheckName(name); err != nil {
		return Profile{}, err
	}
	name = workpath.AsOnDisk(s.profilesDir(), name)
	return Profile{Name: name, Dir: filepath.Join(s.profilesDir(), name)}, nil
}

// locateExactly is like locate, but refuses a name that the disk takes for another profile's name, as a disk that ignores case may
// do. A login or logout must not touch that other profile's files.
func (s Store) locateExactly(name string) (Profile, error) {
	p, err := s.locate(name)
	if err != nil {
		return p, err
	}
	if err := workpath.NamesIn(s.profilesDir()).Add(name); err != nil {
		return p, fmt.Errorf("%q cannot name a profile here, because %w", name, err)
	}
	return p, nil
}

// Current is the name of the current profile, or "". A directory that cannot be entered has none, because under
// sudo -u and in containers HOME is often another user's.
func (s Store) Current() (string, error) {
	if _, err := os.Stat(s.currentFile()); s == "" || err != nil {
		return "", nil
	}
	name, err := ReadTokenFile(s.currentFile())
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && (name == "" || name == None):
		return "", nil
	case err != nil:
		return "", fmt.Errorf("the name of the current profile cannot be read: %w", errors.Unwrap(err))
	}
	if err := CheckName(name); err != nil {
		return "", fmt.Errorf("%s: %w", s.currentFile(), err)
	}
	return workpath.AsOnDisk(s.profilesDir(), name), nil
}

// Selected returns the profile to use, given the name that the user chose, or "" for no choice. It
// returns "" for no profile.
func (s Store) Selected(named string) (string, error) {
	switch named {
	case None:
		return "", nil
	case "":
		return s.Current()
	}
	return named, nil
}

// Read returns the settings of a profile, without a look at its other files.
func (s Store) Read(name string) (Profile, error) {
	p, err := s.locate(name)
	if err == nil {
		err = p.readSettings()
	}
	return p, err
}

// Open returns a profile that is fit for use.
func (s Store) Open(name string) (Profile, error) {
	p, err := s.Read(name)
	if err == nil {
		err = p.Check()
	}
	return p, err
}

// Names lists the profiles in order, damaged ones too.
func (s Store) Names() (names []string, err error) {
	if s == "" {
		return nil, nil
	}
	entries, err := os.ReadDir(s.profilesDir())
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) { // some services have /dev/null for a home
		return nil, nil
	}
	for _, e := range entries {
		if CheckName(e.Name()) == nil && !e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Save creates or replaces the profile p.Name, and returns it with its directory.
func (s Store) Save(p Profile, authorities []byte, token string) (Profile, error) {
	at, err := s.locateExactly(p.Name)
	if err != nil {
		return p, err
	}
	p.Dir = at.Dir
	p.Version = version
	p.Changed = time.Now()
	if err := platform.MakeDirs(p.Dir, 0o700); err != nil {
		return p, err
	}
	_ = os.Chmod(p.Dir, 0o700) // it may have existed; some file systems have no modes
	// If the profile held a login to another cluster, its token is emptied first. The settings follow, and the new token comes
	// last. In this order, no reader takes the token or the authority of one cluster for those of another.
	if _, statErr := os.Stat(p.TokenFile()); statErr == nil && p.CheckCluster() != nil {
		if err := replaceFile(p.TokenFile(), nil); err != nil {
			return p, err
		}
	}
	if err := p.writeSettings(); err != nil {
		return p, err
	}
	if err := replaceFile(p.CAFile(), authorities); err != nil {
		return p, err
	}
	return p, replaceFile(p.TokenFile(), []byte(token+"\n"))
}

// Use makes a profile the current one. With None, no profile is current.
func (s Store) Use(name string) error {
	if name != None {
		if _, err := s.Open(name); err != nil {
			return err
		}
		return replaceFile(s.currentFile(), []byte(name+"\n"))
	}
	if s == "" {
		return nil
	}
	if err := os.Remove(s.currentFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Remove deletes a profile, even a damaged one. If it was the current profile, no other takes its place: the next command must not
// go to a cluster that the user did not choose.
func (s Store) Remove(name string) error {
	p, err := s.locateExactly(name)
	if err != nil {
		return err
	}
	if current, _ := s.Current(); current == name {
		err = s.Use(None)
	} else if _, statErr := os.Lstat(p.Dir); errors.Is(statErr, fs.ErrNotExist) {
		return fmt.Errorf("%w %s in %s", ErrMissing, name, s.profilesDir())
	}
	return errors.Join(err, os.RemoveAll(p.Dir))
}

// age is the time since the settings were written.
func (p Profile) age() time.Duration {
	info, err := os.Stat(filepath.Join(p.Dir, settingsFile))
	if err != nil {
		return 0
	}
	return time.Since(info.ModTime())
}

// writable tells whether Readdress can succeed, which it cannot in a read-only home or a mounted secret.
func (p Profile) writable() bool {
	f, err := os.CreateTemp(p.Dir, ".new-*")
	return err == nil && errors.Join(f.Close(), os.Remove(f.Name())) == nil
}

// Readdress stores new addresses, unless FollowMembers is off or a login has meanwhile given the name to another cluster.
func (p Profile) Readdress(endpoints, urls []string) error {
	now := Profile{Name: p.Name, Dir: p.Dir}
	if err := now.readSettings(); err != nil || now.ClusterID != p.ClusterID || !now.FollowMembers {
		return err
	}
	if !slices.Equal(now.Endpoints, endpoints) {
		now.Changed = time.Now()
	}
	now.Endpoints, now.URLs = endpoints, urls
	return now.writeSettings()
}

func (p Profile) writeSettings() error {
	p.URLs = append([]string{}, p.URLs...) // a list even if it is empty
	text, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(p.Dir, settingsFile), append(text, '\n'))
}

// replaceFile keeps the file's owner, so that a command under sudo does not lock the user out.
func replaceFile(path string, data []byte) error {
	return platform.WholeFile{Path: path, Fill: func(f *os.File) error {
		if err := platform.Inherit(f, path); err != nil {
			return err
		}
		_ = f.Chmod(0o600) // in place of an inherited mode; some file systems have no modes
		_, err := f.Write(data)
		return err
	}}.Write()
}
