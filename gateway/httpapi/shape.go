package httpapi

import (
	"reflect"
	"slices"
	"strings"
)

// object is a part of the OpenAPI document.
type object = map[string]any

// shapes holds the named shapes. A shape describes an answer in a line or two. It is either a single
// type, or the members of an object with white space between them:
//
//	key version:int value?:any ended?:[Ended] ...Mark
//
// A member is a string unless a type follows its colon, and a question mark means that it may be
// absent. "...Mark" adds the members of the shape Mark. The types are string, int, number, bool,
// time, any, a shape's capitalised name, [T] for an array, {T} for a map, and A|B for either.
type shapes map[string]string

func (named shapes) schema(shape string) object {
	if isSingleType(shape) {
		return typeSchema(shape)
	}
	properties := object{}
	var required []string
	for _, member := range named.members(shape) {
		name, typ, _ := strings.Cut(member, ":")
		name, optional := strings.CutSuffix(name, "?")
		properties[name] = typeSchema(typ)
		required = slices.DeleteFunc(required, func(other string) bool { return other == name }) // a name's last mention decides
		if !optional {
			required = append(required, name)
		}
	}
	return objectSchema(properties, required)
}

// isSingleType tells a type from a list of members, whose names begin with a small letter.
func isSingleType(shape string) bool {
	if shape == "" || strings.ContainsAny(shape, " \n:.") {
		return false
	}
	return shape == "any" || shape[0] < 'a' || shape[0] > 'z'
}

func (named shapes) members(shape string) (members []string) {
	for word := range strings.FieldsSeq(shape) {
		if name, spread := strings.CutPrefix(word, "..."); spread && named[name] != "" {
			members = append(members, named.members(named[name])...)
		} else {
			members = append(members, word)
		}
	}
	return members
}

func objectSchema(properties object, required []string) object {
	s := object{"type": "object", "properties": properties}
	if len(required) > 0 {
		s["required"] = required
	}
	return s
}

func typeSchema(typ string) object {
	switch {
	case strings.HasPrefix(typ, "[") && strings.HasSuffix(typ, "]"):
		return object{"type": "array", "items": typeSchema(typ[1 : len(typ)-1])}
	case strings.HasPrefix(typ, "{") && strings.HasSuffix(typ, "}"):
		return object{"type": "object", "additionalProperties": typeSchema(typ[1 : len(typ)-1])}
	case strings.Contains(typ, "|"):
		var choices []object
		for choice := range strings.SplitSeq(typ, "|") {
			choices = append(choices, typeSchema(choice))
		}
		return object{"anyOf": choices}
	}
	switch typ {
	case "", "string":
		return object{"type": "string"}
	case "int":
		return object{"type": "integer", "format": "int64"}
	case "number", "null":
		return object{"type": typ}
	case "bool":
		return object{"type": "boolean"}
	case "time":
		return object{"type": "string", "format": "date-time"}
	case "any":
		// Without additionalProperties and items, client generators assume that an object or an array is empty.
		return object{"type": []string{"object", "array", "string", "number", "boolean", "null"}, "additionalProperties": true, "items": object{}}
	}
	return reference("schemas", typ)
}

func reference(kind, name string) object { return object{"$ref": "#/components/" + kind + "/" + name} }

// schema describes t, which is the type of an input field or a part of it.
func (f *field) schema(t reflect.Type) object {
	switch zero := reflect.Zero(t); {
	case isRaw(t):
		return typeSchema("any")
	case t.Kind() == reflect.Pointer:
		return f.schema(t.Elem())
	case t == reflect.TypeFor[oneOrMore]():
		return object{"anyOf": []object{f.schema(reflect.TypeFor[[]string]()), f.schema(t.Elem())}}
	case t.Kind() == reflect.Slice:
		return object{"type": "array", "items": f.schema(t.Elem())}
	case t.Kind() == reflect.Map:
		return object{"type": "object", "additionalProperties": f.schema(t.Elem())}
	case t.Kind() == reflect.Struct:
		return structSchema(f.members)
	case t.Kind() == reflect.Bool:
		return typeSchema("bool")
	case takesUnits(t):
		return typeSchema("int|string")
	case zero.CanInt():
		return typeSchema("int")
	case zero.CanUint():
		return object{"type": "integer", "format": "int64", "minimum": 0}
	case zero.CanFloat():
		return typeSchema("number")
	case len(f.enum) > 0:
		return object{"type": "string", "enum": f.enum}
	}
	return typeSchema("string")
}

func structSchema(members []field) object {
	properties := object{}
	var required []string
	for _, f := range members {
		if f.hidden {
			continue
		}
		properties[f.name] = described(f.schema(f.typ), f.doc)
		if f.required {
			required = append(required, f.name)
		}
	}
	s := objectSchema(properties, required)
	s["additionalProperties"] = false
	return s
}

func described(o object, description string) object {
	if description != "" {
		o["description"] = description
	}
	return o
}
