package roundtrip

import (
	"bytes"
	"encoding"
	"encoding/json"
	"reflect"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// receiver returns the value on which encoding/json looks for methods: the address of v if it has one, and otherwise v.
func receiver(v reflect.Value) reflect.Value {
	if v.CanAddr() && v.Kind() != reflect.Pointer {
		return v.Addr()
	}
	return v
}

func encodesItself(v reflect.Value) bool {
	t := receiver(v).Type()
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

func decodesItself(t reflect.Type) bool {
	t = reflect.PointerTo(t)
	return t.Implements(reflect.TypeFor[json.Unmarshaler]()) || t.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// isProtobuf recognizes generated messages, which keep caches in their unexported fields.
func isProtobuf(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[protoreflect.ProtoMessage]())
}

func isLeftOut(field reflect.StructField) bool { return field.Tag.Get("json") == "-" }

// isLock recognizes a mutex, which has no data to lose even while it is held.
func isLock(t reflect.Type) bool {
	t = pointedAt(t)
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]()
}

func isEmbeddedStruct(field reflect.StructField) bool {
	return field.Anonymous && pointedAt(field.Type).Kind() == reflect.Struct
}

// pointedAt returns what a pointer points at, and any other type as it is.
func pointedAt(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// hiddenByEmbedding finds a field that is lost because its struct embeds a type such as time.Time. The struct inherits the encoder
// of that type, which writes none of the other fields.
func hiddenByEmbedding(v reflect.Value) *Loss {
	if v.Kind() != reflect.Struct || !v.CanInterface() {
		return nil
	}
	var embedded, hidden string
	for field, value := range v.Fields() {
		switch {
		case !field.IsExported(), isLeftOut(field):
		case field.Anonymous && encodesItself(value) && sameEncoding(v, value):
			embedded = field.Name
		case !value.IsZero():
			hidden = field.Name
		}
	}
	if embedded == "" || hidden == "" {
		return nil
	}
	return &Loss{Path: "." + hidden, Problem: "is left out by the encoder of the embedded " + embedded + "; give that field a name"}
}

func sameEncoding(a, b reflect.Value) bool {
	first, err := json.Marshal(receiver(a).Interface())
	if err != nil {
		return false
	}
	second, err := json.Marshal(receiver(b).Interface())
	return err == nil && bytes.Equal(first, second)
}
