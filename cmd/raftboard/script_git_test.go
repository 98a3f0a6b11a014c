package main

import (
	"context"
	"encoding/json"
	"io/fs"
	"maps"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// cmdClones makes repositories, and puts the programs of testdata/git on the PATH. The scripts land on the branch agents.
func cmdClones(ts *testscript.TestScript, _ bool, _ []string) {
	ts.Setenv("PATH", ts.Getenv("REPO")+"/cmd/raftboard/testdata/git:"+ts.Getenv("PATH"))
	ts.Setenv("HOME", ts.Getenv("WORK"))
	ts.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	ts.Setenv("GIT_CEILING_DIRECTORIES", filepath.Dir(ts.Getenv("WORK")))
	ts.Setenv("RAFTBOARD_TREES", ts.MkAbs("work trees"))
	ts.Setenv("REMOTE", ts.MkAbs("remote.git"))
	ts.Check(ts.Exec("make-clones"))
	ts.Check(ts.Chdir("clone"))
}

// cmdLands posts a line of shell as an item, and works on it: [!] lands KEY LINE [FLAGS].
func cmdLands(ts *testscript.TestScript, parks bool, args []string) {
	ts.Check(ts.Exec("raftboard", "post", "--text", "--", args[0], args[1]))
	cmdWorks(ts, parks, append(args[:1:1], args[2:]...))
}

// cmdWorks runs a worker, which must leave the checkout as it was, and no work tree: [!] works PATTERN [FLAGS].
// With !, it must exit with 4, and no item may land.
func cmdWorks(ts *testscript.TestScript, parks bool, args []string) {
	landed := func() string {
		return remoteSays(ts, "log", "--glob=refs/heads/agents*", "--grep=^Raftboard-Item:", "--format=%H")
	}
	status, checkout, commits := "0", checkoutOf(ts), ""
	if parks {
		status, commits = "4", landed()
	}
	defaults := slices.DeleteFunc([]string{"--git=agents", "--until-empty=true", "--ttl=5m", "--max-attempts=1", "--retry-after=1ms"}, func(flag string) bool {
		name, _, _ := strings.Cut(flag, "=")
		return slices.ContainsFunc(args, func(arg string) bool { return arg == name || strings.HasPrefix(arg, name+"=") })
	})
	cmdExits(ts, false, slices.Concat([]string{status, "raftboard", "work"}, defaults, args, []string{"--", "sh", "-e"}))
	if parks && landed() != commits {
		ts.Fatalf("an item has landed")
	}
	if now := checkoutOf(ts); !maps.Equal(now, checkout) {
		ts.Fatalf("the checkout was %q\nand is %q", checkout, now)
	}
	for _, dir := range []string{ts.Getenv("RAFTBOARD_TREES"), ".git/worktrees", ".git/raftboard"} {
		if left, _ := os.ReadDir(ts.MkAbs(dir)); len(left) > 0 {
			ts.Fatalf("%s still holds %v", dir, left)
		}
	}
}

func checkoutOf(ts *testscript.TestScript) map[string]string {
	files := map[string]string{}
	read := func(name string) {
		if content, err := os.ReadFile(ts.MkAbs(name)); err == nil {
			files[name] = string(content)
		}
	}
	for name := range strings.FieldsSeq("HEAD FETCH_HEAD index config logs/HEAD refs/heads/main logs/refs/stash") {
		read(".git/" + name)
	}
	ts.Check(fs.WalkDir(os.DirFS(ts.MkAbs(".")), ".", func(name string, entry fs.DirEntry, err error) error {
		if read(name); name == ".git" && entry.IsDir() {
			return fs.SkipDir
		}
		return err
	}))
	return files
}

// remoteSays leaves the script's stdout and stderr alone.
func remoteSays(ts *testscript.TestScript, args ...string) string {
	git := exec.Command("git", args...)
	git.Env = []string{"GIT_CONFIG_NOSYSTEM=1", "GIT_DIR=" + ts.Getenv("REMOTE")}
	out, err := git.CombinedOutput()
	if err != nil {
		ts.Fatalf("git %q: %v: %s", args, err, out)
	}
	return string(out)
}

// cmdChanged wants a commit of the remote to change exactly these files: changed COMMIT FILE….
func cmdChanged(ts *testscript.TestScript, _ bool, args []string) {
	if got := remoteSays(ts, "diff-tree", "-r", "-z", "--name-only", "--no-commit-id", args[0], "--"); got != strings.Join(args[1:], "\x00")+"\x00" {
		ts.Fatalf("it changes %q", strings.Split(got, "\x00"))
	}
}

// cmdGitServer serves the remote to ada, whose password is sesame: gitserver NAME.
func cmdGitServer(ts *testscript.TestScript, _ bool, args []string) {
	git, err := exec.LookPath("git")
	ts.Check(err)
	backend := &cgi.Handler{Path: git, Args: []string{"http-backend"},
		Env: []string{"GIT_PROJECT_ROOT=" + ts.Getenv("WORK"), "GIT_HTTP_EXPORT_ALL=1", "GIT_CONFIG_NOSYSTEM=1", "REMOTE_USER=ada"}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, public := strings.CutPrefix(r.URL.Path, "/public") // there, anybody may fetch
		if _, password, _ := r.BasicAuth(); password != "sesame" && (!public || strings.Contains(r.RequestURI, "receive-pack")) {
			w.Header().Set("WWW-Authenticate", `Basic realm="git"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		r.URL.Path = path
		backend.ServeHTTP(w, r)
	}))
	ts.Defer(server.Close)
	ts.Setenv(args[0], server.Listener.Addr().String())
}

// cmdSetTip changes the board's tip, as any writer can: settip FIELD=VALUE….
func cmdSetTip(ts *testscript.TestScript, _ bool, args []string) {
	ctx := context.Background()
	c, err := client.Dial(client.Config{Endpoints: []string{ts.Getenv("RAFTBOARD_ENDPOINTS")}, As: "stranger"})
	ts.Check(err)
	defer func() { _ = c.Close() }()
	board, tip := c.Board("default"), map[string]any{}
	got, _, err := board.Review(ctx, &wirepb.ReviewQuery{Pointer: "git/agents"}, client.ReadOptions{})
	ts.Check(err)
	move := &boardpb.MovePointer{Name: "git/agents", From: got.GetPointer().GetValue()}
	ts.Check(json.Unmarshal(move.From, &tip))
	for _, arg := range args {
		field, value, _ := strings.Cut(arg, "=")
		tip[field] = value
	}
	move.To, err = json.Marshal(tip)
	ts.Check(err)
	res, err := board.Txn(ctx, nil, []*boardpb.TxnOp{{Op: &boardpb.TxnOp_MovePointer{MovePointer: move}}})
	if res.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
		ts.Fatalf("%v, %v", res, err)
	}
}
