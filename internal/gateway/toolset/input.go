package toolset

import (
	"context"
	"encoding/json"
	"maps"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/jsonschema-go/jsonschema"

	"raftboard/client"
	"raftboard/internal/strictjson"
)

// The schemas are written by hand: those inferred from Go types allow null, which some models' APIs reject.
const (
	aString  = `{"type":"string"}`
	aName    = `{"type":"string","minLength":1}`
	aList    = `{"type":"array","items":{"type":"string"}}`
	aFlag    = `{"type":"boolean"}`
	anObject = `{"type":"object"}`
	aNumber  = `{"type":"integer","minimum":0,"maximum":9007199254740991}`
	aWait    = `{"type":"number","minimum":0,"description":"seconds, at most 45"}`
	aTTL     = `{"type":"number","minimum":1,"maximum":86400,"description":"seconds"}`
)

// A param is one property of a tool's input.
type param struct{ name, schema, about string }

func oneOf(words ...string) string {
	return `{"type":"string","enum":["` + strings.Join(words, `","`) + `"]}`
}

// define makes a tool whose input is checked against its schema and then decoded into In. The first
// params are the required ones. Numbers in In are floats, because 3.0 is an integer to JSON Schema.
func define[In any](name string, effect Effect, description string, required int, params []param,
	run func(context.Context, *Agent, In) (*client.Observation, error)) Tool {
	var names, properties []string
	for _, p := range params {
		if p.about != "" {
			p.schema = strings.TrimSuffix(p.schema, "}") + `,"description":` + string(jsonString(p.about)) + "}"
		}
		names, properties = append(names, `"`+p.name+`"`), append(properties, `"`+p.name+`":`+p.schema)
	}
	text := []byte(`{"type":"object","properties":{` + strings.Join(properties, ",") +
		`},"required":[` + strings.Join(names[:required], ",") + `],"additionalProperties":false}`)
	schema := mustResolve(text)
	return Tool{Tool: client.Tool{Name: name, Description: description, InputSchema: text}, Effect: effect,
		run: func(ctx context.Context, a *Agent, input []byte) (*client.Observation, error) {
			var in In
			if err := decode(input, schema, &in); err != nil {
				return nil, err
			}
			return run(ctx, a, in)
		}}
}

// mustResolve panics on a broken schema, which is a mistake in this package.
func mustResolve(text []byte) *jsonschema.Resolved {
	var schema jsonschema.Schema
	if err := json.Unmarshal(text, &schema); err != nil {
		panic(err)
	}
	resolved, err := schema.Resolve(nil)
	if err != nil {
		panic(err)
	}
	return resolved
}

func decode(input []byte, schema *jsonschema.Resolved, into any) error {
	var fields map[string]any
	if !utf8.Valid(input) || json.Unmarshal(input, &fields) != nil {
		return badInput("the input must be one JSON object in UTF-8")
	}
	if strictjson.HasLoneSurrogate(input) {
		return badInput("the input contains half of a surrogate pair")
	}
	// Models in strict mode send null for what they leave out.
	maps.DeleteFunc(fields, func(_ string, value any) bool { return value == nil })
	err := schema.Validate(fields)
	if err == nil {
		err = json.Unmarshal(input, into)
	}
	if err != nil {
		why := strings.NewReplacer("validating root: ", "", "validating /properties/", "").Replace(err.Error())
		return badInput("the input does not fit the tool's schema: %.300s", why)
	}
	return nil
}

type seconds float64

func (s seconds) millis() int64 { return int64(math.Ceil(float64(s) * 1000)) }

// orDefault returns nil for a time that was left out.
func (s seconds) orDefault() *int64 {
	if s == 0 {
		return nil
	}
	return new(s.millis())
}

func (s seconds) wait() time.Duration {
	return time.Duration(min(s, seconds(MaxWait.Seconds())).millis()) * time.Millisecond
}
