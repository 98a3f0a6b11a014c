package toolset

import (
	"context"
	"math"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/client/tooldef"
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

// define makes a tool. A call checks its input against params, decodes it into an In, and passes that to run.
// The argument required says how many of the params, from the first on, are required.
func define[In any](name string, effect Effect, description string, required int, params []param,
	run func(context.Context, *Agent, In) (*client.Observation, error)) Tool {
	var names, properties []string
	for _, p := range params {
		if p.about != "" {
			p.schema = strings.TrimSuffix(p.schema, "}") + `,"description":` + string(jsonString(p.about)) + "}"
		}
		names = append(names, `"`+p.name+`"`)
		properties = append(properties, `"`+p.name+`":`+p.schema)
	}
	text := []byte(`{"type":"object","properties":{` + strings.Join(properties, ",") +
		`},"required":[` + strings.Join(names[:required], ",") + `],"additionalProperties":false}`)
	return Tool{Tool: client.Tool{Name: name, Description: description, InputSchema: text}, Effect: effect,
		run: func(ctx context.Context, a *Agent, input []byte) (*client.Observation, error) {
			var in In
			if err := tooldef.Decode(text, input, &in); err != nil {
				return nil, badInput("%s", err)
			}
			return run(ctx, a, in)
		}}
}

type seconds float64

func (s seconds) millis() int64 { return int64(math.Ceil(float64(s) * 1000)) }

// orDefault returns the time in milliseconds. For a time that was left out it returns nil, which asks for the default.
func (s seconds) orDefault() *int64 {
	if s == 0 {
		return nil
	}
	return new(s.millis())
}

func (s seconds) wait() time.Duration {
	return time.Duration(min(s, seconds(maxWait.Seconds())).millis()) * time.Millisecond
}
