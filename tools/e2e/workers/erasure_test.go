//go:build workers

package workers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"raftboard/client"
	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
)

// customer are the patterns of the keys that the tests erase.
const customer = "'findings/acme/**' 'notes/acme/**' 'claims/acme/**'"

// An erasureStage is three secured nodes with a shared store and scheduled backups, and the login of an operator.
type erasureStage struct {
	*stage
	env []string
}

func newErasureStage(t *testing.T) erasureStage {
	s := erasureStage{stage: &stage{t: t, dir: t.TempDir()}}
	s.check(os.Mkdir(filepath.Join(s.dir, "store"), 0o700))
	var err error
	s.cluster, err = localcluster.Start(t.Context(), localcluster.Options{Binary: "raftboard", Dir: s.dir, Nodes: 3, TLS: true, Auth: "token",
		As: "lead", HTTP: true, Say: func(_, _ string) {}, Flags: []string{"--attachments", filepath.Join(s.dir, "store"), "--backup-every", "1m"}})
	t.Cleanup(s.cluster.Close)
	s.check(err)
	s.check(s.cluster.AwaitLevel(t.Context()))
	s.board = s.cluster.Client.Board("default")
	roles := []boardpb.Role{boardpb.Role_ROLE_OPERATOR, boardpb.Role_ROLE_ORCHESTRATOR}
	_, token, err := s.cluster.Client.CreateCredential(t.Context(), &boardpb.Credential{Principal: "ann", Roles: roles}, 0)
	s.check(err)
	s.env = append(s.login("ann", "--role", "operator,orchestrator"), "RAFTBOARD_TIMEOUT=1m", "PYTHONPATH=from-wheel",
		"TOKEN="+token, "CACERT="+s.cluster.CACert, "BOARD=https://"+s.cluster.Nodes[0].HTTP+"/v1/boards/default")
	s.run("raftboard board settings 'notes/**:mode=shared'")
	s.run("raftboard trigger add verify --on 'findings/**' --post claims/verify/")
	s.run("raftboard trigger add notify --on 'claims/acme/**' --event parked --post claims/notify/")
	s.run("raftboard trigger add asked --on '*' --event question --post claims/asked/")
	return s
}

// try returns what a command prints, on stdout and on stderr, with its exit code.
func (s erasureStage) try(line string) (stdout, stderr string, code int) {
	var out, said bytes.Buffer
	cmd := s.command(s.env, line)
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Run(); err != nil {
		if _, hasRun := errors.AsType[*exec.ExitError](err); !hasRun {
			s.t.Fatal(err)
		}
	}
	return out.String(), said.String(), cmd.ProcessState.ExitCode()
}

func (s erasureStage) run(line string) string {
	s.t.Helper()
	stdout, stderr, code := s.try(line)
	if code != 0 {
		s.t.Fatalf("%s exited with %d:\n%s%s", line, code, stdout, stderr)
	}
	return stdout
}

// awaitBackups returns when each node has a scheduled backup of all that is on the board now.
func (s erasureStage) awaitBackups() {
	var applied uint64
	for _, node := range s.cluster.Status(s.t.Context()).GetNodes() {
		applied = max(applied, node.Applied)
	}
	s.check(s.cluster.Await(s.t.Context(), 3*time.Minute, "a node has taken no backup", func() bool {
		backedUp := 0
		for _, node := range s.cluster.Status(s.t.Context()).GetNodes() {
			if slices.ContainsFunc(node.GetBackups().GetIndexes(), func(index uint64) bool { return index >= applied }) {
				backedUp++
			}
		}
		return backedUp == len(s.cluster.Nodes)
	}))
}

// searchOnEachNode makes each node build its index, and returns what they find.
func (s erasureStage) searchOnEachNode(words string) (hits string) {
	for _, node := range s.cluster.Nodes {
		stdout, _, _ := s.try("raftboard search -o name --endpoints " + node.GRPC + " '" + words + "'")
		hits += stdout
	}
	return hits
}

func (s erasureStage) writeGoMarkers() (markers []string) {
	ctx := s.t.Context()
	_, err := s.board.Append(ctx, "findings/acme/go", []byte(`"zqgoappended"`), client.AppendOptions{Summary: "zqgosummary"})
	s.check(err)
	_, err = s.board.Set(ctx, "claims/acme/go", []byte(`"zqgoinput"`), client.SetOptions{})
	s.check(err)
	s.check(s.board.Work(ctx, client.WorkOptions{Pattern: "claims/acme/go", UntilEmpty: true}, func(ctx context.Context, lease *client.Lease) (client.Done, error) {
		lease.Logger().Warn("zqgolog")
		_, err := lease.Step(ctx, "plan", func(ctx context.Context) ([]byte, error) {
			return []byte(`"zqgostep"`), lease.Emit(ctx, []byte(`"zqgopiece"`))
		})
		return client.Done{Result: []byte(`"zqgoresult"`)}, err
	}))
	return []string{"zqgoappended", "zqgosummary", "zqgoinput", "zqgolog", "zqgostep", "zqgopiece", "zqgoresult"}
}

func TestNoMarkerFromAnyInterfaceOutlastsAnErasure(t *testing.T) {
	t.Parallel()
	s := newErasureStage(t)
	markers, refs := s.writeGoMarkers(), []string(nil)
	for program, script := range map[string]string{"sh": "markers.sh", "python": "markers.py", "node": "markers.js"} {
		source, err := os.ReadFile(filepath.Join("testdata", script))
		s.check(err)
		markers = append(markers, regexp.MustCompile(markerForm).FindAllString(string(source), -1)...)
		refs = append(refs, strings.Fields(s.run(program+" "+script))...)
	}
	if s.searchOnEachNode("zqshlarge") == "" {
		t.Error("no search finds a marker before the erasure")
	}
	s.awaitBackups()
	s.wantOnDisk(markers)

	s.run("raftboard erase --yes --wait --backups " + customer + " " + strings.Join(refs, " "))
	s.run("raftboard snapshot save " + filepath.Join(s.dir, "new.snap"))
	s.wantNoMarker()
	if hits := s.searchOnEachNode("zqshlarge zqshmistake zqpymessage"); hits != "" {
		t.Errorf("a search still finds %s", hits)
	}
	if rest := s.run("raftboard get findings/shared@1 --text") + s.run("raftboard get findings/shared@3 --text"); rest != "stays before\nstays after\n" {
		t.Errorf("the neighbours of an erased entry are %q", rest)
	}
}

// A load is the work of other customers. It remembers each write that was acknowledged.
type load struct {
	stop    func()
	written sync.Map // values by key
}

func (s erasureStage) startLoad() *load {
	ctx, cancel := context.WithCancel(s.t.Context())
	var writers sync.WaitGroup
	l := &load{stop: func() { cancel(); writers.Wait() }}
	s.t.Cleanup(l.stop)
	for w := range 4 {
		writers.Go(func() {
			for n, pace := 0, time.Tick(20*time.Millisecond); ctx.Err() == nil; n++ {
				key := fmt.Sprintf("notes/other/%d-%d", w, n)
				value := fmt.Sprintf("%q", strings.Repeat(key, 1+n%100)) // about half go into the file of values
				if _, err := s.board.Set(ctx, key, []byte(value), client.SetOptions{}); err == nil {
					l.written.Store(key, value)
				}
				<-pace
			}
		})
	}
	return l
}

func (s erasureStage) wantLoadStored(l *load) {
	l.stop()
	count := 0
	l.written.Range(func(key, value any) bool {
		count++
		got := s.item(key.(string)).GetEntry().GetValue()
		if string(got) != value {
			s.t.Errorf("%s has %.60s, want %.60s", key, got, value)
		}
		return string(got) == value
	})
	if count < 100 {
		s.t.Errorf("only %d writes went through", count)
	}
}

func TestACustomerIsErasedUnderLoadWithANodeDownAndALateResult(t *testing.T) {
	t.Parallel()
	s := newErasureStage(t)
	ctx := t.Context()
	for _, name := range []string{"acme", "stays"} {
		word := map[string]string{"acme": "zqgo", "stays": "plain"}[name]
		s.run(fmt.Sprintf(`sh -ec 'seq -f "%[2]sinput %%g" 200 | raftboard post --from - --key "claims/%[1]s/{@row}"
			raftboard work "claims/%[1]s/*" --until-empty -j 4 -q -- sed s/input/result/
			seq -f "%[2]sfinding %%g" 200 | raftboard append "findings/%[1]s/{@row}" --from -
			raftboard set notes/%[1]s/profile "%[2]sprofile $(seq 600)" --text
			raftboard post claims/%[1]s/running %[2]srunning --text'`, name, word))
	}
	claim := func(key string) (handle string) {
		answer := s.run(`curl -fsS --cacert "$CACERT" -H "Authorization: Bearer $TOKEN" "$BOARD/claims" -d '{"ttl_ms":600000,"key":"` + key + `"}'`)
		return regexp.MustCompile(`"lease":"([^"]+)"`).FindStringSubmatch(answer)[1]
	}
	complete := func(handle, result string) (code int) {
		_, _, code = s.try(`curl -fsS --cacert "$CACERT" -H "Authorization: Bearer $TOKEN" "$BOARD/claims/` + handle + `/complete" -d '{"result":"` + result + `"}'`)
		return code
	}
	doomed, spared := claim("claims/acme/running"), claim("claims/stays/running")
	others := func() []string {
		dump := s.run(`sh -ec 'for space in findings notes claims; do raftboard dump "$space/stays/**" -o jsonl; done'`)
		return strings.Split(regexp.MustCompile(`"expires_in_ms":\d+`).ReplaceAllString(dump, ""), "\n")
	}
	before, traffic := others(), s.startLoad()
	s.searchOnEachNode("zqgofinding")
	s.awaitBackups()
	s.wantOnDisk([]string{"zqgoinput", "zqgoresult", "zqgofinding", "zqgoprofile", "zqgorunning"})

	down := s.cluster.Nodes[2]
	down.Kill()
	_, stderr, code := s.try("raftboard erase --yes --wait=10s --backups " + customer)
	if code != 5 || !strings.Contains(stderr, "node "+down.Name+" may still hold") {
		t.Fatalf("with a node down, the wait exited with %d: %s", code, stderr)
	}
	s.check(s.cluster.Restart(down))
	s.check(s.cluster.AwaitBack(ctx, down))
	s.run(regexp.MustCompile(`raftboard erase --scrub-point \d+`).FindString(stderr))
	if complete(doomed, "zqgolate") == 0 { // it comes after the scrub, so only its refusal can keep it from the disks
		t.Error("the board has taken the result of an erased item")
	}
	s.run("raftboard snapshot save " + filepath.Join(s.dir, "new.snap"))
	s.wantNoMarker()

	if diff := cmp.Diff(before, others()); diff != "" {
		t.Errorf("the other customer's records have changed:\n%s", diff)
	}
	if complete(spared, "in time") != 0 {
		t.Error("another customer's job has lost its lease")
	}
	s.wantLoadStored(traffic)
}
