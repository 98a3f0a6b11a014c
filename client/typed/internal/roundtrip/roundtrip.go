package roundtrip

import (
	"fmt"
	"reflect"
	"unicode/utf8"
)

// Loss is the first part of a value that JSON does not keep. It never shows the content, which may be a secret.
type Loss struct {
	Path    string // such as .Choices[0].text
	Problem string // with its fix
}

func (l *Loss) Error() string { return "value" + l.Path + " " + l.Problem }

func (l *Loss) below(format string, part any) *Loss {
	l.Path = fmt.Sprintf(format, part) + l.Path
	return l
}

// Compare checks a value against what was decoded from its encoding. It returns nil if nothing was lost.
func Compare(value, decoded any) *Loss {
	return walk{decoded: true}.compare(reflect.ValueOf(value), reflect.ValueOf(decoded))
}

// Dropped checks a value without decoding it, for when the reader's type is unknown. It returns nil if the encoding has all of the value.
func Dropped(value any) *Loss {
	return walk{}.compare(reflect.ValueOf(value), reflect.ValueOf(value))
}

// maxDepth ends the walk in a cycle that the encoder has not followed.
const maxDepth = 1000

// walk compares a value with its decoded copy, part by part.
type walk struct {
	decoded bool // the second value is a decoded copy; if false, the walk compares the value with itself
	// ownDecoder is set inside a type that decodes itself. There, unexported fields and a changed type in an interface are no loss.
	ownDecoder bool
	depth      int
}

func changed() *Loss {
	return &Loss{Problem: "comes back changed; check its json tag and its methods, or return a plain struct with the fields that you need"}
}

func (w walk) compare(was, now reflect.Value) *Loss {
	w.depth++
	switch {
	case !was.IsValid(), w.depth > maxDepth:
		return nil
	case !now.IsValid() && was.IsZero(): // a nil of some type has become a plain nil
		return nil
	case !now.IsValid():
		return changed()
	case was.Type() != now.Type() && w.ownDecoder:
		return nil
	case was.Type() != now.Type():
		return &Loss{Problem: fmt.Sprintf("has the type %s and comes back as %s; declare that type in place of any", was.Type(), now.Type())}
	case was.IsZero():
		return nil
	case was.Kind() == reflect.Pointer, was.Kind() == reflect.Interface:
		return w.compare(was.Elem(), now.Elem())
	}
	if encodesItself(was) {
		return w.compareOwnEncoding(was, now)
	}
	isUndecodedAnswer := !w.decoded && was.CanInterface() && isAnswer(was.Type())
	if isUndecodedAnswer && !wrapsAnswer(was.Type()) {
		return garbled(was)
	}
	w.ownDecoder = w.ownDecoder || decodesItself(was.Type())
	return w.compareParts(was, now)
}

func (w walk) compareOwnEncoding(was, now reflect.Value) *Loss {
	if loss := hiddenByEmbedding(was); loss != nil {
		return loss
	}
	if !w.decoded || decodesItself(was.Type()) {
		return nil
	}
	// The type encodes itself but has no decoder, so it may come back changed, like a secret that encodes itself as asterisks.
	return w.compareParts(was, now)
}

func (w walk) compareParts(was, now reflect.Value) *Loss {
	switch was.Kind() {
	case reflect.Struct:
		return w.compareFields(was, now)
	case reflect.Slice, reflect.Array:
		return w.compareElements(was, now)
	case reflect.Map:
		return w.compareEntries(was, now)
	case reflect.String:
		if !utf8.ValidString(was.String()) {
			return &Loss{Problem: "is not valid UTF-8; use []byte, or strings.ToValidUTF8"}
		}
	}
	if !was.Comparable() || !was.Equal(now) {
		return changed()
	}
	return nil
}

func (w walk) compareFields(was, now reflect.Value) *Loss {
	for i := range was.NumField() {
		field := was.Type().Field(i)
		var loss *Loss
		switch {
		case isLeftOut(field), isLock(field.Type), was.Field(i).IsZero(): // these have nothing to lose
		case field.IsExported(), isEmbeddedStruct(field):
			loss = w.compare(was.Field(i), now.Field(i))
		case !w.ownDecoder && !isProtobuf(was.Type()):
			loss = &Loss{Problem: `is not exported; begin its name with a capital letter, or give it the tag json:"-" to leave it out`}
		}
		if loss != nil {
			return loss.below(".%s", field.Name)
		}
	}
	return nil
}

func (w walk) compareElements(was, now reflect.Value) *Loss {
	if was.Len() != now.Len() {
		return changed()
	}
	if was.Type().Elem() == reflect.TypeFor[byte]() {
		return nil
	}
	for i := range was.Len() {
		if loss := w.compare(was.Index(i), now.Index(i)); loss != nil {
			return loss.below("[%d]", i)
		}
	}
	return nil
}

func (w walk) compareEntries(was, now reflect.Value) *Loss {
	for key, value := range was.Seq2() {
		if key.Kind() == reflect.String && !utf8.ValidString(key.String()) {
			return &Loss{Problem: "has a key that is not valid UTF-8; use strings.ToValidUTF8"}
		}
		other := now.MapIndex(key)
		// A key such as a time.Time comes back as the same instant, but is no longer equal as a map key. Its value is then compared with itself.
		if !other.IsValid() && encodesItself(key) {
			other = value
		}
		if loss := w.compare(value, other); loss != nil {
			return loss.below("[%.40q]", fmt.Sprint(key))
		}
	}
	if was.Len() != now.Len() {
		return changed()
	}
	return nil
}
