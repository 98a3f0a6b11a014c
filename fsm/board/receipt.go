package board

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation receipts.
var receiptsOp = newOp(operation[*boardpb.Receipts]{role: nodesOnly, check: checkReceipts, apply: Receipts})

// checkReceipts looks at the shape of what a node gathered (SPEC F-26).
func checkReceipts(o *boardpb.Receipts) *boardpb.Result {
	switch n := len(o.Receipts); {
	case n > state.MaxReceipts:
		return bad("receipts", "%d of them, at most %d", n, state.MaxReceipts)
	case n == 0 && o.Dropped == 0:
		return bad("receipts", "there are none")
	}
	for i, one := range o.Receipts {
		at := fmt.Sprintf("receipts/%d", i)
		ref, r := parseRef(at+"/ref", one.Ref)
		switch {
		case r != nil:
			return r
		case ref.Number != 0 || ref.String() != one.Ref:
			return bad(at+"/ref", "%+q: the one form of a ref, without a number, is %s", one.Ref, state.Ref{Kind: ref.Kind, Key: ref.Key})
		case one.Principal == "" || len(one.Principal) > state.MaxPrincipal || len(one.Author) > state.MaxPrincipal || len(one.Loop) > state.MaxOpaque:
			return bad(at+"/principal", "a reader has a name, and no name or id is longer than any")
		case one.Principal == one.Author:
			return bad(at+"/author", "who reads what it wrote itself leaves no receipt")
		case one.Detect && ref.Kind != state.RefPhase:
			return bad(at+"/detect", "%+q is no phase", one.Ref)
		case one.Count == 0 || one.LowestVersion == 0 || one.LowestVersion > one.HighestVersion:
			return bad(at, "%d reads of versions %d to %d", one.Count, one.LowestVersion, one.HighestVersion)
		}
	}
	return nil
}

// Receipts records who was shown what others wrote: of each record the last readers, and for
// each pair of reader and author how often. It takes one rev and leaves one note, whatever the
// number of reads. A record that is gone by now has no readers to keep, but they did read.
func Receipts(x *state.Txn, o *boardpb.Receipts) *boardpb.Result {
	reads, refs := uint64(0), map[string]bool{}
	for _, one := range o.Receipts {
		if one.Detect {
			ref, _ := state.ParseRef(one.Ref)
			x.PutAudit(phaseRead(x, ref, one))
			continue
		}
		reads, refs[one.Ref] = reads+one.Count, true
		x.AddReads(one.Principal, one.Author, one.Count)
		ref, _ := state.ParseRef(one.Ref)
		known := false
		switch ref.Kind {
		case state.RefKey:
			known = x.Key(ref.Key) != nil
		case state.RefLease:
			known = x.Lease(ref.Key) != nil
		case state.RefPhase:
			known = x.Phase(ref.Key) != nil
			x.PutAudit(phaseRead(x, ref, one))
		case state.RefMessage:
			known = x.MessageEntry(one.Ref) != nil
		case state.RefFile:
			number, _ := state.ParseFileID(ref.Key)
			known = x.File(number) != nil
		}
		if known {
			x.PutReaders(withReader(x, one))
		}
	}
	x.Counters().ReadsDropped += o.Dropped
	ev := &boardpb.Event{Kind: boardpb.Kind_KIND_READ, Surface: boardpb.Surface_SURFACE_BOARD,
		Reason: fmt.Sprintf("%d reads of %d records", reads, len(refs))}
	if o.Dropped > 0 {
		ev.Reason += fmt.Sprintf("; the receipts of %d were lost", o.Dropped)
	}
	if !readNotesOmitReaders(x) {
		ev.Holder = whoReadWhom(o.Receipts)
	}
	x.Emit(ev)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// namedPairs keeps the note of a busy second short.
const namedPairs = 8

// whoReadWhom names the first pairs of reader and author, and counts the others.
func whoReadWhom(receipts []*boardpb.Receipt) string {
	var pairs []string
	for _, one := range receipts {
		if !one.Detect && one.Author != "" {
			pairs = append(pairs, one.Principal+" read "+one.Author)
		}
	}
	slices.Sort(pairs)
	if pairs = slices.Compact(pairs); len(pairs) > namedPairs {
		pairs = append(pairs[:namedPairs], fmt.Sprintf("and %d more", len(pairs)-namedPairs))
	}
	return strings.Join(pairs, ", ")
}

// phaseRead is the audit of what a node saw somebody read, or ask (SPEC PH-17).
func phaseRead(x *state.Txn, ref state.Ref, one *boardpb.Receipt) *boardpb.AuditRecord {
	operation := boardpb.AuditOperation_AUDIT_OPERATION_READ
	if one.Detect {
		operation = boardpb.AuditOperation_AUDIT_OPERATION_DETECT
	}
	return &boardpb.AuditRecord{Agent: one.Principal, Loop: one.Loop, Phase: ref.Key, Operation: operation,
		VersionBefore: one.HighestVersion, VersionAfter: one.HighestVersion, Status: boardpb.AuditStatus_AUDIT_STATUS_SUCCESS,
		Rev: x.Rev(), Count: one.Count}
}

// withReader is who read a record, with one receipt more. Its reader becomes the last one.
func withReader(x *state.Txn, one *boardpb.Receipt) *boardpb.Readers {
	old := x.Readers(one.Ref)
	next := &boardpb.Readers{Ref: one.Ref, Forgotten: old.GetForgotten()}
	me := &boardpb.Reader{Principal: one.Principal, Loop: one.Loop, HighestVersion: one.HighestVersion, Count: one.Count,
		LowestVersion: one.LowestVersion, TMs: x.T(), WallMs: x.Wall(), Rev: x.Rev()}
	for _, r := range old.GetReaders() {
		if r.Principal != me.Principal {
			next.Readers = append(next.Readers, r)
			continue
		}
		me.Count += r.Count
		me.HighestVersion, me.LowestVersion = max(me.HighestVersion, r.HighestVersion), min(me.LowestVersion, r.LowestVersion)
	}
	if len(next.Readers) == state.MaxReaders {
		next.Readers = next.Readers[1:]
		next.Forgotten++
	}
	next.Readers = append(next.Readers, me)
	return next
}

// ReaderRow is one who was shown a record; Perhaps: it was shown older and newer versions of
// it than the one asked about, and that one perhaps.
type ReaderRow struct {
	Reader  *boardpb.Reader
	Perhaps bool
}

// WhoRead lists who was shown what others wrote in a record, the last one first, and how many
// readers are no longer known (SPEC F-18, F-26). A ref without a number asks for all versions.
// It answers bad_request, or not_found for a record that never was.
func WhoRead(b *state.Board, text string) (ref string, rows []ReaderRow, forgotten uint64, r *boardpb.Result) {
	at, r := parseRef("ref", text)
	if r != nil {
		return "", nil, 0, r
	}
	if at.Kind == state.RefKey || at.Kind == state.RefLease {
		if _, r := readSpace(b, at.Key); r != nil {
			return "", nil, 0, r
		}
	}
	if r := neverWas(b, at); r != nil {
		return "", nil, 0, r
	}
	known := b.Readers(state.Ref{Kind: at.Kind, Key: at.Key}.String())
	for _, reader := range slices.Backward(known.GetReaders()) {
		row := ReaderRow{Reader: reader}
		if n := at.Number; n > 0 {
			if n < reader.LowestVersion || n > reader.HighestVersion {
				continue
			}
			row.Perhaps = n != reader.LowestVersion && n != reader.HighestVersion
		}
		rows = append(rows, row)
	}
	return at.String(), rows, known.GetForgotten(), nil
}

// neverWas answers not_found for a ref to what is not there and was not, else nil.
func neverWas(b *state.Board, ref state.Ref) *boardpb.Result {
	var newest uint64
	was := true
	switch ref.Kind {
	case state.RefLease:
		newest = b.Lease(ref.Key).GetGeneration()
	case state.RefPhase:
		newest = b.Phase(ref.Key).GetVersion()
	case state.RefFile:
		n, _ := state.ParseFileID(ref.Key)
		newest = b.File(n).GetVersion()
	case state.RefMessage:
		if b.HeaderByRef(ref.String()) != nil {
			newest = 1
		} else {
			return Explain(missingRecord(b, ref))
		}
	default:
		if k := b.Key(ref.Key); k != nil {
			newest, was = k.NewestVersion(), ref.Number == 0 || k.Was(ref.Number)
		}
	}
	if newest == 0 || ref.Number > newest || !was {
		return Explain(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: ref.String(), Version: newest})
	}
	return nil
}

// ReadFile keeps that the caller was shown a file that another wrote last. The view is in the log, so
// this is exact, and no node gathers it (SPEC F-18, F-26).
func ReadFile(x *state.Txn, f *boardpb.File) {
	me := Caller(x)
	if me == f.Author {
		return
	}
	x.AddReads(me, f.Author, 1)
	x.PutReaders(withReader(x, &boardpb.Receipt{Principal: me, Author: f.Author, Loop: x.Command().Loop, Ref: state.FileKey(f.Number),
		LowestVersion: f.Version, HighestVersion: f.Version, Count: 1}))
}
