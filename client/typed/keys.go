package typed

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"strconv"
	"strings"

	"raftboard/client"
	"raftboard/client/typed/internal/roundtrip"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Entry is one version of a key.
type Entry[T any] struct {
	Value   T
	Ref     string // key@version, by which you cite it
	Author  string
	Warning string // set if the version is invalidated, cites an invalidated record, or is the input of an item without a result
}

// Get reads the newest version of a key. Given a ref such as findings/api@3, as in [Hit], it reads that version.
// If there is none, the error is client.ErrNotFound.
// Until an item has a result, its newest version is its input, and Entry.Warning says so.
func Get[T any](ctx context.Context, b *Board, keyOrRef string) (Entry[T], error) {
	got, err := b.entry(ctx, keyOrRef)
	if err != nil {
		return Entry[T]{}, b.explainUndeclared(ctx, err, undeclaredKey(err), asShared)
	}
	stored := got.GetEntry()
	entry := Entry[T]{Ref: fmt.Sprint(stored.GetKey(), "@", stored.GetVersion()), Author: stored.GetAuthor(), Warning: marktext.Sentence(got.Mark)}
	// If the key is an item and this is the version that was posted, the value is its input. The caller may expect a result.
	if posted := got.Lease.GetPostedVersion(); posted > 0 && posted == stored.GetVersion() {
		status := strings.ToLower(strings.TrimPrefix(got.Lease.Status().String(), "ITEM_STATUS_"))
		warning := fmt.Sprintf("Get has read the input of %s, which is %s, and not a result; wait with Client().WaitForQueue, and read typed.Results", keyOrRef, status)
		b.warnOnce("input for result", warning, keyOrRef)
		entry.Warning = cmp.Or(entry.Warning, warning)
	}
	entry.Value, err = decode[T](keyOrRef, stored.GetValue())
	appended := got.Mode == boardpb.Mode_MODE_APPEND || stored.GetAppended()
	if err != nil && appended && reflect.TypeFor[T]().Kind() == reflect.Slice {
		err = fmt.Errorf("%w; Get reads only the newest of the appended values, so give it the type of one, "+
			"or read all, a page at a time, with Client().History(ctx, %q, 100, 0, client.ReadOptions{})", err, stored.GetKey())
	}
	return entry, err
}

// entry reads a key or a ref. For a ref, the answer has only the entry and its mark, which says whether it was invalidated.
func (b *Board) entry(ctx context.Context, keyOrRef string) (*wirepb.GetAnswer, error) {
	key, number, _ := strings.Cut(keyOrRef, "@")
	version, err := strconv.ParseUint(number, 10, 63)
	if err != nil { // there is no version, so this is a plain key
		got, _, err := b.board.Get(ctx, keyOrRef, client.ReadOptions{})
		return got, err
	}
	const limit = 1
	beforeVersion := version + 1
	got, _, err := b.board.History(ctx, key, limit, beforeVersion, client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	if len(got.Entries) > 0 && got.Entries[0].Version == version && got.Entries[0].Erased {
		return nil, fmt.Errorf("%w: %s was erased", client.ErrNotFound, keyOrRef)
	}
	if len(got.Entries) == 0 || got.Entries[0].Version != version || got.Entries[0].Deleted {
		return nil, fmt.Errorf("%w: the board does not have %s", client.ErrNotFound, keyOrRef)
	}
	answer := &wirepb.GetAnswer{Entry: got.Entries[0]}
	if len(got.Marks) > 0 {
		answer.Mark = got.Marks[0]
	}
	return answer, nil
}

// Mutate stores and returns what fn makes of a key's value. A key without a value gives client.ErrNotFound; see [MutateOrCreate].
// The callers of one process take turns. If somebody else writes in between, it calls fn again, up to three times,
// and then returns client.ErrConflict. If many processes change the key, call Mutate inside [WithLock].
// It refuses a value with a field that T lacks, because the write would drop that field.
// Where T has the type any, a number is decoded as a json.Number.
func Mutate[T any](ctx context.Context, b *Board, key string, fn func(T) (T, error)) (stored T, err error) {
	return mutate(ctx, b, key, nil, fn)
}

// MutateOrCreate is [Mutate] for a key that may have no value yet. fn then gets initial.
func MutateOrCreate[T any](ctx context.Context, b *Board, key string, initial T, fn func(T) (T, error)) (stored T, err error) {
	// As JSON, the value reaches each try unchanged, even if fn has written into a map or slice of it.
	ifMissing, err := encodeValue("the initial value for "+key, initial)
	if err != nil {
		return stored, err
	}
	return mutate(ctx, b, key, ifMissing, fn)
}

func mutate[T any](ctx context.Context, b *Board, key string, ifMissing []byte, fn func(T) (T, error)) (stored T, err error) {
	var next T
	_, err = b.board.Mutate(ctx, key, func(entry *boardpb.Entry) (_ []byte, err error) {
		text := ifMissing
		if entry != nil {
			text = entry.Value
		} else if ifMissing == nil {
			return nil, fmt.Errorf("%w: %s has no value to change; check the key, or give a first value with typed.MutateOrCreate", client.ErrNotFound, key)
		}
		var current T
		from := json.NewDecoder(bytes.NewReader(text))
		from.DisallowUnknownFields()
		from.UseNumber()
		if err := from.Decode(&current); err != nil {
			return nil, fmt.Errorf("%s does not fit the type %T: %w", key, current, err)
		}
		if next, err = fn(current); err != nil {
			return nil, err
		}
		return encodeValue("the value for "+key, next)
	})
	if err != nil {
		return stored, b.explainUndeclared(ctx, err, key, asShared)
	}
	return next, nil
}

// Append adds a value to a key such as findings/api, and returns its ref. cites are the refs that it rests on.
func Append[T any](ctx context.Context, b *Board, key string, value T, cites ...string) (ref string, err error) {
	text, err := encodeValue("the value for "+key, value)
	if err != nil {
		return "", err
	}
	res, err := b.board.Append(ctx, key, text, client.AppendOptions{Cites: cites})
	if err != nil {
		return "", b.explainUndeclared(ctx, err, key, asAppended)
	}
	if warning := marktext.WriteWarning(res); warning != "" {
		slog.Warn("raftboard: " + warning)
	}
	return fmt.Sprint(key, "@", res.Version), nil
}

// SearchOptions narrow a search. The zero value gives the best ten hits of the whole board.
type SearchOptions struct {
	Pattern       string // of the keys, such as "findings/**"
	Limit, Offset uint32
}

// Hit is a record that a search has found.
type Hit struct {
	Ref, Key, Author, Source string

	Snippet    string // the best passage; somebody else wrote it, so quote it before a model reads it
	Score      float64
	Warning    string // set if the record is invalidated, or rests on an invalidated one
	Superseded bool   // a later value or message has replaced it
}

// Search ranks what the board holds by some words, the best hit first.
func Search(ctx context.Context, b *Board, words string, opts SearchOptions) (hits []Hit, err error) {
	found, _, err := b.board.Find(ctx, &wirepb.FindQuery{Text: words, Pattern: opts.Pattern, Limit: opts.Limit, Offset: opts.Offset}, client.ReadOptions{})
	for _, h := range found.GetHits() {
		hits = append(hits, Hit{Ref: h.Ref, Key: h.Key, Author: h.Author, Source: h.Source, Snippet: h.Snippet, Score: h.Score,
			Warning: marktext.Sentence(h.Mark), Superseded: h.Superseded})
	}
	return hits, b.explainUndeclared(ctx, err, opts.Pattern, asAppended)
}

// encode leaves < and > as they are, because people and models read values.
func encode(what string, value any) ([]byte, error) {
	var text bytes.Buffer
	to := json.NewEncoder(&text)
	to.SetEscapeHTML(false)
	if err := to.Encode(value); err != nil {
		return nil, fmt.Errorf("%s cannot be encoded as JSON: %w", what, err)
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n")), nil
}

// decode gives the zero T for a value that is absent. It refuses a value with a field that T spells in another way, because
// the caller would go on with an empty one. A T that merely reads other fields than the value has is right.
func decode[T any](what string, text []byte) (value T, err error) {
	if len(text) == 0 {
		return value, nil
	}
	if err := json.Unmarshal(text, &value); err != nil {
		return value, fmt.Errorf("%s does not fit the type %T: %w", what, value, err)
	}
	if mismatch := roundtrip.Mismatched[T](text); mismatch != nil && mismatch.Misspelt {
		return value, fmt.Errorf("%s does not fit the type %T: %w", what, value, mismatch)
	}
	return value, nil
}
