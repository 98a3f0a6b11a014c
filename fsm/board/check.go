package board

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Check refuses what needs no state to be refused: shape, grammar, encoding and size
// (SPEC F-20, F-21). It is pure, so a node may answer before the log, and applying comes
// to the same answer. It returns nil for a command that is well formed.
func Check(c *boardpb.Command) *boardpb.Result {
	op, o := operationOf(c.Op)
	if r := checkEnvelope(c, op); r != nil {
		return r
	}
	if c.UnderItem != "" && state.CheckKey(c.UnderItem) != "" {
		return bad("under_item", "%+q is not a key: %s", clip(c.UnderItem), state.CheckKey(c.UnderItem))
	}
	return firstBad(CheckTrace(c.Trace), op.check(o), op.checkWith(c, o))
}

func checkEnvelope(c *boardpb.Command, op *descriptor) *boardpb.Result {
	switch {
	case c.Actor.GetPrincipal() == "":
		return &boardpb.Result{Code: boardpb.Code_CODE_UNAUTHENTICATED, Message: "the command has no author"}
	case len(c.IdempotencyKey) > state.MaxIdemKey:
		return bad("idempotency_key", "%d bytes, at most %d", len(c.IdempotencyKey), state.MaxIdemKey)
	case c.Seq > 0 && c.Loop == "":
		return bad("loop", "a seq belongs to a loop, and none was named")
	case c.Seq > 0 && c.IdempotencyKey != "":
		return bad("idempotency_key", "either a seq or an idempotency key")
	case c.Seq > 0 && c.Floor > c.Seq:
		return &boardpb.Result{Code: boardpb.Code_CODE_EXPIRED_REQUEST, Got: c.Seq, Limit: c.Floor}
	case len(c.Loop) > state.MaxOpaque || len(c.Incarnation) > state.MaxOpaque:
		return bad("loop", "longer than any id")
	}
	cluster := op.cluster
	switch {
	case cluster && c.Board != state.ClusterBoard:
		return bad("board", "this operation belongs to the cluster, not to a board")
	case cluster && (c.Loop != "" || c.Seq > 0):
		return bad("loop", "a command of the cluster has no loop; use an idempotency key")
	case !cluster && c.Board == state.ClusterBoard:
		return bad("board", "no board was named")
	case !cluster && c.Loop == "" && (op.has(needsLoop) || claimsInTxn(c)):
		return bad("loop", "a claim belongs to a loop: open one first")
	}
	if !cluster {
		if why := state.CheckBoardName(c.Board); why != "" {
			return bad("board", "board %+q: the name %s", c.Board, why)
		}
	}
	return checkText("call_id", c.CallId, state.MaxOpaque)
}

func checkSettings(settings *boardpb.BoardSettings, required bool) *boardpb.Result {
	if settings == nil {
		if required {
			return bad("settings", "none given")
		}
		return nil
	}
	if r := checkLimits(settings); r != nil {
		return r
	}
	if len(settings.Namespaces) == 0 {
		return nil // the table stays as it is, or is the default one
	}
	_, r := state.CompileSchema(settings.Namespaces)
	return r
}

func checkNamed(field, name string) *boardpb.Result {
	if why := state.CheckBoardName(name); why != "" {
		return bad(field, "board %+q: the name %s", name, why)
	}
	return nil
}

func checkOpen(o *boardpb.LoopOpen) *boardpb.Result {
	if o.TtlMs < 0 || o.TtlMs > state.MaxLoopTTLMs {
		return bad("ttl_ms", "%d ms; 1 to %d, 0 is the default", o.TtlMs, state.MaxLoopTTLMs)
	}
	if pattern := o.Process.GetPattern(); pattern != "" { // in the words of the claim that would follow
		if _, why := state.ParsePattern(pattern); why != "" {
			return badPattern(pattern, why)
		}
	}
	if why := state.CheckProcess(o.Process); why != "" {
		return bad("process", "%s", why)
	}
	return firstBad(checkText("nonce", o.Nonce, state.MaxNonce), checkText("label", o.Label, state.MaxOpaque),
		checkText("parent_loop", o.ParentLoop, state.MaxOpaque))
}

func checkKeepalive(o *boardpb.LoopKeepalive) *boardpb.Result {
	if len(o.Loops) == 0 && !o.Acknowledge || len(o.Loops) > maxRenewals || len(o.LetGo) > state.MaxLeases {
		return bad("loops", "%d loops and %d leases; 1 to %d and at most %d", len(o.Loops), len(o.LetGo), maxRenewals, state.MaxLeases)
	}
	for _, l := range o.Loops {
		if l.GetTtlMs() < 0 || l.GetTtlMs() > state.MaxLoopTTLMs {
			return bad("ttl_ms", "%d ms; give 0 to %d", l.GetTtlMs(), state.MaxLoopTTLMs)
		}
	}
	for _, l := range o.LetGo {
		if why := whyNotHeld(l.Key); why != "" {
			return &boardpb.Result{Code: boardpb.Code_CODE_BAD_KEY, Field: "let_go", Message: fmt.Sprintf("let_go %+q: %s", clip(l.Key), why),
				Hint: "name what the loop holds: a key, or phase:ID"}
		}
	}
	return nil
}

// maxRenewals bounds the loops of one keepalive; a client with more sends several.
const maxRenewals = 256

func checkTxn(c *boardpb.Command, o *boardpb.Txn) *boardpb.Result {
	if n := max(len(o.Ops), len(o.Guards)); n > state.MaxTxn && !isLongAppend(o) {
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_TXN, Got: uint64(n), Limit: state.MaxTxn}
	}
	if len(o.Ops) == 0 {
		return bad("ops", "a txn has at least one operation")
	}
	for i, g := range o.Guards {
		key, ok := guardKey(g)
		if !ok {
			return bad(fmt.Sprintf("guards/%d", i), "tests nothing")
		}
		if r := checkKey(key); r != nil {
			r.Field = fmt.Sprintf("guards/%d/%s", i, r.Field)
			return r
		}
	}
	for i, o := range o.Ops {
		op, member := operationOf(o.GetOp())
		if op == noOp {
			return bad(fmt.Sprintf("ops/%d", i), "names no operation")
		}
		if len(o.GetClaim().GetKeys()) > 0 {
			return bad(fmt.Sprintf("ops/%d/keys", i), "a txn is all or nothing already: name one key in each claim")
		}
		if o.GetClaim().GetWaitMs() != 0 {
			return bad(fmt.Sprintf("ops/%d/wait_ms", i), "a txn waits for nothing")
		}
		if o.GetComplete().GetNext() != nil {
			return bad(fmt.Sprintf("ops/%d/next", i), "only a completion by itself can claim the next item")
		}
		if o.GetAppend().GetUnique() {
			return bad(fmt.Sprintf("ops/%d/unique", i), "only an append by itself can be unique")
		}
		if r := firstBad(op.check(member), op.checkWith(c, member)); r != nil {
			r.Field = fmt.Sprintf("ops/%d/%s", i, r.Field)
			return r
		}
	}
	return nil
}

func guardKey(g *boardpb.Guard) (string, bool) {
	switch t := g.GetTest().(type) {
	case *boardpb.Guard_Version:
		return t.Version.GetKey(), true
	case *boardpb.Guard_Lease:
		return t.Lease.GetKey(), true
	case *boardpb.Guard_Exists:
		return t.Exists, true
	case *boardpb.Guard_Absent:
		return t.Absent, true
	}
	return "", false
}

func checkKey(key string) *boardpb.Result {
	if why := state.CheckKey(key); why != "" {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_KEY, Field: "key", MalformedKey: malformed(key), Message: fmt.Sprintf("key %+q: %s", clip(key), why),
			Hint: "a key is 1 to 8 segments of A-Z a-z 0-9 . _ - joined by /"}
	}
	return nil
}

// malformed escapes a refused key or pattern for Result.MalformedKey, since it may have any bytes.
func malformed(text string) string {
	quoted := fmt.Sprintf("%+q", clip(text))
	return quoted[1 : len(quoted)-1]
}

func badPattern(pattern, why string) *boardpb.Result {
	r := bad("pattern", "pattern %+q: %s", clip(pattern), why)
	r.MalformedKey = malformed(pattern)
	return r
}

// checkSummary: a summary is one line, which whoever lists keys can show as one.
func checkSummary(s string) *boardpb.Result {
	if r := checkText("summary", s, 4*state.MaxSummary); r != nil {
		return r
	}
	if n := utf8.RuneCountInString(s); n > state.MaxSummary {
		return bad("summary", "%d characters, at most %d", n, state.MaxSummary)
	}
	for i, c := range s {
		if lineBreak(c) {
			return bad("summary", "a line break at byte %d: a summary is one line", i)
		}
	}
	return nil
}

func checkText(field, s string, most int) *boardpb.Result {
	if len(s) > most {
		return bad(field, "%d bytes, at most %d", len(s), most)
	}
	for i := 0; i < len(s); i++ {
		if s[i] == 0 {
			return badEncoding(field, i, "holds a NUL")
		}
	}
	if !utf8.ValidString(s) {
		return badEncoding(field, 0, "is not UTF-8")
	}
	return nil
}

func checkValue(field string, v []byte) *boardpb.Result {
	if len(v) > state.MaxValueBytes {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: field, Got: uint64(len(v)), Limit: state.MaxValueBytes}
	}
	if code, offset, why := CheckJSON(v); code != boardpb.Code_CODE_UNSPECIFIED {
		return &boardpb.Result{Code: code, Field: field, Offset: uint64(offset),
			Message: fmt.Sprintf("%s is no JSON document: %s at byte %d", field, why, offset),
			Hint:    "a value is one JSON document; plain text is a JSON string"}
	}
	return nil
}

func badEncoding(field string, offset int, why string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_ENCODING, Field: field, Offset: uint64(offset),
		Message: fmt.Sprintf("%s %s", field, why), Hint: "text is UTF-8 without NUL"}
}

func bad(field, format string, args ...any) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: field + ": " + fmt.Sprintf(format, args...)}
}

func firstBad(results ...*boardpb.Result) *boardpb.Result {
	for _, r := range results {
		if r != nil {
			return r
		}
	}
	return nil
}

// clip keeps a broken key from filling an answer.
func clip(s string) string {
	if len(s) > 80 {
		return strings.ToValidUTF8(s[:80], "") + "…"
	}
	return s
}

// Unknown names the first field this binary does not know, at any depth, or "". A
// command with one must not be proposed: an older node would apply it differently.
func Unknown(c *boardpb.Command) string {
	if c.Op == nil && len(c.ProtoReflect().GetUnknown()) == 0 {
		return "op"
	}
	if allKnown(c) {
		return ""
	}
	return unknownIn(c.ProtoReflect(), "command")
}

// unknownIn asks for the fields that hold messages, instead of walking those that are set: every command
// comes by here.
func unknownIn(m protoreflect.Message, at string) string {
	if len(m.GetUnknown()) > 0 {
		return at
	}
	fields, oneofs := m.Descriptor().Fields(), m.Descriptor().Oneofs()
	for i := range oneofs.Len() {
		if f := m.WhichOneof(oneofs.Get(i)); f != nil {
			if found := unknownField(m, f, at); found != "" {
				return found
			}
		}
	}
	for i, n := 0, fields.Len(); i < n; i++ {
		if f := fields.Get(i); f.ContainingOneof() != nil {
			i += f.ContainingOneof().Fields().Len() - 1 // the arms of a oneof are declared together
		} else if f.Message() != nil && m.Has(f) {
			if found := unknownField(m, f, at); found != "" {
				return found
			}
		}
	}
	return ""
}

func unknownField(m protoreflect.Message, f protoreflect.FieldDescriptor, at string) string {
	if f.Message() == nil {
		return ""
	}
	name := string(f.Name())
	if !f.IsList() {
		if found := unknownIn(m.Get(f).Message(), name); found != "" {
			return at + "/" + found
		}
		return ""
	}
	for list, i := m.Get(f).List(), 0; i < list.Len(); i++ {
		if found := unknownIn(list.Get(i).Message(), name); found != "" {
			return at + "/" + found
		}
	}
	return ""
}
