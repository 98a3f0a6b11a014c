package profile_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"raftboard/client/profile"
	"raftboard/internal/testing/needs"
	"raftboard/transport/certs"
)

const token = "rbt_abcdefgh_SECRETSECRET"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func saved(t *testing.T) (profile.Store, profile.Profile, []byte) {
	t.Helper()
	dir := t.TempDir()
	authority, err := certs.NewAuthority("test")
	must(t, err)
	must(t, authority.WriteBundle(filepath.Join(dir, "ca.crt")))
	bundle, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	must(t, err)
	store := profile.Store(filepath.Join(dir, "config"))
	p, err := store.Save(profile.Profile{Name: "prod", ClusterID: "one", Endpoints: []string{"n1:8970"}, FollowMembers: true}, bundle, token)
	must(t, err)
	return store, p, bundle
}

func TestTheDirectoryFollowsTheVariables(t *testing.T) {
	for want, env := range map[profile.Store][3]string{
		"/own": {"/own", "/xdg", "/home"}, "/xdg/raftboard": {"", "/xdg", "/home"}, "/home/.config/raftboard": {"", "", "/home"}, "": {},
	} {
		for i, name := range []string{"RAFTBOARD_CONFIG_DIR", "XDG_CONFIG_HOME", "HOME"} {
			t.Setenv(name, env[i])
		}
		t.Setenv("USERPROFILE", env[2])
		if want != "" { // Windows adds a drive
			whole, err := filepath.Abs(string(want))
			must(t, err)
			want = profile.Store(whole)
		}
		if got := profile.UserStore(); got != want {
			t.Errorf("%q: got %q, want %q", env, got, want)
		}
	}
}

func TestNoNameLeavesTheDirectory(t *testing.T) {
	store, p, bundle := saved(t)
	for _, name := range []string{"", ".", "..", "../x", "prod/..", `a\b`, "/etc", "-x", "a\n", "none", strings.Repeat("a", 65)} {
		p.Name = name
		_, saving := store.Save(p, bundle, token)
		_, opening := store.Open(name)
		if saving == nil || opening == nil || store.Remove(name) == nil {
			t.Errorf("%q was accepted", name)
		}
	}
	if names, err := store.Names(); err != nil || !slices.Equal(names, []string{"prod"}) {
		t.Errorf("the store holds %v (%v)", names, err)
	}
	must(t, os.WriteFile(filepath.Join(string(store), "current"), []byte("../x\n"), 0o600))
	if name, err := store.Current(); err == nil {
		t.Errorf("the current profile is %q", name)
	}
}

func TestEachDamagedFileIsReportedWithoutTheToken(t *testing.T) {
	for _, damage := range [][2]string{{"token", ""}, {"token", token + " x"}, {"ca.crt", token}, {"profile.json", "{"},
		{"profile.json", `{"version":2,"endpoints":["n1:8970"]}`}, {"profile.json", `{"version":1}`},
		{"profile.json", `{"version":1,"endpoints":["` + token + `"]}`}} {
		store, p, _ := saved(t)
		must(t, os.WriteFile(filepath.Join(p.Dir, damage[0]), []byte(damage[1]), 0o600))
		_, err := store.Open("prod")
		if err == nil || errors.Is(err, profile.ErrMissing) || !strings.Contains(err.Error(), damage[0]) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%q: %v", damage, err)
		}
	}
}

func TestFilesThatAnEditorSavedAreRead(t *testing.T) {
	store, p, _ := saved(t)
	must(t, os.WriteFile(filepath.Join(p.Dir, "profile.json"), []byte("\ufeff{\"version\":1,\r\n\"later\":1,\"endpoints\":[\"n2:1\"]}\r\n"), 0o600))
	must(t, os.WriteFile(filepath.Join(string(store), "current"), []byte("\ufeffprod\r\n"), 0o600))
	name, err := store.Current()
	must(t, err)
	if p, err = store.Open(name); err != nil || p.Endpoints[0] != "n2:1" {
		t.Errorf("got %v, %v", p, err)
	}
}

func TestAReaderNeverMeetsHalfALogin(t *testing.T) {
	store, p, bundle := saved(t)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 3 {
				_, saving := store.Save(p, bundle, token)
				_, opening := store.Open("prod")
				if err := errors.Join(saving, opening, store.Use("prod")); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

func TestAnOldCommandDoesNotReaddressANewLogin(t *testing.T) {
	store, old, bundle := saved(t)
	_, err := store.Save(profile.Profile{Name: "prod", ClusterID: "two", Endpoints: []string{"m1:8970"}, FollowMembers: true}, bundle, token)
	must(t, err)
	must(t, old.Readdress([]string{"n2:8970"}, nil))
	if p, err := store.Read("prod"); err != nil || p.Endpoints[0] != "m1:8970" {
		t.Errorf("got %v, %v", p.Endpoints, err)
	}
}

func TestARunningClientFollowsOnlyTheLoginsToItsCluster(t *testing.T) {
	store, p, bundle := saved(t)
	current, err := p.FollowToken()
	must(t, err)
	for _, step := range []struct{ cluster, saved, want string }{{"one", "b", "b"}, {"two", "c", "b"}, {"one", "d", "d"}} {
		next := p
		next.ClusterID = step.cluster // under the same authority
		_, err := store.Save(next, bundle, token+step.saved)
		must(t, err)
		if got, err := current(); got != token+step.want {
			t.Errorf("after the login %v: %q, %v", step, got, err)
		}
	}
}

func TestALoginOrLogoutUnderASimilarNameLeavesAProfileAlone(t *testing.T) {
	store, _, bundle := saved(t)
	for _, name := range []string{"Prod", "prod."} {
		_, saving := store.Save(profile.Profile{Name: name, ClusterID: "two", Endpoints: []string{"n2:8970"}}, bundle, token)
		removing := store.Remove(name)
		if p, err := store.Open("prod"); err != nil || p.ClusterID != "one" {
			t.Fatal(name, p, err, saving, removing)
		}
	}
}

func TestAProfileCanBeUsedInAnyCaseThatTheDiskAccepts(t *testing.T) {
	store, _, _ := saved(t)
	err := store.Use("Prod")
	if current, _ := store.Current(); (current == "prod") != needs.OneName(t, "a", "A") {
		t.Fatal(current, err)
	}
}
