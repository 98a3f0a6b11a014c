package httpapi

import (
	"cmp"
	"reflect"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/transport/inprocess"
)

// underLease is embedded in the input of a write that a holder can make under its lease.
type underLease struct {
	Lease *string `query:"lease" doc:"The handle of a claim. The write happens only while you hold that lease."`
	inLoop
}

// parseLease reads the handle in a parameter, if it was sent, and binds the request to its incarnation.
func (q *request) parseLease(text *string) (*lease.Handle, error) {
	if text == nil {
		return nil, nil
	}
	h, err := lease.Parse(*text)
	return &h, cmp.Or(err, q.bind(h.Incarnation))
}

// doUnder sends a command in the loop that holds a lease, or in the request's loop if held is nil.
func (q *request) doUnder(held *lease.Handle, in inLoop, cmd *boardpb.Command) (*boardpb.Result, error) {
	if held == nil {
		return q.do(in, cmd)
	}
	return q.loops.Do(q.r.Context(), q.who(in), *held, cmd)
}

// doGuarded sends one operation with a guard, which is a condition that only a transaction can carry. It
// wraps the two in a transaction, and makes the result look like that of the operation alone.
func (q *request) doGuarded(held *lease.Handle, in inLoop, guard *boardpb.Guard, op *boardpb.TxnOp) (*boardpb.Result, error) {
	txn := &boardpb.Txn{Guards: []*boardpb.Guard{guard}, Ops: []*boardpb.TxnOp{op}}
	res, err := q.doUnder(held, in, &boardpb.Command{Op: &boardpb.Command_Txn{Txn: txn}})
	if own := res.GetResults(); len(own) == 1 {
		res.Key, res.Version, res.Late, res.Results = own[0].Key, own[0].Version, own[0].Late, nil
		res.Mark = own[0].Mark
	}
	return res, err
}

func holds(h *lease.Handle) *boardpb.Guard {
	return &boardpb.Guard{Test: &boardpb.Guard_Lease{Lease: h.Ref()}}
}

// valueInput is what a set and an append have in common.
type valueInput struct {
	Key        string   `path:"key"`
	Value      verbatim `body:"value" doc:"Any JSON value. It is stored byte for byte."`
	Text       bool     `query:"text" doc:"The body is plain text, which is stored as a JSON string."`
	Envelope   bool     `query:"envelope" doc:"The body is an object with the members value and attachments, which lists files as POST /uploads gave them."`
	Summary    string   `query:"summary" doc:"What the value says, on one line of at most 200 characters."`
	Source     string   `query:"source" doc:"Where the value comes from."`
	Cites      []string `query:"cite" doc:"A record that the value rests on, as KEY@VERSION."`
	Generation uint64   `query:"generation" doc:"The generation of your loop's lease of this key, instead of a handle."`
	ForClaim   *string  `query:"for_claim" doc:"The handle of a claim whose partial work this is. It is stored even after the lease has ended."`
	underLease
}

// operation returns the write without its condition, and the lease whose loop must send it.
func (in *valueInput) operation(q *request) (*boardpb.Set, *lease.Handle, error) {
	op := &boardpb.Set{Key: in.Key, Value: in.Value, Summary: in.Summary, Source: in.Source, Cites: in.Cites}
	if in.Envelope {
		if err := in.openEnvelope(op); err != nil {
			return nil, nil, err
		}
	} else if in.Text {
		if err := checkText("body", string(in.Value)); err != nil {
			return nil, nil, err
		}
		op.Value = jsonform.AppendString(nil, string(in.Value))
	} else if err := checkJSON(in.Value); err != nil {
		resultOf(err).Hint += "; for plain text, add ?text to the URL"
		return nil, nil, err
	}
	held, heldErr := q.parseLease(in.Lease)
	claim, claimErr := q.parseLease(in.ForClaim)
	if claim != nil {
		op.ForClaim = claim.Ref()
	}
	// A lease of another key goes into Fence. A lease of this key is named by its generation alone.
	if held != nil && held.Key != in.Key {
		op.Fence = held.Ref()
	}
	generation, err := generationOf(in.Key, in.Generation, held)
	op.Generation = generation
	return op, cmp.Or(held, claim), cmp.Or(heldErr, claimErr, err)
}

// openEnvelope takes the value and its files from the body. A URL has no room for a thousand files.
func (in *valueInput) openEnvelope(op *boardpb.Set) error {
	if in.Text {
		return badRequest("text", "leave it out, and send the text as a JSON string in value", "text and envelope exclude each other")
	}
	if err := checkJSON(in.Value); err != nil {
		return err
	}
	var envelope struct {
		Value       jsonform.Raw     `json:"value" required:"true"`
		Attachments jsonform.Uploads `json:"attachments"`
	}
	into := reflect.ValueOf(&envelope).Elem()
	err := decodeObject(in.Value, fieldsOf(into.Type(), "json"), nil, into)
	op.Value, op.Attachments = envelope.Value, envelope.Attachments.Messages()
	return err
}

// generationOf is the generation that a write names for its key, by the parameter or by a lease handle.
// Generations begin at 1, so a 0 names none.
func generationOf(key string, given uint64, held *lease.Handle) (uint64, error) {
	switch {
	case held == nil || held.Key != key:
		return given, nil
	case given != 0 && given != held.Generation:
		return 0, badRequest("generation", "send only the lease", "generation is %d, but the lease is of generation %d", given, held.Generation)
	}
	return held.Generation, nil
}

type setKeyInput struct {
	valueInput
	conditional
}

func setKey(q *request, in *setKeyInput) (jsonform.Object, error) {
	cond, condErr := in.parse()
	op, held, err := in.operation(q)
	if err = cmp.Or(condErr, err, cond.bind(q)); err != nil {
		return nil, err
	}
	res, err := cond.write(q, func(version uint64) (*boardpb.Result, error) {
		// If-Match may list several versions, and cond.write then tries a later one after a conflict.
		if isLaterTry := version != cond.number; isLaterTry {
			op = proto.CloneOf(op) // the node may still hold the earlier command
		}
		op.IfVersion, op.Overwrite = version, cond.anyVersion
		if in.IfMatch == "*" {
			exists := &boardpb.Guard{Test: &boardpb.Guard_Exists{Exists: in.Key}}
			return q.doGuarded(held, in.inLoop, exists, &boardpb.TxnOp{Op: &boardpb.TxnOp_Set{Set: op}})
		}
		return q.doUnder(held, in.inLoop, &boardpb.Command{Op: &boardpb.Command_Set{Set: op}})
	})
	if res.GetVersion() > 0 {
		q.w.Header().Set("ETag", etag(q.board.Incarnation(), res.Version))
	}
	answer, err := written(res, err)
	return answer, cond.explain(q, err)
}

type appendItemInput struct {
	valueInput
	Unique bool `query:"unique" doc:"Add nothing if an equal item is there. Only a unique namespace takes this."`
}

func appendItem(q *request, in *appendItemInput) (jsonform.Object, error) {
	set, held, err := in.operation(q)
	if err != nil {
		return nil, err
	}
	if in.Unique {
		if err := q.requireUnique(in.Key); err != nil {
			return nil, err
		}
	}
	op := &boardpb.Append{Key: set.Key, Value: set.Value, Summary: set.Summary, Source: set.Source, Cites: set.Cites,
		Generation: set.Generation, ForClaim: set.ForClaim, Fence: set.Fence, Unique: in.Unique, Attachments: set.Attachments}
	return written(q.doUnder(held, in.inLoop, &boardpb.Command{Op: &boardpb.Command_Append{Append: op}}))
}

// requireUnique refuses a key whose values the board does not compare, and would append even if they are there.
func (q *request) requireUnique(key string) error {
	var space *boardpb.Namespace
	// This node's own copy of the settings spares most appends a round trip, but only the leader's can refuse one.
	for _, consistency := range []client.ReadOptions{{Consistency: client.Stale}, {}} {
		board, _, err := q.board.Describe(inprocess.Patient(q.r.Context()), consistency)
		if err != nil && consistency.Consistency != client.Stale {
			return err
		}
		space = nil
		for _, ns := range board.GetHead().GetSettings().GetNamespaces() {
			if keynames.Match(ns.Pattern, key) {
				space = ns
			}
		}
		if space.GetUnique() {
			return nil
		}
	}
	if space.GetMode() != boardpb.Mode_MODE_APPEND { // the board's own refusal says more
		return nil
	}
	return refuse(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_MODE, Key: key, Field: "unique",
		Message: key + " is not in a unique namespace, so the board would not look for an equal value; nothing was added",
		Hint:    `leave out unique, use a key such as findings/NAME, or give the namespace "unique":true`})
}

type deleteKeyInput struct {
	Key        string `path:"key"`
	Generation uint64 `query:"generation" doc:"The generation of your loop's lease of this key, instead of a handle."`
	conditional
	underLease
}

func deleteKey(q *request, in *deleteKeyInput) (jsonform.Object, error) {
	cond, condErr := in.parse()
	held, err := q.parseLease(in.Lease)
	if err = cmp.Or(condErr, err, cond.bind(q)); err != nil {
		return nil, err
	}
	hasCondition := cond.source != ""
	demandsAbsence := hasCondition && cond.number == 0 && !cond.anyVersion
	excludesVersions := len(cond.unwanted) > 0
	// A Delete cannot express these conditions. Without this check, the board would delete any version.
	if demandsAbsence || excludesVersions {
		return nil, badRequest(cmp.Or(cond.source, "If-None-Match"), "name the version that you read, or send no condition",
			"a delete cannot demand that the key is absent, or that it is not at a version")
	}
	generation, err := generationOf(in.Key, in.Generation, held)
	if err != nil {
		return nil, err
	}
	res, err := cond.write(q, func(version uint64) (*boardpb.Result, error) {
		op := &boardpb.Delete{Key: in.Key, IfVersion: version, Generation: generation}
		if held != nil && held.Key != in.Key {
			return q.doGuarded(held, in.inLoop, holds(held), &boardpb.TxnOp{Op: &boardpb.TxnOp_Delete{Delete: op}})
		}
		return q.doUnder(held, in.inLoop, &boardpb.Command{Op: &boardpb.Command_Delete{Delete: op}})
	})
	answer, err := written(res, err)
	return answer, cond.explain(q, err)
}

type runTxnInput struct {
	jsonform.TxnInput
	underLease
}

func runTxn(q *request, in *runTxnInput) (jsonform.Object, error) {
	txn, refused := in.Txn()
	if refused != nil {
		return nil, refuse(refused)
	}
	held, err := q.parseLease(in.Lease)
	if err != nil {
		return nil, err
	}
	if held != nil {
		txn.Guards = append(txn.Guards, holds(held))
	}
	cmd := &boardpb.Command{Op: &boardpb.Command_Txn{Txn: txn}}
	res, err := q.doUnder(held, in.inLoop, cmd)
	answer, err := written(res, err)
	// Add a lease handle to the result of each claim. The handle names the loop that sent the command: that of the held lease,
	// or else the one that doUnder has written into cmd.
	results, _ := answer.Get("results").([]jsonform.Object)
	for i := range results {
		if claim := txn.Ops[i].GetClaim(); claim != nil {
			h := lease.Handle{Incarnation: q.board.Incarnation(), Loop: cmd.Loop, Key: claim.Key, Generation: res.Results[i].Generation}
			if held != nil {
				h.Loop = held.Loop
			}
			results[i].Add("lease", h.String())
		}
	}
	return answer, err
}

type reportConflictInput struct {
	Key      string `path:"key"`
	Version  uint64 `json:"version" required:"true" doc:"The version in the last conflict."`
	Attempts uint32 `json:"attempts" required:"true"`
	inLoop
}

func reportConflict(q *request, in *reportConflictInput) (jsonform.Object, error) {
	op := &boardpb.ReportConflict{Key: in.Key, Version: in.Version, Attempts: in.Attempts}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_ReportConflict{ReportConflict: op}}))
}
