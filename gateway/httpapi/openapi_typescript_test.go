package httpapi_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"raftboard/gateway/httpapi"
)

const (
	typeScriptFile    = "client/typescript/src/openapi.ts"
	typeScriptCommand = "go test ./gateway/httpapi -run TestTypeScriptTypes -update"
)

var update = flag.Bool("update", false, "rewrite "+typeScriptFile)

// The TypeScript client and the dashboard take the types of the server's answers from one generated file.
// That file is committed, so that npm can build the package without Go.
func TestTypeScriptTypesMatchTheDocument(t *testing.T) {
	t.Parallel()
	answer := httptest.NewRecorder()
	httpapi.New("test").ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/openapi.json", nil))
	var document answerDocument
	if err := json.Unmarshal(answer.Body.Bytes(), &document); err != nil {
		t.Fatal(err)
	}
	want, file := document.typeScript(), "../../"+typeScriptFile
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("%s does not match /openapi.json: run %s", typeScriptFile, typeScriptCommand)
	}
}

// answerDocument holds the parts of the OpenAPI document that describe answers.
type answerDocument struct {
	Paths      map[string]map[string]answeringRoute `json:"paths"`
	Components struct {
		Schemas map[string]*answerSchema `json:"schemas"`
	} `json:"components"`
}

type answeringRoute struct {
	ID        string `json:"operationId"`
	Responses map[string]struct {
		Content map[string]struct {
			Schema *answerSchema `json:"schema"`
		} `json:"content"`
	} `json:"responses"`
}

// answerSchema has the keywords of JSON Schema that a shape can produce.
type answerSchema struct {
	Ref        string                   `json:"$ref"`
	Type       any                      `json:"type"` // a name, or a list of all names for any value
	AnyOf      []*answerSchema          `json:"anyOf"`
	Items      *answerSchema            `json:"items"`
	Properties map[string]*answerSchema `json:"properties"`
	Required   []string                 `json:"required"`
	Values     json.RawMessage          `json:"additionalProperties"` // for a map, the schema of its values
}

// typeScript declares a type for each named schema, and the interface Answers with a member for each route.
func (d *answerDocument) typeScript() string {
	var out strings.Builder
	fmt.Fprintf(&out, "// Code generated from /openapi.json. DO NOT EDIT.\n// To update it, run: %s\n", typeScriptCommand)
	for _, name := range slices.Sorted(maps.Keys(d.Components.Schemas)) {
		fmt.Fprintf(&out, "\nexport type %s = %s;\n", name, d.typeOf(d.Components.Schemas[name], ""))
	}
	out.WriteString("\n/** The JSON answer with status 200 of each route, by its operationId. */\nexport interface Answers {\n")
	for _, url := range slices.Sorted(maps.Keys(d.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(d.Paths[url])) {
			route := d.Paths[url][method]
			if s := route.Responses["200"].Content["application/json"].Schema; s != nil {
				fmt.Fprintf(&out, "  /** %s %s */\n  %s: %s;\n", strings.ToUpper(method), url, route.ID, d.typeOf(s, "  "))
			}
		}
	}
	out.WriteString("}\n")
	return out.String()
}

func (d *answerDocument) typeOf(s *answerSchema, indent string) string {
	switch {
	case s.Ref != "":
		return path.Base(s.Ref)
	case s.AnyOf != nil:
		choices := make([]string, len(s.AnyOf))
		for i, choice := range s.AnyOf {
			choices[i] = d.typeOf(choice, indent)
		}
		return strings.Join(choices, " | ")
	case s.Properties != nil:
		return d.objectType(s, indent)
	}
	switch name, _ := s.Type.(string); name {
	case "string", "number", "boolean", "null":
		return name
	case "integer":
		return "number"
	case "array":
		if s.Items.AnyOf != nil {
			return "(" + d.typeOf(s.Items, indent) + ")[]"
		}
		return d.typeOf(s.Items, indent) + "[]"
	case "object":
		var values answerSchema
		if json.Unmarshal(s.Values, &values) != nil {
			return "Record<string, unknown>"
		}
		return "Record<string, " + d.typeOf(&values, indent) + ">"
	}
	return "unknown"
}

// objectType lists the required members first. The document repeats the many members of Result in each answer
// that extends it, and the type names Result instead.
func (d *answerDocument) objectType(s *answerSchema, indent string) string {
	var out strings.Builder
	var inherited map[string]*answerSchema
	if result := d.Components.Schemas["Result"]; s != result && s.extends(result) {
		out.WriteString("Result & ")
		inherited = result.Properties
	}
	out.WriteString("{\n")
	inner := indent + "  "
	for _, name := range s.Required {
		fmt.Fprintf(&out, "%s%s: %s;\n", inner, name, d.typeOf(s.Properties[name], inner))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		if !slices.Contains(s.Required, name) && inherited[name] == nil {
			fmt.Fprintf(&out, "%s%s?: %s;\n", inner, name, d.typeOf(s.Properties[name], inner))
		}
	}
	return out.String() + indent + "}"
}

// extends reports whether s has every member of base with the same type.
func (s *answerSchema) extends(base *answerSchema) bool {
	for name, member := range base.Properties {
		if !reflect.DeepEqual(s.Properties[name], member) {
			return false
		}
	}
	return true
}
