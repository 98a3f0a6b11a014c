package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"raftboard/cmd/raftboard/bench"
)

// These workloads run the versioned set through the APIs other than gRPC. Both raftboard and etcd get plain
// HTTP/1.1 at their leader, with one connection for each caller.
const (
	setOverHTTP = "set over HTTP"
	setOverMCP  = "set over MCP"
)

func newHTTPClient(callers int) *http.Client {
	return &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers, DisableCompression: true}}
}

// send makes a request with headers given as names and values in turn. Any status but 200 is an error.
func send(ctx context.Context, c *http.Client, method, url, body string, headers ...string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := c.Do(req)
	if err == nil && resp.StatusCode != http.StatusOK {
		text, _ := bodyOf(resp, nil)
		return nil, fmt.Errorf("%s: %s", resp.Status, text)
	}
	return resp, err
}

func bodyOf(resp *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	return io.ReadAll(resp.Body)
}

// versionedSets lets each caller write its own keys in rotation. set returns the key's new version, which the
// next write to that key expects.
func versionedSets(all []own, set func(ctx context.Context, key string, version int64) (int64, error)) bench.Work {
	return bench.Work{Do: func(ctx context.Context, caller int) (err error) {
		mine := &all[caller]
		n := mine.turn() // the index of the key whose turn it is
		mine.revisions[n], err = set(ctx, mine.keys[n], mine.revisions[n])
		return err
	}}
}

func (p *etcdPlace) gatewaySets(all []own) bench.Work {
	value := base64.StdEncoding.EncodeToString([]byte(p.value))
	return versionedSets(all, func(ctx context.Context, key string, revision int64) (int64, error) {
		body, err := bodyOf(send(ctx, p.http, http.MethodPost, p.leader+"/v3/kv/txn", fmt.Sprintf(
			`{"compare":[{"key":"%[1]s","target":"MOD","mod_revision":"%[2]d"}],"success":[{"request_put":{"key":"%[1]s","value":"%[3]s"}}]}`,
			base64.StdEncoding.EncodeToString([]byte(key)), revision, value)))
		var answer struct {
			Succeeded bool
			Header    struct {
				Revision int64 `json:",string"`
			}
		}
		if err == nil {
			err = json.Unmarshal(body, &answer)
		}
		if err == nil && !answer.Succeeded {
			err = errMoved
		}
		return answer.Header.Revision, err
	})
}

func jsonText(size int) string { return `"` + strings.Repeat("x", size-2) + `"` }

func (p boardPlace) url() string { return "http://" + p.leader.HTTP + "/v1/boards/" + p.Name() }

func (p boardPlace) owners() []own { return owners("results/"+principal+"/", p.callers) }

func (p boardPlace) httpSets(size int) bench.Work {
	url, value := p.url(), jsonText(size)
	return versionedSets(p.owners(), func(ctx context.Context, key string, version int64) (int64, error) {
		body, err := bodyOf(send(ctx, p.http, http.MethodPut, fmt.Sprintf("%s/keys/%s?if_version=%d", url, key, version), value, "Raftboard-As", principal))
		var answer struct{ Version int64 }
		if err == nil {
			err = json.Unmarshal(body, &answer)
		}
		return answer.Version, err
	})
}

func (p boardPlace) mcpSets() bench.Work {
	const protocol = "2026-07-28"
	url, value := "http://"+p.leader.HTTP+"/mcp?board="+p.Name(), jsonText(valueSize)
	return versionedSets(p.owners(), func(ctx context.Context, key string, version int64) (int64, error) {
		call := fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"bb_write",`+
			`"arguments":{"key":%q,"content":%s,"expected_version":%d,"summary":"x"},`+
			`"_meta":{"io.modelcontextprotocol/protocolVersion":%q,"io.modelcontextprotocol/clientCapabilities":{}}}}`, key, value, version, protocol)
		body, err := bodyOf(send(ctx, p.http, http.MethodPost, url, call, "Raftboard-Agent", principal, "Content-Type", "application/json",
			"Accept", "application/json, text/event-stream", "Mcp-Protocol-Version", protocol, "Mcp-Method", "tools/call", "Mcp-Name", "bb_write"))
		if err == nil && !strings.Contains(string(body), fmt.Sprintf(`"text":"%s@%d `, key, version+1)) {
			err = fmt.Errorf("bb_write did not write: %s", body)
		}
		return version + 1, err
	})
}
