package mcp

import (
	"context"
	"encoding/json"
	"net/url"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/gateway/toolset"
)

const keyURI = "raftboard://keys/"

// addResources offers the answers of four reading tools, for users who attach them to a prompt.
func addResources(server *sdk.Server, tools []toolset.Tool) {
	named := map[string]toolset.Tool{}
	for _, t := range tools {
		named[t.Name] = t
	}
	for _, r := range []struct{ name, tool, about string }{
		{"view", "bb_view", "The newest entries that other agents wrote"},
		{"keys", "bb_list", "The board's keys, without their content"},
		{"claims", "bb_claims", "The work items that are held or ready"},
	} {
		server.AddResource(&sdk.Resource{URI: "raftboard://" + r.name, Name: r.name, Description: r.about, MIMEType: "text/plain"}, readWith(named[r.tool]))
	}
	server.AddResourceTemplate(&sdk.ResourceTemplate{URITemplate: keyURI + "{+key}", Name: "key",
		Description: "The content of a key, or of key@version", MIMEType: "text/plain"}, readWith(named["bb_read"]))
}

func readWith(tool toolset.Tool) sdk.ResourceHandler {
	return func(ctx context.Context, req *sdk.ReadResourceRequest) (*sdk.ReadResourceResult, error) {
		var input []byte
		escaped, isKey := strings.CutPrefix(req.Params.URI, keyURI)
		if isKey {
			key, err := url.PathUnescape(escaped)
			if err != nil {
				return nil, sdk.ResourceNotFoundError(req.Params.URI)
			}
			input, _ = json.Marshal(map[string]string{"key": key}) // strings always encode
		}
		seen := sessionOf(ctx).call(ctx, tool, input)
		// With these outcomes, an answer that has no reference to a version means that the key does not exist.
		switch seen.Outcome {
		case "ok", "not_found", "bad_key", "undeclared_namespace":
			if isKey && seen.Ref == "" {
				return nil, sdk.ResourceNotFoundError(req.Params.URI)
			}
		}
		if toolset.Failed(tool.Name, seen) {
			return nil, &jsonrpc.Error{Code: jsonrpc.CodeInternalError, Message: seen.Text}
		}
		return &sdk.ReadResourceResult{Contents: []*sdk.ResourceContents{{Text: seen.Text}}}, nil
	}
}
