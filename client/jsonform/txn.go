package jsonform

import (
	"encoding/json"
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// These types are a transaction as users write it in JSON. Its values are stored byte for byte.
type (
	TxnInput struct {
		Guards []txnGuard `json:"guards"`
		Ops    []txnOp    `json:"ops"`
	}
	txnGuard struct {
		Version *struct {
			Key     string `json:"key"`
			Version uint64 `json:"version"`
		} `json:"version"`
		Lease  *txnLease `json:"lease"`
		Exists *string   `json:"exists"`
		Absent *string   `json:"absent"`
	}
	txnLease struct {
		Key        string `json:"key"`
		Generation uint64 `json:"generation"`
	}
	txnOp struct {
		Set      *txnWrite    `json:"set"`
		Append   *txnWrite    `json:"append"`
		Delete   *txnDelete   `json:"delete"`
		Claim    *txnClaim    `json:"claim"`
		Release  *txnRelease  `json:"release"`
		Complete *txnComplete `json:"complete"`
		Fail     *txnFail     `json:"fail"`

		PhaseWrite *txnPhaseWrite `json:"phase_write"`
		Post       *txnPost       `json:"post"`

		// The protobuf messages of these operations already have the right JSON names.
		FileCreate     *boardpb.FileCreate     `json:"file_create"`
		FileStrReplace *boardpb.FileStrReplace `json:"file_str_replace"`
		FileInsert     *boardpb.FileInsert     `json:"file_insert"`
		FileAppend     *boardpb.FileAppend     `json:"file_append"`
		FileDelete     *boardpb.FileDelete     `json:"file_delete"`
		FileRename     *boardpb.FileRename     `json:"file_rename"`
	}
	txnWrite struct {
		Key         string          `json:"key"`
		Value       json.RawMessage `json:"value"`
		IfVersion   json.RawMessage `json:"if_version" doc:"The version that was read, or \"*\" to overwrite."`
		Generation  uint64          `json:"generation"`
		Source      string          `json:"source"`
		ForClaim    *txnLease       `json:"for_claim"`
		Cites       []string        `json:"cites"`
		Summary     string          `json:"summary"`
		Attachments Uploads         `json:"attachments"`
	}
	txnDelete struct {
		Key        string  `json:"key"`
		IfVersion  *uint64 `json:"if_version"`
		Generation uint64  `json:"generation"`
	}
	txnClaim struct {
		Key         string `json:"key"`
		TTLMS       *int64 `json:"ttl_ms"`
		Takeover    bool   `json:"takeover"`
		MaxAttempts uint32 `json:"max_attempts"`
		TimeLimitMS int64  `json:"time_limit_ms"`
	}
	txnRelease struct {
		Key              string `json:"key"`
		Generation       uint64 `json:"generation"`
		RetryAfterMS     int64  `json:"retry_after_ms"`
		PauseWorkerMS    int64  `json:"pause_worker_ms"`
		Reason           string `json:"reason"`
		IgnoreClaimLimit bool   `json:"ignore_claim_limit"`
	}
	txnComplete struct {
		Key         string          `json:"key"`
		Generation  uint64          `json:"generation"`
		Result      json.RawMessage `json:"result"`
		ResultsKey  string          `json:"results_key"`
		Cites       []string        `json:"cites"`
		Attachments Uploads         `json:"attachments"`
	}
	txnFail struct {
		Key          string         `json:"key"`
		Generation   uint64         `json:"generation"`
		Reason       string         `json:"reason"`
		RetryAfterMS int64          `json:"retry_after_ms"`
		Kind         txnFailureKind `json:"kind" enum:"crash check time_limit"`
	}
	txnPhaseWrite struct {
		Phase       string          `json:"phase"`
		Patch       json.RawMessage `json:"patch"`
		VersionRead *uint64         `json:"version_read"`
		Generation  uint64          `json:"generation"`
		DeleteKeys  []string        `json:"delete_keys"`
		Replace     bool            `json:"replace"`
		Complete    bool            `json:"complete"`
	}
	txnPost struct {
		Content string   `json:"content"`
		To      uint64   `json:"to"`
		Desk    string   `json:"desk"`
		Label   string   `json:"label"`
		Cites   []string `json:"cites"`
	}
)

// ParseTxn reads the written form.
func ParseTxn(raw []byte) (*boardpb.Txn, *boardpb.Result) {
	var f TxnInput
	if bad := decodeStrict(raw, &f); bad != nil {
		return nil, bad
	}
	return f.Txn()
}

// Txn makes the command, or a refusal.
func (f *TxnInput) Txn() (*boardpb.Txn, *boardpb.Result) {
	txn := &boardpb.Txn{}
	for i, g := range f.Guards {
		guard, n := g.proto()
		if n != 1 {
			return nil, badTxnForm("guards/%d must have exactly one of version, lease, exists, absent", i)
		}
		txn.Guards = append(txn.Guards, guard)
	}
	for i, op := range f.Ops {
		out, n := op.proto()
		if n != 1 {
			return nil, badTxnForm("ops/%d must have exactly one operation", i)
		}
		if set := out.GetSet(); set != nil && op.Set.IfVersion != nil {
			set.Overwrite = string(op.Set.IfVersion) == `"*"`
			if !set.Overwrite && json.Unmarshal(op.Set.IfVersion, &set.IfVersion) != nil {
				return nil, badTxnForm(`ops/%d/set/if_version must be a version or "*"`, i)
			}
		}
		if w := op.Append; w != nil && w.IfVersion != nil && string(w.IfVersion) != "null" {
			return nil, badRequest(fmt.Sprintf("ops/%d/append takes no if_version, because an append replaces nothing", i),
				`leave if_version out; to append only while the key is at a version, add {"version":{"key":K,"version":N}} to guards`)
		}
		if d := op.Delete; d != nil && d.IfVersion != nil {
			if *d.IfVersion == 0 { // the board would delete any version
				return nil, badRequest(fmt.Sprintf("ops/%d/delete/if_version is 0, and a delete cannot demand that the key is absent", i),
					"name the version that you read, or leave if_version out")
			}
			out.GetDelete().IfVersion = *d.IfVersion
		}
		txn.Ops = append(txn.Ops, out)
	}
	return txn, nil
}

func (l *txnLease) ref() *boardpb.LeaseRef {
	if l == nil {
		return nil
	}
	return &boardpb.LeaseRef{Key: l.Key, Generation: l.Generation}
}

// proto converts the guard, and counts the tests that it names. A valid guard has exactly one.
func (g txnGuard) proto() (out *boardpb.Guard, n int) {
	out = &boardpb.Guard{}
	if g.Version != nil {
		out.Test = &boardpb.Guard_Version{Version: &boardpb.VersionIs{Key: g.Version.Key, Version: g.Version.Version}}
		n++
	}
	if g.Lease != nil {
		out.Test = &boardpb.Guard_Lease{Lease: g.Lease.ref()}
		n++
	}
	if g.Exists != nil {
		out.Test = &boardpb.Guard_Exists{Exists: *g.Exists}
		n++
	}
	if g.Absent != nil {
		out.Test = &boardpb.Guard_Absent{Absent: *g.Absent}
		n++
	}
	return out, n
}

// proto converts the operation, and counts the kinds that it names. A valid operation has exactly one.
func (o txnOp) proto() (out *boardpb.TxnOp, n int) {
	out = &boardpb.TxnOp{}
	if w := o.Set; w != nil {
		set := &boardpb.Set{Key: w.Key, Value: w.Value, Generation: w.Generation, Source: w.Source, ForClaim: w.ForClaim.ref(),
			Cites: w.Cites, Summary: w.Summary, Attachments: w.Attachments.Messages()}
		out.Op = &boardpb.TxnOp_Set{Set: set}
		n++
	}
	if w := o.Append; w != nil {
		out.Op = &boardpb.TxnOp_Append{Append: &boardpb.Append{Key: w.Key, Value: w.Value, Generation: w.Generation,
			Source: w.Source, ForClaim: w.ForClaim.ref(), Cites: w.Cites, Summary: w.Summary, Attachments: w.Attachments.Messages()}}
		n++
	}
	if d := o.Delete; d != nil {
		out.Op = &boardpb.TxnOp_Delete{Delete: &boardpb.Delete{Key: d.Key, Generation: d.Generation}}
		n++
	}
	if c := o.Claim; c != nil {
		out.Op = &boardpb.TxnOp_Claim{Claim: &boardpb.Claim{Key: c.Key, DurationMs: c.TTLMS, Takeover: c.Takeover, MaxAttempts: c.MaxAttempts,
			TimeLimitMs: c.TimeLimitMS}}
		n++
	}
	if l := o.Release; l != nil {
		// A release with a delay or a pause uses no attempt, so it has no limit on attempts to ignore.
		usesAttempt := l.RetryAfterMS == 0 && l.PauseWorkerMS == 0
		out.Op = &boardpb.TxnOp_Release{Release: &boardpb.Release{Key: l.Key, Generation: l.Generation, RetryAfterMs: l.RetryAfterMS,
			PauseWorkerMs: l.PauseWorkerMS, Reason: l.Reason, IgnoreClaimLimit: l.IgnoreClaimLimit && usesAttempt}}
		n++
	}
	if c := o.Complete; c != nil {
		out.Op = &boardpb.TxnOp_Complete{Complete: &boardpb.Complete{Key: c.Key, Generation: c.Generation, Result: c.Result,
			ResultsKey: c.ResultsKey, Cites: c.Cites, Attachments: c.Attachments.Messages()}}
		n++
	}
	if f := o.Fail; f != nil {
		kind, _ := FailureKind(string(f.Kind))
		out.Op = &boardpb.TxnOp_Fail{Fail: &boardpb.Fail{Key: f.Key, Generation: f.Generation, Reason: f.Reason,
			RetryAfterMs: f.RetryAfterMS, Kind: kind}}
		n++
	}
	if w := o.PhaseWrite; w != nil {
		out.Op = &boardpb.TxnOp_PhaseWrite{PhaseWrite: &boardpb.PhaseWrite{Phase: w.Phase, Patch: w.Patch, VersionRead: w.VersionRead,
			Generation: w.Generation, DeleteKeys: w.DeleteKeys, Replace: w.Replace, Complete: w.Complete}}
		n++
	}
	if p := o.Post; p != nil {
		post := Answering(&boardpb.Post{Content: p.Content, Desk: p.Desk, Label: p.Label, Cites: p.Cites}, p.To)
		out.Op = &boardpb.TxnOp_Post{Post: post}
		n++
	}
	files := o.file(out)
	return out, n + files
}

// file sets out.Op if o is an operation on a shared file. It returns how many such operations o contains.
func (o txnOp) file(out *boardpb.TxnOp) (n int) {
	if o.FileCreate != nil {
		out.Op = &boardpb.TxnOp_FileCreate{FileCreate: o.FileCreate}
		n++
	}
	if o.FileStrReplace != nil {
		out.Op = &boardpb.TxnOp_FileStrReplace{FileStrReplace: o.FileStrReplace}
		n++
	}
	if o.FileInsert != nil {
		out.Op = &boardpb.TxnOp_FileInsert{FileInsert: o.FileInsert}
		n++
	}
	if o.FileAppend != nil {
		out.Op = &boardpb.TxnOp_FileAppend{FileAppend: o.FileAppend}
		n++
	}
	if o.FileDelete != nil {
		out.Op = &boardpb.TxnOp_FileDelete{FileDelete: o.FileDelete}
		n++
	}
	if o.FileRename != nil {
		out.Op = &boardpb.TxnOp_FileRename{FileRename: o.FileRename}
		n++
	}
	return n
}
