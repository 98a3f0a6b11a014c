//go:build medium || long

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/server"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/gateway"
	"raftboard/transport"
	"raftboard/transport/certs"
)

// pythonVariable names an interpreter, and so adds the Python client to the faces. CI sets it.
const pythonVariable = "TEST_PYTHON"

// attempt is one call by one caller, in terms that every face can express.
type attempt struct {
	token, as string
	tls       certs.Paths
	op        string // append, get, claim or file
	key, text string

	board string
	node  *transport.Server
}

func (a attempt) url() string { return "https://" + a.node.HTTPAddr() }

func (a attempt) value() string { return `"` + a.text + `"` }

func (a attempt) env() []string {
	return append((&cli.Globals{TLS: a.tls, Token: a.token}).SecureEnv(),
		"RAFTBOARD_AS="+a.as, "RAFTBOARD_BOARD="+a.board, "RAFTBOARD_ENDPOINTS="+a.node.GRPCAddr(), "RAFTBOARD_URL="+a.url())
}

// RoundTrip sends a request with the caller's credential, and turns a refusal into an error with its body.
func (a attempt) RoundTrip(r *http.Request) (*http.Response, error) {
	files, err := certs.OpenClient(a.tls)
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.Header.Set("Raftboard-Agent", "agent")
	if a.token != "" {
		r.Header.Set("Authorization", "Bearer "+a.token)
	}
	if a.as != "" {
		r.Header.Set("Raftboard-As", a.as)
	}
	resp, err := (&http.Transport{TLSClientConfig: files.Dialling(""), DisableKeepAlives: true, ForceAttemptHTTP2: true}).RoundTrip(r)
	if err == nil && resp.StatusCode >= 400 {
		body, _ := io.ReadAll(resp.Body)
		return nil, fmt.Errorf("%s", body)
	}
	return resp, err
}

func (a attempt) dial(t *testing.T) *client.Client {
	files, err := certs.OpenClient(a.tls)
	commandLine{T: t}.check(err)
	c, err := client.Dial(client.Config{Endpoints: []string{a.node.GRPCAddr()}, TLS: files.Fresh(""), Token: a.token, As: a.as})
	commandLine{T: t}.check(err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func byGo(t *testing.T, a attempt) (err error) {
	b, ctx := a.dial(t).Board(a.board), t.Context()
	switch a.op {
	case "append":
		_, err = b.Append(ctx, a.key, []byte(a.value()), client.AppendOptions{})
	case "get":
		_, _, err = b.Get(ctx, a.key, client.ReadOptions{})
	case "file":
		_, err = b.CreateFile(ctx, a.key, a.text, client.FileOptions{})
	case "claim":
		var loop *client.Loop
		if loop, err = b.OpenLoop(ctx, client.LoopOptions{}); err == nil {
			_, _, err = loop.Claim(ctx, a.key, client.ClaimOptions{})
		}
	}
	return err
}

func byCommandLine(t *testing.T, a attempt) error {
	args := map[string][]string{"append": {"append", a.key, a.value()}, "get": {"get", a.key}, "claim": {"claim", a.key},
		"file": {"files", "create", a.key, a.text}}[a.op]
	if _, stderr, status := raftboard(t, t.TempDir(), a.env(), args...); status != 0 {
		return fmt.Errorf("%s", stderr)
	}
	return nil
}

func byHTTP(t *testing.T, a attempt) error {
	call := map[string][3]string{
		"append": {"POST", "/append/" + a.key, a.value()},
		"get":    {"GET", "/keys/" + a.key},
		"claim":  {"POST", "/claims", fmt.Sprintf(`{"key":%q}`, a.key)},
		"file":   {"POST", "/memory", fmt.Sprintf(`{"command":"create","path":%q,"file_text":%q}`, a.key, a.text)},
	}[a.op]
	r, err := http.NewRequestWithContext(t.Context(), call[0], a.url()+"/v1/boards/"+a.board+call[1], strings.NewReader(call[2]))
	if err == nil {
		_, err = a.RoundTrip(r)
	}
	return err
}

func byMCP(t *testing.T, a attempt, over sdk.Transport) error {
	session, err := sdk.NewClient(&sdk.Implementation{Name: "test"}, nil).Connect(t.Context(), over, nil)
	if err != nil {
		return err
	}
	defer func() { _ = session.Close() }()
	call := map[string][2]string{
		"append": {"bb_append", fmt.Sprintf(`{"key":%q,"content":%q,"summary":"s"}`, a.key, a.text)},
		"get":    {"bb_read", fmt.Sprintf(`{"key":%q}`, a.key)},
		"claim":  {"bb_claim", fmt.Sprintf(`{"key":%q}`, a.key)},
		"file":   {"mem_create", fmt.Sprintf(`{"path":%q,"file_text":%q}`, a.key, a.text)},
	}[a.op]
	result, err := session.CallTool(t.Context(), &sdk.CallToolParams{Name: call[0], Arguments: json.RawMessage(call[1])})
	if err == nil && result.IsError {
		err = fmt.Errorf("%s", result.Content[0].(*sdk.TextContent).Text)
	}
	return err
}

func byMCPOverHTTP(t *testing.T, a attempt) error {
	return byMCP(t, a, &sdk.StreamableClientTransport{Endpoint: a.url() + "/mcp?board=" + a.board, HTTPClient: &http.Client{Transport: a}})
}

func byBridge(t *testing.T, a attempt) error {
	bridge := exec.Command("raftboard", "mcp") // TestMain has put this binary on PATH
	bridge.Env = append(os.Environ(), a.env()...)
	return byMCP(t, a, &sdk.CommandTransport{Command: bridge})
}

func byPython(t *testing.T, a attempt) error {
	program := exec.CommandContext(t.Context(), os.Getenv(pythonVariable), "testdata/attempt.py", a.op, a.key, a.text)
	program.Env = append(a.env(), "PYTHONPATH=../../client/python/src")
	if out, err := program.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// issueCertificates makes an authority, and the files of a node and of the clients carol and stranger.
func issueCertificates(t *testing.T) map[string]certs.Paths {
	check, dir, all := commandLine{T: t}.check, t.TempDir(), map[string]certs.Paths{}
	authority, err := certs.NewAuthority("test")
	check(err)
	ca, err := authority.Write(dir, certs.AuthorityName, false)
	check(err)
	for _, r := range []certs.Request{{Name: "node", Nodes: true, Hosts: []string{"127.0.0.1"}}, {Name: "carol"}, {Name: "stranger"}} {
		r.TTL = time.Hour
		pair, err := authority.Issue(r)
		check(err)
		at, err := pair.Write(dir, r.Name, false)
		check(err)
		all[r.Name] = certs.Paths{Cert: at.Cert, Key: at.Key, CA: ca.Cert}
	}
	return all
}

func TestOneSetOfRulesBindsEveryFace(t *testing.T) {
	t.Parallel()
	check, files, foreign := commandLine{T: t}.check, issueCertificates(t), issueCertificates(t)
	var shown sync.Map // the boards and principals that the hook after a read was told of
	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.BootstrapExpect, cfg.Auth, cfg.TLS = "node", filepath.Join(t.TempDir(), "data"), 1, transport.AuthToken, files["node"]
	cfg.GRPCAddr, cfg.RaftAddr, cfg.HTTPAddr, cfg.AdminAddr, cfg.Gateway = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", "", gateway.New
	cfg.Hooks.BeforeWrite = func(_ context.Context, x *transport.Exchange) (string, error) {
		if strings.Contains(fmt.Sprint(x.Texts), "password") {
			return "no secrets, " + x.Actor.Principal, nil
		}
		return "", nil
	}
	cfg.Hooks.AfterRead = func(_ context.Context, x *transport.Exchange) error {
		if strings.Contains(fmt.Sprint(x.Texts), "hello") {
			shown.Store(x.Board+" "+x.Actor.Principal, true)
		}
		return nil
	}
	node, err := transport.Start(t.Context(), cfg)
	check(err)
	t.Cleanup(func() { check(node.Stop(context.Background())) })
	check(server.AwaitReady(t.Context(), node))
	operator := attempt{node: node, tls: files["node"]}.dial(t)
	tokens, worker := map[string]string{}, []boardpb.Role{boardpb.Role_ROLE_WORKER}
	for _, c := range []*boardpb.Credential{
		{Principal: "ada", Roles: worker}, {Principal: "revoked", Roles: worker}, {Principal: "carol", Roles: worker, Certificate: "carol"},
		{Principal: "watcher", Roles: []boardpb.Role{boardpb.Role_ROLE_OBSERVER}},
		{Principal: "narrow", Roles: worker, Keys: []string{"facts/mine", "claims/mine"}}, {Principal: "elsewhere", Roles: worker, Boards: []string{"other"}},
	} {
		id, token, err := operator.CreateCredential(t.Context(), c, 0)
		check(err)
		if tokens[c.Principal] = token; c.Principal == "revoked" {
			check(operator.RevokeCredential(t.Context(), id))
		}
	}
	ada, narrow := tokens["ada"], tokens["narrow"]

	// An attempt appends "hello" to facts/a unless it says otherwise.
	rules := []struct {
		name string
		attempt
		refusal string
	}{
		{"a token", attempt{token: ada}, ""},
		{"a certificate", attempt{tls: files["carol"]}, ""},
		{"no credential", attempt{}, "unauthenticated"},
		{"a wrong secret", attempt{token: ada + "X"}, "unauthenticated"},
		{"a revoked token", attempt{token: tokens["revoked"]}, "unauthenticated"},
		{"a certificate that nobody let in", attempt{tls: files["stranger"]}, "unauthenticated"},
		{"a node of another authority", attempt{token: ada, tls: certs.Paths{CA: foreign["node"].CA}}, "certificate"},
		{"another's name", attempt{token: ada, as: "bob"}, "forbidden"},
		{"another's key", attempt{token: ada, key: "results/bob/a"}, "forbidden"},
		{"an observer reads", attempt{token: tokens["watcher"], op: "get"}, ""},
		{"an observer writes", attempt{token: tokens["watcher"]}, "forbidden"},
		{"an observer claims", attempt{token: tokens["watcher"], op: "claim", key: "claims/a"}, "forbidden"},
		{"another board", attempt{token: tokens["elsewhere"], op: "get"}, "forbidden"},
		{"a write in scope", attempt{token: narrow, key: "facts/mine"}, ""},
		{"a read in scope", attempt{token: narrow, op: "get", key: "facts/mine"}, ""},
		{"a claim in scope", attempt{token: narrow, op: "claim", key: "claims/mine"}, ""},
		{"a write out of scope", attempt{token: narrow}, "forbidden"},
		{"a read out of scope", attempt{token: narrow, op: "get"}, "forbidden"},
		{"a claim out of scope", attempt{token: narrow, op: "claim", key: "claims/a"}, "forbidden"},
		{"the hook on a key", attempt{token: ada, text: "password"}, "no secrets, ada"},
		{"the hook on a file", attempt{tls: files["carol"], op: "file", key: "/shared_memory/a", text: "password"}, "no secrets, carol"},
		{"a large value", attempt{token: ada, text: strings.Repeat("x", 64<<10)}, "too_large"},
		{"a file within the rate", attempt{token: ada, op: "file", key: "/shared_memory/a"}, ""},
		{"a file past the rate", attempt{token: ada, op: "file", key: "/shared_memory/b"}, "rate_limited"},
	}
	faces := map[string]func(*testing.T, attempt) error{"go": byGo, "cli": byCommandLine, "http": byHTTP, "mcp": byMCPOverHTTP, "bridge": byBridge}
	if os.Getenv(pythonVariable) != "" {
		faces["python"] = byPython
	}
	for face, try := range faces {
		t.Run(face, func(t *testing.T) {
			t.Parallel()
			settings := state.DefaultSettings()
			settings.MaxValueBytes = 64 << 10
			settings.Files = &boardpb.FileSettings{Writes: 1, WindowMs: 3_600_000}
			_, err := operator.CreateBoard(t.Context(), face, settings)
			commandLine{T: t}.check(err)
			for _, rule := range rules {
				a := rule.attempt
				a.node, a.board, a.tls.CA = node, face, cmp.Or(a.tls.CA, cfg.TLS.CA)
				a.op, a.key, a.text = cmp.Or(a.op, "append"), cmp.Or(a.key, "facts/a"), cmp.Or(a.text, "hello")
				if err := try(t, a); (err == nil) != (rule.refusal == "") || !strings.Contains(fmt.Sprint(err), rule.refusal) {
					t.Errorf("%s: %v, want the refusal %q", rule.name, err, rule.refusal)
				}
			}
			history, _, err := operator.Board(face).History(t.Context(), "facts/a", 0, 0, client.ReadOptions{})
			if v := history.GetEntries(); len(v) != 2 || v[0].Author != "carol" || v[1].Author != "ada" {
				t.Errorf("facts/a holds %v, %v; want one item of ada and one of carol", v, err)
			}
			if _, told := shown.Load(face + " watcher"); !told {
				t.Error("the hook was not told of the observer's read")
			}
		})
	}
}
