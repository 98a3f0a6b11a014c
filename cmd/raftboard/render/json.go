package render

import "raftboard/client/jsonform"

// Package jsonform does the work. These types are not aliases of its types, because they are
// released, and apidiff counts a type that moves to another package as a break.

// Raw is JSON text that is embedded as it is.
type Raw []byte

// Field is one member of an Object.
type Field jsonform.Field

// Object is a JSON object whose members keep their order. Values are string, bool, integers,
// float64, Raw, Object, nil, or a list of objects, strings, uint64 or Raw.
type Object []Field

// From wraps an object of package jsonform. Its values keep their types.
func From(o jsonform.Object) Object {
	return convert(o, func(f jsonform.Field) Field { return Field(f) })
}

// Obj makes an object of names and values in turn.
func Obj(members ...any) Object { return From(jsonform.Obj(members...)) }

// Add appends a member.
func (o *Object) Add(name string, value any) { *o = append(*o, Field{name, value}) }

// AddSet appends a member unless its value is the zero of its type.
func (o *Object) AddSet(name string, value any) {
	var kept jsonform.Object
	if kept.AddSet(name, shared(value)); kept != nil {
		o.Add(name, value)
	}
}

// Get returns a member's value, or nil.
func (o Object) Get(name string) any {
	for _, f := range o {
		if f.Name == name {
			return f.Value
		}
	}
	return nil
}

// Time shows UTC milliseconds as RFC 3339 with Z and milliseconds; zero is "".
func Time(ms int64) string { return jsonform.Time(ms) }

// AppendJSON appends v. With oneLine, line breaks between the tokens of a Raw become spaces,
// because in JSON lines a line is a record.
func AppendJSON(dst []byte, v any, oneLine bool) []byte {
	return jsonform.AppendJSON(dst, shared(v), oneLine)
}

// AppendString appends s as a JSON string; <, > and & stay as they are.
func AppendString(dst []byte, s string) []byte { return jsonform.AppendString(dst, s) }

// shared gives a value the types of package jsonform.
func shared(value any) any {
	switch v := value.(type) {
	case Raw:
		return jsonform.Raw(v)
	case []Raw:
		return convert(v, func(r Raw) jsonform.Raw { return jsonform.Raw(r) })
	case Object:
		return sharedObject(v)
	case []Object:
		return convert(v, sharedObject)
	}
	return value
}

func sharedObject(o Object) jsonform.Object {
	return convert(o, func(f Field) jsonform.Field { return jsonform.Field{Name: f.Name, Value: shared(f.Value)} })
}

func convert[A, B any](items []A, one func(A) B) []B {
	out := make([]B, len(items))
	for i, item := range items {
		out[i] = one(item)
	}
	return out
}
