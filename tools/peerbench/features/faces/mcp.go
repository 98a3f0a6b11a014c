package faces

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"raftboard/internal/lazyregexp"
	"raftboard/tools/peerbench/features/input"
	"raftboard/tools/peerbench/internal/rig"
)

// These are the parts of the tools' texts that a model would act on. constant: all of them.
var (
	restOfRead    = lazyregexp.New(`for the rest read \S+ from_byte (\d+)`)
	keyOfRow      = lazyregexp.New(`(?m)^- (?:\S+Z )?(\S+)@\d+ by `)
	restOfList    = lazyregexp.New(`list again with after "([^"]+)"`)
	resultOfRow   = lazyregexp.New(`(?m)^- \S+ done by .* result: (\S+@\d+).*\n  (.*)`)
	restOfEndings = lazyregexp.New(`For more, call bb_claims .* since (\S+)`)
	messageOfRow  = lazyregexp.New(`(?m)^- message \d+ from .*\n((?:  .*\n)+)`)
)

const (
	keysOfACall  = 200  // the limit of bb_list
	postsOfACall = 1000 // well below the limits of 50,000 JSON values and 4 MiB
)

// mcpFace is a host that calls the tools of the bridge, one at a time. A tool takes a record as the text of its JSON.
type mcpFace struct {
	bridge rig.Client
	lastID int
}

func openMCP(ctx context.Context, board string) (face, error) {
	bridge, err := rig.StartClient(ctx, ".", os.Getenv("RAFTBOARD_CONFIG_DIR"), os.Environ(), binary, "mcp", "-b", board)
	if err != nil {
		return nil, err
	}
	f := &mcpFace{bridge: bridge}
	host := object{"name": "features", "version": "1"}
	if _, err := f.request("initialize", object{"protocolVersion": "2025-11-25", "capabilities": object{}, "clientInfo": host}); err != nil {
		return nil, err
	}
	_, err = f.call("bb_list", object{"limit": 1}) // The first result of a session also carries the instructions.
	return f, err
}

func (f *mcpFace) close() { f.bridge.Close() }

func (f *mcpFace) children() (Children, error) {
	used, err := rig.CPUMillis(f.bridge.PID())
	return Children{CPUMillis: used}, err
}

func (f *mcpFace) tasks() map[string]task {
	return map[string]task{"set": f.set, "get": f.get, "list": f.list, "search": f.search, "post": f.post, "results": f.results,
		"send": f.send, "inbox": f.inbox, "tools": f.tools}
}

// request returns the text of the result, if that has one.
func (f *mcpFace) request(method string, params any) (string, error) {
	f.lastID++
	line, err := f.bridge.Ask(string(Encode(object{"jsonrpc": "2.0", "id": f.lastID, "method": method, "params": params})))
	if err != nil {
		return "", err
	}
	var reply struct {
		Result *struct {
			Content []struct{ Text string }
			IsError bool
		}
	}
	if json.Unmarshal(line, &reply) != nil || reply.Result == nil || reply.Result.IsError {
		return "", fmt.Errorf("%s: %s", method, line)
	}
	if len(reply.Result.Content) == 0 {
		return "", nil
	}
	return reply.Result.Content[0].Text, nil
}

func (f *mcpFace) call(name string, arguments object) (string, error) {
	return f.request("tools/call", Call{name, arguments})
}

// captures returns the first group of each match.
func captures(matches [][]string) (groups []string) {
	for _, match := range matches {
		groups = append(groups, match[1])
	}
	return groups
}

func (f *mcpFace) set(_ context.Context, o Order) (any, error) {
	return write(o.Records, func(record input.Record) error {
		_, err := f.call("bb_write", object{"key": o.Prefix + record.ID, "content": string(Encode(record)), "expected_version": 0, "summary": record.Name})
		return err
	})
}

func (f *mcpFace) get(_ context.Context, o Order) (any, error) { return each(o.Keys, f.read) }

func (f *mcpFace) read(key string) (value json.RawMessage, _ error) {
	for from := 0; ; {
		text, err := f.call("bb_read", object{"key": key, "from_byte": from, "limit_bytes": 28_000})
		head, content, _ := strings.Cut(text, "\ncontent:\n")
		content, _, _ = strings.Cut(content, "\n</board_view")
		value = append(value, content...)
		rest := restOfRead.FindStringSubmatch(head)
		if rest == nil {
			return value, err
		}
		from, _ = strconv.Atoi(rest[1]) // the expression has matched digits
	}
}

func (f *mcpFace) list(_ context.Context, o Order) (any, error) {
	var keys []string
	for after := ""; ; {
		text, err := f.call("bb_list", object{"prefix": strings.TrimSuffix(o.Prefix, "/"), "after": after, "limit": keysOfACall})
		keys = append(keys, captures(keyOfRow.FindAllStringSubmatch(text, -1))...)
		rest := restOfList.FindStringSubmatch(text)
		if rest == nil {
			return keys, err
		}
		after = rest[1]
	}
}

func (f *mcpFace) search(_ context.Context, o Order) (any, error) {
	return each(o.Texts, func(question string) (string, error) {
		text, err := f.call("bb_search", object{"query": question, "limit": 10})
		if best := keyOfRow.FindStringSubmatch(text); best != nil {
			return best[1], err
		}
		return "", err
	})
}

func (f *mcpFace) post(_ context.Context, o Order) (any, error) {
	return write(slices.Collect(slices.Chunk(o.Records, postsOfACall)), func(part []input.Record) error {
		var items []object
		for _, record := range part {
			items = append(items, object{"key": o.Prefix + record.ID, "text": string(Encode(record))})
		}
		_, err := f.call("bb_post", object{"items": items})
		return err
	})
}

func (f *mcpFace) results(_ context.Context, o Order) (any, error) {
	var rows [][]string
	for since := "start"; ; {
		text, err := f.call("bb_claims", object{"pattern": o.pattern(), "since": since})
		if err != nil {
			return nil, err
		}
		rows = append(rows, resultOfRow.FindAllStringSubmatch(text, -1)...)
		rest := restOfEndings.FindStringSubmatch(text)
		if rest == nil {
			return each(rows, f.wholeResult)
		}
		since = rest[1]
	}
}

// wholeResult reads the result of a row by itself if the row has only its beginning.
func (f *mcpFace) wholeResult(row []string) (json.RawMessage, error) {
	ref, shown := row[1], row[2]
	if strings.HasSuffix(shown, " bytes in all)") {
		return f.read(ref)
	}
	return json.RawMessage(shown), nil
}

func (f *mcpFace) send(_ context.Context, o Order) (any, error) {
	return write(o.Texts, func(text string) error {
		_, err := f.call("bb_send", object{"to": []string{o.Key}, "text": text})
		return err
	})
}

func (f *mcpFace) inbox(context.Context, Order) (any, error) {
	var texts []string
	asSent := strings.NewReplacer("\n  ", "\n", `\u0009`, "\t")
	for {
		text, err := f.call("bb_inbox", object{})
		messages := captures(messageOfRow.FindAllStringSubmatch(text, -1))
		if len(messages) == 0 {
			return texts, err
		}
		for _, indented := range messages {
			texts = append(texts, strings.TrimSpace(asSent.Replace(indented)))
		}
	}
}

func (f *mcpFace) tools(_ context.Context, o Order) (any, error) {
	return each(o.Calls, func(call Call) (string, error) { return f.call(call.Name, call.Arguments) })
}
