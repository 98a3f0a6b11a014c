package boardpb

import (
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// The most frequent commands and results are encoded by hand, because protobuf finds the arm of a oneof by
// reflection and walks a table of all fields. Any other message goes to protobuf. The bytes are the same
// either way, and a test fails if one of these messages gets a field that this file lacks.

// IsPlain tells a frequent command without rare fields. Such a command has no unknown field at any depth.
func (c *Command) IsPlain() bool { return (&writer{counting: true}).command(c) }

// EncodedSize is proto.Size.
func (c *Command) EncodedSize() int {
	if w := (writer{counting: true}); w.command(c) {
		return w.size
	}
	return proto.Size(c)
}

// AppendEncoded is proto.MarshalOptions.MarshalAppend.
func (c *Command) AppendEncoded(b []byte) ([]byte, error) {
	if w := (writer{b: b}); w.command(c) {
		return w.b, nil
	}
	return proto.MarshalOptions{}.MarshalAppend(b, c)
}

// EncodedSize is proto.Size.
func (r *Result) EncodedSize() int {
	if w := (writer{counting: true}); w.result(r) {
		return w.size
	}
	return proto.Size(r)
}

// AppendEncoded is proto.MarshalOptions.MarshalAppend.
func (r *Result) AppendEncoded(b []byte) ([]byte, error) {
	if w := (writer{b: b}); w.result(r) {
		return w.b, nil
	}
	return proto.MarshalOptions{}.MarshalAppend(b, r)
}

// writer appends fields, or only counts their bytes. Its methods for messages return false if they cannot do that.
type writer struct {
	b        []byte
	size     int
	counting bool
	failed   bool
}

func (w *writer) varint(v uint64) {
	if w.size += protowire.SizeVarint(v); !w.counting {
		w.b = protowire.AppendVarint(w.b, v)
	}
}

// head writes a tag, and a number or a length.
func (w *writer) head(field protowire.Number, kind protowire.Type, v uint64) {
	w.varint(protowire.EncodeTag(field, kind))
	w.varint(v)
}

func (w *writer) number(field protowire.Number, v uint64) {
	if v != 0 {
		w.head(field, protowire.VarintType, v)
	}
}

func (w *writer) flag(field protowire.Number, v bool) {
	if v {
		w.head(field, protowire.VarintType, 1)
	}
}

func (w *writer) optional(field protowire.Number, v *int64) {
	if v != nil {
		w.head(field, protowire.VarintType, uint64(*v))
	}
}

func (w *writer) bytes(field protowire.Number, v []byte) {
	if len(v) > 0 {
		w.head(field, protowire.BytesType, uint64(len(v)))
		if w.size += len(v); !w.counting {
			w.b = append(w.b, v...)
		}
	}
}

// text is small enough to be inlined, and most texts are empty.
func (w *writer) text(field protowire.Number, v string) {
	if v != "" {
		w.someText(field, v)
	}
}

func (w *writer) someText(field protowire.Number, v string) {
	w.head(field, protowire.BytesType, uint64(len(v)))
	if w.size += len(v); !w.counting {
		w.b, w.failed = append(w.b, v...), w.failed || !utf8.ValidString(v)
	}
}

// begin opens a field whose length is not known yet, and end puts that length before its content.
func (w *writer) begin(field protowire.Number) (at int) {
	w.varint(protowire.EncodeTag(field, protowire.BytesType))
	return w.size
}

func (w *writer) end(at int, written bool) {
	length := w.size - at
	from := len(w.b) - length
	w.varint(uint64(length))
	if w.failed = w.failed || !written; !w.counting {
		copy(w.b[len(w.b)-length:], w.b[from:])
		protowire.AppendVarint(w.b[:from], uint64(length))
	}
}

func (w *writer) command(c *Command) bool {
	if c == nil || len(c.unknownFields) > 0 || c.Hooked != nil {
		return false
	}
	w.text(1, c.Board)
	if c.Actor != nil {
		w.end(w.begin(2), w.actor(c.Actor))
	}
	w.text(3, c.Loop)
	w.number(4, c.Seq)
	w.number(5, c.Floor)
	w.text(6, c.IdempotencyKey)
	w.text(7, c.CallId)
	w.text(8, c.Incarnation)
	w.number(9, c.Entropy)
	switch o := c.Op.(type) {
	case *Command_Set:
		w.end(w.begin(50), w.set(o.Set))
	case *Command_Append:
		w.end(w.begin(51), w.append(o.Append))
	case *Command_Claim:
		w.end(w.begin(60), w.claim(o.Claim))
	case *Command_ClaimNext:
		w.end(w.begin(61), w.claimNext(o.ClaimNext))
	case *Command_Complete:
		w.end(w.begin(64), w.complete(o.Complete))
	default:
		return false
	}
	return !w.failed
}

func (w *writer) actor(a *Actor) bool {
	if a == nil || len(a.unknownFields) > 0 {
		return false
	}
	w.text(1, a.Principal)
	if len(a.Roles) > 0 {
		at := w.begin(2)
		for _, role := range a.Roles {
			w.varint(uint64(role))
		}
		w.end(at, true)
	}
	w.text(3, a.ActingFor)
	w.text(4, a.Credential)
	return !w.failed
}

func (w *writer) set(o *Set) bool {
	if o == nil || len(o.unknownFields) > 0 || o.ForClaim != nil || o.Fence != nil || len(o.Cites) > 0 {
		return false
	}
	w.text(1, o.Key)
	w.bytes(2, o.Value)
	w.number(3, o.IfVersion)
	w.flag(4, o.Overwrite)
	w.number(5, o.Generation)
	w.text(6, o.Source)
	w.text(10, o.Summary)
	w.flag(11, o.Keep)
	return !w.failed
}

func (w *writer) append(o *Append) bool {
	if o == nil || len(o.unknownFields) > 0 || o.ForClaim != nil || o.Fence != nil || len(o.Cites) > 0 {
		return false
	}
	w.text(1, o.Key)
	w.bytes(2, o.Value)
	w.number(3, o.Generation)
	w.text(4, o.Source)
	w.text(8, o.Summary)
	w.flag(9, o.Unique)
	w.flag(10, o.Keep)
	return !w.failed
}

func (w *writer) claim(o *Claim) bool {
	if o == nil || len(o.unknownFields) > 0 || len(o.Keys) > 0 {
		return false
	}
	w.text(1, o.Key)
	w.optional(2, o.DurationMs)
	w.flag(3, o.Takeover)
	w.number(5, uint64(o.WaitMs))
	w.number(6, uint64(o.ConfirmMs))
	return !w.failed
}

func (w *writer) claimNext(o *ClaimNext) bool {
	if o == nil || len(o.unknownFields) > 0 {
		return false
	}
	w.text(1, o.Pattern)
	w.optional(2, o.DurationMs)
	w.number(3, o.After)
	w.number(4, uint64(o.WaitMs))
	w.number(5, uint64(o.ConfirmMs))
	return !w.failed
}

func (w *writer) complete(o *Complete) bool {
	if o == nil || len(o.unknownFields) > 0 || o.Result != nil && len(o.Result) == 0 || len(o.Cites) > 0 {
		return false
	}
	w.text(1, o.Key)
	w.number(2, o.Generation)
	w.bytes(3, o.Result)
	w.text(4, o.ResultsKey)
	if o.Next != nil {
		w.end(w.begin(6), w.claimNext(o.Next))
	}
	return !w.failed
}

func (w *writer) result(r *Result) bool {
	if r == nil || len(r.unknownFields) > 0 || len(r.Previous) > 0 || r.Counts != nil || len(r.Ended) > 0 || len(r.Loops) > 0 ||
		r.FailedGuard != nil || r.FailedOp != nil || len(r.InTheWay) > 0 || len(r.Theirs) > 0 || len(r.Overlap) > 0 || len(r.Missing) > 0 ||
		r.Tally != nil || len(r.Needs) > 0 || r.YourLease != nil || r.File != nil {
		return false
	}
	w.number(1, uint64(r.Outcome))
	w.number(2, uint64(r.Code))
	w.text(3, r.Message)
	w.text(4, r.Hint)
	w.number(5, r.Rev)
	w.flag(6, r.Replayed)
	w.flag(7, r.ValueGone)
	w.text(10, r.Key)
	w.number(11, r.Version)
	w.number(12, r.Generation)
	w.bytes(13, r.Value)
	w.text(14, r.Author)
	w.number(15, uint64(r.AuthorWallMs))
	w.number(16, r.YourVersion)
	w.number(17, r.YourGeneration)
	w.text(20, r.Holder)
	w.text(21, r.HolderLoop)
	w.number(22, uint64(r.ExpiresTMs))
	w.number(23, uint64(r.ExpiresInMs))
	w.flag(24, r.Renewed)
	w.flag(25, r.Late)
	w.number(26, uint64(r.Attempts))
	w.number(29, r.Next)
	w.number(30, uint64(r.DurationMs))
	w.text(31, r.Reason)
	w.text(32, r.ResultRef)
	w.text(40, r.Loop)
	w.number(41, uint64(r.TtlMs))
	for _, one := range r.Results {
		w.end(w.begin(50), w.result(one))
	}
	w.number(60, uint64(r.RetryAfterMs))
	w.text(61, r.Field)
	w.number(62, r.Got)
	w.number(63, r.Limit)
	w.number(64, r.OldestRev)
	w.text(65, r.Incarnation)
	w.number(66, r.Offset)
	w.text(67, r.Namespace)
	w.number(68, uint64(r.Proposed))
	w.number(69, uint64(r.TMs))
	w.number(70, uint64(r.WallMs))
	w.text(75, r.DuplicateOf)
	w.flag(80, r.Merged)
	w.number(92, r.PostedVersion)
	w.number(94, uint64(r.Status))
	w.flag(140, r.ForgetLane)
	return !w.failed
}
