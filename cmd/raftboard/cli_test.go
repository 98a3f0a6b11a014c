package main

import (
	"encoding/json"
	"net"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/reflect/protoreflect"

	"raftboard/client/jsonform"
	"raftboard/client/profile"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/data"
)

// leaves lists every command that does something.
func leaves(cmd *cobra.Command) []*cobra.Command {
	if !cmd.HasSubCommands() {
		return []*cobra.Command{cmd}
	}
	var out []*cobra.Command
	for _, c := range cmd.Commands() {
		out = append(out, leaves(c)...)
	}
	return out
}

func testApp() *app {
	a := newApp()
	a.console.Stdin, a.console.Stdout, a.console.Stderr = strings.NewReader(""), &strings.Builder{}, &strings.Builder{}
	return a
}

// lines calls every verb that speaks to a node; the walk below finds one that is missing.
func lines() map[string]string {
	return map[string]string{
		"get": "get facts/a", "diff": "diff", "set": "set draft 1", "append": "append facts/a 1", "delete": "delete draft", "history": "history draft",
		"list": "list", "txn": "txn -", "post": "post claims/a 1", "watch": "watch", "dump": "dump", "view": "view --subscribe facts/*", "agent-prompt": "agent-prompt", "tool": "tool bb_list {}",
		"work": "work claims/* -- true", "results": "results claims/*", "purge": "purge claims/* --state done", "landing": "landing agents",
		"trace": "trace facts/a", "who-read": "who-read facts/a", "why": "why facts/a", "invalidate": "invalidate facts/a", "stats": "stats", "schema": "schema",
		"search": "search pool", "trigger add": "trigger add t --on facts/a --post claims/t", "trigger list": "trigger list", "trigger remove": "trigger remove t",
		"claim": "claim claims/a", "heartbeat": "heartbeat claims/a --gen 1", "release": "release claims/a --gen 1",
		"complete": "complete claims/a --gen 1", "fail": "fail claims/a --gen 1", "claims": "claims",
		"cancel": "cancel claims/a", "retry": "retry claims/a", "accept": "accept claims/a", "edit": "edit claims/a --priority 1", "queue list": "queue list",
		"queue pause": "queue pause claims/*", "queue resume": "queue resume claims/*", "queue limit": "queue limit claims/* --running 1",
		"queue open": "queue open claims/*", "queue finish": "queue finish claims/*",
		"send": "send bob hello", "inbox": "inbox", "who": "who", "lock": "lock a -- true", "unlock": "unlock a", "locks": "locks --check a",
		"loop open": "loop open", "loop close": "loop close l-1", "loop keepalive": "loop keepalive l-1",
		"phase define": "phase define p", "phase list": "phase list", "phase read": "phase read p", "phase lock": "phase lock p --loop l-1",
		"phase renew": "phase renew p --gen 1 --loop l-1", "phase unlock": "phase unlock p --gen 1 --loop l-1",
		"phase write": "phase write p {} --read 0", "phase complete": "phase complete p", "phase reopen": "phase reopen p",
		"phase detect": "phase detect p", "phase resolve": "phase resolve p {} --read 0 --strategy local", "phase conflicts": "phase conflicts",
		"phase settle": "phase settle c-1 --keep", "phase audit": "phase audit", "execution begin": "execution begin run-1", "execution list": "execution list", "phase export": "phase export",
		"transcript post": "transcript post hello", "transcript show": "transcript show", "transcript threads": "transcript threads",
		"transcript delta": "transcript delta", "transcript accept": "transcript accept General@1#0", "transcript state": "transcript state",
		"transcript digest": "transcript digest", "transcript resolve": "transcript resolve 1", "transcript archive": "transcript archive --dry-run",
		"transcript standings": "transcript standings", "transcript directory": "transcript directory", "transcript bids": "transcript bids",
		"files view": "files view", "files create": "files create /shared_memory/a x", "files str-replace": "files str-replace /shared_memory/a x y",
		"files insert": "files insert /shared_memory/a 0 x", "files append": "files append /shared_memory/a x",
		"files delete": "files delete /shared_memory/a", "files rename": "files rename /shared_memory/a /shared_memory/b",
		"wait": "wait --loop l-1 --for 0s", "files notice": "files notice --loop l-1", "files instructions": "files instructions",
		"member start": "member start", "member end": "member end", "member list": "member list",
		"run": "run --claim claims/a -- true", "status": "status",
		"board create": "board create x", "board list": "board list", "board describe": "board describe", "board settings": "board settings",
		"board compact": "board compact --before 1 --yes", "board delete": "board delete x --yes",
		"board fork": "board fork x y", "board stop": "board stop x --yes", "board close": "board close x --to x.jsonl --yes", "board snapshot": "board snapshot x --to x.jsonl",
		"node list": "node list", "node add": "node add n", "node remove": "node remove n --yes", "node promote": "node promote n",
		"node demote": "node demote n", "node step-down": "node step-down", "node settings": "node settings grace=1s",
		"attachments check": "attachments check",
		"snapshot save":     "snapshot save s.snap", "snapshot restore": "snapshot restore s.snap --yes", "board import": "board import x.jsonl --yes",
		"token create": "token create w1", "token list": "token list", "token revoke": "token revoke abcdefgh", "token whoami": "token whoami",
		"mutate": "mutate draft -- echo 1", "invite": "invite w1", "logs": "logs claims/a",
	}
}

// offline verbs need no node.
func offline(name string) bool {
	switch name {
	case "serve", "dev", "bench", "demo", "demo-node", "demo-worker", "version", "completion", "docs", "snapshot inspect", "log convert", "recover", "board replay", "no-help", "cert ca", "cert ensure", "cert issue", "cert show", "mcp config",
		"login", "logout", "profile list", "profile use", "profile show": // login takes its addresses from the string
		return true
	}
	return false
}

// T-73: each address is named with its own cause.
func TestT73EveryEndpointIsNamedWithItsCause(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	l.Close()
	_, stderr, status := raftboard(t, t.TempDir(), nil, "list", "--endpoints", addr+",no-such-host.invalid:8970")
	if status != 5 || !strings.Contains(stderr, addr+": connection refused") || !strings.Contains(stderr,
		"no-such-host.invalid:8970: ") {
		t.Errorf("status %d: %s", status, stderr)
	}
}

// A program that is no node listens on the port. TestACommandGivesUpSoonWithoutANode checks how long the answer takes.
func TestT73AListenerThatIsNoNodeIsNoNode(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() { // ends with the listener
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			c.Close()
		}
	}()
	_, stderr, status := raftboard(t, t.TempDir(), nil, "get", "facts/a", "--endpoints", l.Addr().String())
	if status != 5 || !strings.Contains(stderr, l.Addr().String()) {
		t.Errorf("status %d: %s", status, stderr)
	}
}

func TestWhatTheNetworkSaidIsShownWithoutItsWrapping(t *testing.T) {
	const dial = `127.0.0.1:1: connection error: desc = "transport: Error while dialing: dial tcp 127.0.0.1:1: connect: connection refused"; x`
	for in, want := range map[string]string{dial: "127.0.0.1:1: connection refused; x", "no leader is known": "no leader is known"} {
		if got := cli.Plain(in); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUserNamesAreFoldedToTheGrammar(t *testing.T) {
	for in, want := range map[string]string{"jane": "jane", `CORP\Jane.Doe`: "jane-doe", "_www": "www", "1-x": "x",
		"Ärger": "rger", "0": "",
		strings.Repeat("x", 60): strings.Repeat("x", 48)} {
		if got := profile.FoldName(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

func TestLineDiffKeepsTheCommonLines(t *testing.T) {
	got := strings.Join(data.LineDiff([]string{"a", "b", "c"}, []string{"a", "x", "c", "d"}), "|")
	if got != " a|-b|+x| c|+d" {
		t.Errorf("got %s", got)
	}
}

func TestEveryMemberOfATxnIsSent(t *testing.T) {
	write := `"key":"k","value":1,"generation":1,"source":"s","for_claim":{"key":"c","generation":1},"cites":["a"],"summary":"s"`
	for name, members := range map[string]string{
		"set": write + `,"if_version":1`, "append": write, "delete": `"key":"k","if_version":1,"generation":1`,
		"claim": `"key":"k","ttl_ms":1,"takeover":true`, "release": `"key":"k","generation":1`,
		"complete":         `"key":"k","generation":1,"result":1,"results_key":"r","cites":["a"]`,
		"fail":             `"key":"k","generation":1,"reason":"r","retry_after_ms":1`,
		"phase_write":      `"phase":"p","patch":{},"version_read":1,"generation":1,"delete_keys":["k"],"replace":true,"complete":true`,
		"post":             `"content":"c","to":1,"desk":"d","label":"l","cites":["a"]`,
		"file_create":      `"path":"p","text":"t","fence":{"key":"k","generation":1}`,
		"file_str_replace": `"path":"p","old_str":"o","new_str":"n","fence":{"key":"k","generation":1}`,
		"file_insert":      `"path":"p","insert_line":0,"insert_text":"t","fence":{"key":"k","generation":1}`,
		"file_append":      `"path":"p","text":"t","fence":{"key":"k","generation":1}`,
		"file_delete":      `"path":"p","fence":{"key":"k","generation":1}`,
		"file_rename":      `"path":"p","new_path":"n","fence":{"key":"k","generation":1}`,
	} {
		var given map[string]any
		if err := json.Unmarshal([]byte("{"+members+"}"), &given); err != nil {
			t.Fatal(err)
		}
		txn, err := jsonform.ParseTxn([]byte(`{"ops":[{"` + name + `":{` + members + `}}]}`))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		sent := 0
		op := txn.Ops[0].ProtoReflect()
		op.Get(op.WhichOneof(op.Descriptor().Oneofs().Get(0))).Message().Range(func(protoreflect.FieldDescriptor, protoreflect.Value) bool {
			sent++
			return true
		})
		if sent != len(given) {
			t.Errorf("%s has %d members, and %d of them are sent: %v", name, len(given), sent, txn.Ops[0])
		}
	}
}
