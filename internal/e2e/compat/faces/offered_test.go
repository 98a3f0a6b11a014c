//go:build compat

package faces

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// eachStored runs a subtest for each release that has a fixture of this name.
func eachStored(t *testing.T, name string, test func(t *testing.T, released any)) {
	paths, err := filepath.Glob("../testdata/releases/*/" + name)
	must(t, err)
	if len(paths) == 0 {
		t.Fatalf("no release has the fixture %s: run tools/compat.sh store api", name)
	}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		must(t, err)
		text, err := gzip.NewReader(bytes.NewReader(data))
		must(t, err)
		var released any
		must(t, json.NewDecoder(text).Decode(&released))
		t.Run(filepath.Base(filepath.Dir(path)), func(t *testing.T) { test(t, released) })
	}
}

// inputSchema describes the parameters and the body of a route as the members of one object.
func inputSchema(document, route any) object {
	members, required := object{}, []any{}
	add := func(name string, described, schema any) {
		if members[name] = schema; at[bool](described, "required") {
			required = append(required, name)
		}
	}
	for _, parameter := range at[[]any](route, "parameters") {
		parameter = resolve(document, parameter)
		add(at[string](parameter, "in")+"."+at[string](parameter, "name"), parameter, at[any](parameter, "schema"))
	}
	if body := at[any](route, "requestBody"); body != nil {
		schemas := object{}
		for media, content := range at[object](body, "content") {
			schemas[media] = at[object](content, "schema")
		}
		add("body", body, object{"properties": schemas})
	}
	return object{"properties": members, "required": required}
}

// answerSchema describes the statuses of a route, with their headers and bodies, in the same way.
func answerSchema(document, route any) object {
	members := object{}
	for status, response := range at[object](route, "responses") {
		response, members[status] = resolve(document, response), object{}
		for name, header := range at[object](response, "headers") {
			members[status+" "+name] = at[any](resolve(document, header), "schema")
		}
		for media, content := range at[object](response, "content") {
			members[status+" "+media] = at[object](content, "schema")
		}
	}
	return object{"properties": members}
}

func TestEveryReleasedRouteKeepsItsInputsAndAnswers(t *testing.T) {
	t.Parallel()
	now := startNode(t, "COMPAT_NEW_BINARY").get("/openapi.json")
	eachStored(t, "openapi.json.gz", func(t *testing.T, old any) {
		routes := 0
		eachRoute(old, func(method, path string, was any) {
			routes++
			is := at[any](now, "paths", path, strings.ToLower(method))
			if id := at[string](was, "operationId"); at[string](is, "operationId") != id {
				t.Errorf("%s %s (%s) is gone: keep the route, and add a new one beside it", method, path, id)
				return
			}
			report(t, comparison{old, now, false}.breaks(method+" "+path+" input", inputSchema(old, was), inputSchema(now, is)))
			report(t, comparison{old, now, true}.breaks(method+" "+path+" answer", answerSchema(old, was), answerSchema(now, is)))
		})
		if routes < 100 {
			t.Errorf("the release describes only %d routes", routes)
		}
	})
}

func TestEveryReleasedToolKeepsItsNameAndArguments(t *testing.T) {
	t.Parallel()
	n := startNode(t, "COMPAT_NEW_BINARY")
	for _, path := range []string{"/mcp", "/mcp?toolsets=phases", "/mcp?toolsets=transcript", "/mcp?toolsets=all"} {
		_, now := n.call("POST", path, `{"jsonrpc":"2.0","id":1,"method":"tools/list"}`)
		eachStored(t, "tools.json.gz", func(t *testing.T, old any) {
			report(t, comparison{}.breaks("tool "+path, toolsSchema(t, at[any](old, path)), toolsSchema(t, now)))
		})
	}
}

// toolsSchema describes the tools of a list as the members of one object.
func toolsSchema(t *testing.T, answer any) object {
	t.Helper()
	schemas := object{}
	for _, tool := range at[[]any](answer, "result", "tools") {
		schemas[at[string](tool, "name")] = at[any](tool, "inputSchema")
	}
	if len(schemas) == 0 {
		t.Fatalf("this answer lists no tools: %v", answer)
	}
	return object{"properties": schemas}
}
