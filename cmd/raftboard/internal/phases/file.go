package phases

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// These fields in the output of `phase export` describe a board's state, and not a definition. parsePlan skips them.
const (
	boardState = "session_id created_at board execution_id rev conflicts audit_log"
	phaseState = "status owner version data locked_by locked_until lock_generation inputs stale_inputs"
)

// planFile is a parsed document.
type planFile struct {
	Phases   []*boardpb.PhaseSpec
	HasState bool // it also holds data, owners or the like, which no definition carries
}

// planDocument is the reverse of parsePlan.
func planDocument(phases []*boardpb.Phase) jsonform.Object {
	all := jsonform.Object{}
	for _, p := range phases {
		expected := jsonform.Object{}
		for _, x := range p.Expected {
			expected.Add(x.Key, jsonform.Obj("type", x.Type))
		}
		o := jsonform.Obj("name", p.Name, "dependencies", append([]string{}, p.Dependencies...), "expected_data", expected)
		if p.Strict {
			o.Add("strict", true)
		}
		all.Add(p.Id, o)
	}
	return jsonform.Obj("phases", all)
}

// parser records only the first error. It walks the YAML nodes itself, because decoding into maps loses their
// order.
type parser struct {
	planFile
	err error
}

// parsePlan reads the root of a YAML document. Errors name the line.
func parsePlan(root *yaml.Node) (planFile, error) {
	var p parser
	for field, value := range p.members(root, "the document", state.MaxPhaseList) {
		if field.Value != "phases" {
			p.skip(field, boardState, "phases")
			continue
		}
		for id, definition := range p.members(value, "phases", state.MaxPhases) {
			p.phase(id.Value, definition)
		}
	}
	if len(p.Phases) == 0 {
		p.fail(root, "the document defines no phases")
	}
	return p.planFile, p.err
}

func (p *parser) phase(id string, definition *yaml.Node) {
	spec := &boardpb.PhaseSpec{Id: id}
	for field, value := range p.members(definition, "phase "+id, state.MaxPhaseList) {
		switch field.Value {
		case "name":
			p.decode(value, &spec.Name, "name must be a text")
		case "strict":
			p.decode(value, &spec.Strict, "strict must be true or false")
		case "dependencies":
			p.decode(value, &spec.Dependencies, "dependencies must be a list of phases")
			if len(spec.Dependencies) != len(value.Content) || len(value.Content) > state.MaxPhaseList {
				p.fail(value, "dependencies must list at most %d phases, and no null", state.MaxPhaseList)
			}
		case "expected_data":
			for key, kind := range p.members(value, "expected_data", state.MaxPhaseList) {
				spec.Expected = append(spec.Expected, &boardpb.ExpectedKey{Key: key.Value, Type: p.typeOf(kind)})
			}
		default:
			p.skip(field, phaseState, "name, dependencies, expected_data or strict")
		}
	}
	p.Phases = append(p.Phases, spec)
}

// typeOf reads {"type": "array"}, or the bare "array" that `phase export` prints.
func (p *parser) typeOf(n *yaml.Node) (name string) {
	if n.Kind == yaml.ScalarNode {
		return n.Value
	}
	for field, value := range p.members(n, "an expected key", state.MaxPhaseList) {
		name = value.Value
		if field.Value != "type" {
			p.skip(field, "", "type")
		}
	}
	return name
}

// members yields the names and values of an object until an error is noted. Null has no members.
func (p *parser) members(n *yaml.Node, what string, limit int) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(name, value *yaml.Node) bool) {
		if n.Kind != yaml.MappingNode && (n.Kind != yaml.ScalarNode || n.ShortTag() != "!!null") {
			p.fail(n, "%s must be an object", what)
		} else if count := len(n.Content) / 2; count > limit {
			p.fail(n, "%s has %d entries, and the limit is %d", what, count, limit)
		}
		seen := map[string]bool{}
		for i := 0; i < len(n.Content) && p.err == nil; i += 2 {
			name := resolved(n.Content[i])
			if seen[name.Value] {
				p.fail(name, "%s has %q twice", what, name.Value)
			}
			seen[name.Value] = true
			if !yield(name, resolved(n.Content[i+1])) {
				return
			}
		}
	}
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func (p *parser) decode(n *yaml.Node, into any, rule string) {
	if n.Kind == yaml.MappingNode || n.Decode(into) != nil {
		p.fail(n, "%s", rule)
	}
}

// skip passes over a field that is no part of a definition. It records an error unless stateFields lists the field. expected names the
// valid fields for that error.
func (p *parser) skip(field *yaml.Node, stateFields, expected string) {
	p.HasState = true
	if !slices.Contains(strings.Fields(stateFields), field.Value) {
		p.fail(field, "unknown field %q; expected %s", field.Value, expected)
	}
}

func (p *parser) fail(n *yaml.Node, format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("line %d: %s", n.Line, fmt.Sprintf(format, args...))
	}
}

// Ordered returns the file's phases so that each follows its dependencies, which lets a caller define
// them in several steps. It refuses cycles, unknown dependencies and more phases than a board holds.
func (f planFile) Ordered(existing []*boardpb.Phase) (ordered []*boardpb.PhaseSpec, _ error) {
	needs, specs, done := map[string][]string{}, map[string]*boardpb.PhaseSpec{}, map[string]bool{}
	for _, p := range existing {
		needs[p.Id] = p.Dependencies
	}
	for _, p := range f.Phases {
		needs[p.Id], specs[p.Id] = p.Dependencies, p
	}
	if len(needs) > state.MaxPhases {
		return nil, fmt.Errorf("the board would have %d phases, and the limit is %d", len(needs), state.MaxPhases)
	}
	var visit func(id string, path []string) error
	visit = func(id string, path []string) error {
		if done[id] {
			return nil
		}
		if start := slices.Index(path, id); start >= 0 {
			return fmt.Errorf("the dependencies form a cycle: %s needs %s", strings.Join(path[start:], " needs "), id)
		}
		for _, need := range needs[id] {
			if _, known := needs[need]; !known {
				return fmt.Errorf("phase %s depends on %q, which is neither in the document nor on the board", id, need)
			}
			if err := visit(need, append(path, id)); err != nil {
				return err
			}
		}
		done[id] = true
		if specs[id] != nil {
			ordered = append(ordered, specs[id])
		}
		return nil
	}
	for _, p := range f.Phases {
		if err := visit(p.Id, nil); err != nil {
			return nil, err
		}
	}
	return ordered, nil
}
