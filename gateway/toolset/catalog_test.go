package toolset_test

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"raftboard/client/modeltext"
	"raftboard/fsm/state"
	"raftboard/gateway/toolset"
)

func toolsOf(t *testing.T, names string) []toolset.Tool {
	t.Helper()
	return must(toolset.NewCatalog().Select(names)).Tools()
}

func TestTheDefaultToolsFitTheirBudget(t *testing.T) {
	tools := must(toolset.NewCatalog().Select("")).WithGuide(nil)
	size := len(modeltext.Instructions(strings.Repeat("b", 64), strings.Repeat("n", 64), state.DefaultSettings()))
	for _, tool := range tools {
		size += len(tool.Name) + len(tool.Description) + len(tool.InputSchema)
	}
	t.Logf("%d tools and the instructions take %d bytes", len(tools), size)
	if len(tools) != 23 || size > 16_000 {
		t.Error("want 23 tools within 16,000 bytes")
	}
}

func TestToolsetsAddToTheDefaultTools(t *testing.T) {
	for names, want := range map[string]int{"phases": 5, "transcript": 3, "transcript, phases": 8, "supervisor": 8, "moderator": 6, "memory": 2, "all": 16} {
		if got := len(toolsOf(t, names)) - len(toolsOf(t, "")); got != want {
			t.Errorf("%s adds %d tools, want %d", names, got, want)
		}
	}
	if _, err := toolset.NewCatalog().Select("phase"); err == nil {
		t.Error("an unknown toolset was accepted")
	}
}

func TestSchemasSuitEveryHost(t *testing.T) {
	name, rejected := regexp.MustCompile(`^[a-z_]{1,30}$`), regexp.MustCompile(`"(anyOf|oneOf|allOf|\$ref|null)"|as long as the board allows`)
	for _, tool := range must(toolset.NewCatalog().Select("all")).WithGuide(nil) {
		var schema struct {
			Type       string
			Properties map[string]struct {
				Type  string
				Items any
			}
		}
		compiler := jsonschema.NewCompiler()
		check(compiler.AddResource("tool.json", must(jsonschema.UnmarshalJSON(bytes.NewReader(tool.InputSchema)))))
		must(compiler.Compile("tool.json"))
		check(json.Unmarshal(tool.InputSchema, &schema))
		if !name.MatchString(tool.Name) || len(tool.Description) > 2048 || schema.Type != "object" || rejected.Match(tool.InputSchema) {
			t.Errorf("%s: %s", tool.Name, tool.InputSchema)
		}
		for property, p := range schema.Properties {
			if p.Type == "" || p.Type == "array" && p.Items == nil {
				t.Errorf("%s: %s lacks a type or items", tool.Name, property)
			}
		}
	}
}
