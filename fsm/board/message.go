package board

import (
	"fmt"
	"slices"
	"unicode/utf8"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// FieldToken is the case of a conflict about what a participant was shown.
const FieldToken = "token"

// FieldParent is the case of `bad_request` of a message that answers none there is.
const FieldParent = "parent"

// constant: the operations that package transcript applies.
var (
	postOp = newOp(operation[*boardpb.Post]{role: writers, surface: transcriptSurface, flags: says | runsAlone, check: checkPost,
		usesLevel3: func(o *boardpb.Post) bool { return len(o.GetTo()) > 0 || o.GetOnParentsDesk() },
		usesLevel4: func(o *boardpb.Post) bool { return len(o.GetToItems()) > 0 || o.GetToAll() }})
	postDigestOp  = newOp(operation[*boardpb.PostDigest]{role: anyOf(boardpb.Role_ROLE_DIGESTER), surface: transcriptSurface, flags: says, check: checkDigest})
	commitDeltaOp = newOp(operation[*boardpb.CommitDelta]{role: writers, surface: transcriptSurface,
		checkWith: func(c *boardpb.Command, o *boardpb.CommitDelta) *boardpb.Result {
			if c.Loop == "" {
				return bad("loop", "who was shown something is a loop: open one first")
			}
			if _, ok := ParseToken(o.Token); !ok {
				return bad("token", "%+q is none: take that of a delta or a projection", clip(o.Token))
			}
			return nil
		}})
	notePresentOp = newOp(operation[*boardpb.NotePresent]{role: writers, surface: transcriptSurface,
		check: func(o *boardpb.NotePresent) *boardpb.Result {
			if o.Sequence == 0 {
				return bad("sequence", "name the message that is known")
			}
			return CheckDesk(o.Desk)
		}})
	dropConversationOp = newOp(operation[*boardpb.DropConversation]{role: writers, surface: transcriptSurface,
		check: func(o *boardpb.DropConversation) *boardpb.Result { return CheckDesk(o.Desk) }})
	importWatermarksOp = newOp(operation[*boardpb.ImportWatermarks]{role: writers, surface: transcriptSurface,
		check: func(o *boardpb.ImportWatermarks) *boardpb.Result { return checkWatermarks(o.Watermarks) }})
	archiveMessagesOp = newOp(operation[*boardpb.ArchiveMessages]{level: state.Level2, role: operators, surface: transcriptSurface, flags: says, recall: recallTally})
)

func checkPost(o *boardpb.Post) *boardpb.Result {
	if r := firstBad(CheckDesk(o.Desk), checkAnswers(o), checkText("content", o.Content, state.MaxValueBytes), checkRecipients(o)); r != nil {
		return r
	}
	event := o.Kind == boardpb.MessageKind_MESSAGE_KIND_EVENT
	switch size := len(AddressedContent(o)); {
	case size > state.MaxMessageBytes:
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "content", Got: uint64(size), Limit: state.MaxMessageBytes,
			Message: fmt.Sprintf("a message of %d bytes, the limit is %d", size, state.MaxMessageBytes),
			Hint:    "write what you found to a key, and say where it is"}
	case !event && o.Kind > boardpb.MessageKind_MESSAGE_KIND_CHAT || o.Kind < 0:
		return bad("kind", "it is chat or event")
	case event && len(o.Sidecar.GetParts()) == 0:
		return bad("sidecar/parts", "an event is told in parts")
	case event && len(o.Sidecar.Traces)+len(o.Sidecar.Mentions) > 0:
		return bad("sidecar", "an event has no traces and no mentions")
	case !event && blank(o.Content):
		return bad("content", "it says nothing")
	case o.Sidecar.GetDiscarded():
		return bad("sidecar/discarded", "that is for the board to say")
	}
	return firstBad(checkSidecar(o.Sidecar), checkCites(o.Cites), checkLabel(o.Label))
}

// checkDigest looks at the text before the part that it stands for.
func checkDigest(o *boardpb.PostDigest) *boardpb.Result {
	n := utf8.RuneCountInString(o.Text)
	switch {
	case blank(o.Text):
		return &boardpb.Result{Code: boardpb.Code_CODE_DIGEST_EMPTY}
	case n > state.MaxDigestChars:
		return &boardpb.Result{Code: boardpb.Code_CODE_DIGEST_TOO_LARGE, Got: uint64(n), Limit: state.MaxDigestChars}
	case o.From == 0 || o.From > o.Through:
		return bad("from", "%d to %d is no part of a conversation", o.From, o.Through)
	case len(o.Pinned) > state.MaxSidecar || !slices.IsSorted(o.Pinned) || len(o.Pinned) > 0 && (o.Pinned[0] < o.From || o.Pinned[len(o.Pinned)-1] > o.Through):
		return bad("pinned", "at most %d messages of the part, in order", state.MaxSidecar)
	}
	return firstBad(CheckDesk(o.Desk), checkText("text", o.Text, state.MaxMessageBytes))
}

// CheckDesk refuses a name that no desk has.
func CheckDesk(desk string) *boardpb.Result {
	if why := state.CheckPhaseID(state.DeskOf(desk)); why != "" {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_KEY, Field: "desk", Message: fmt.Sprintf("desk %+q: the name %s", clip(desk), why),
			Hint: "a desk is named by 1 to 64 of A-Z a-z 0-9 . _ -"}
	}
	return nil
}

// checkAnswers: that a message answers none must be said, or one that lost its parent would open a
// thread.
func checkAnswers(o *boardpb.Post) *boardpb.Result {
	switch under := o.Under.(type) {
	case *boardpb.Post_Parent:
		if under.Parent > 0 {
			return nil
		}
	case *boardpb.Post_NoParent:
		if under.NoParent {
			return nil
		}
	}
	return bad(FieldParent, "name the message that this one answers, or say that there is none")
}

func checkSidecar(s *boardpb.Sidecar) *boardpb.Result {
	if n := max(len(s.GetTraces()), len(s.GetMentions()), len(s.GetParts())); n > state.MaxSidecar {
		return bad("sidecar", "%d traces, mentions or parts, at most %d of each", n, state.MaxSidecar)
	}
	for i, part := range s.GetParts() {
		if r := checkValue(fmt.Sprintf("sidecar/parts/%d", i), part); r != nil {
			return r
		}
	}
	return nil
}

// checkLabel: a name that is shown stands on one line.
func checkLabel(label string) *boardpb.Result {
	if r := checkText("label", label, state.MaxOpaque); r != nil {
		return r
	}
	for i, c := range label {
		if lineBreak(c) {
			return bad("label", "a line break at byte %d: a name is one line", i)
		}
	}
	return nil
}

func blank(s string) bool {
	for i := range len(s) {
		if s[i] != ' ' && (s[i] < '\t' || s[i] > '\r') {
			return false
		}
	}
	return true
}

// explainShown speaks of what a participant was shown of a conversation.
func explainShown(r *boardpb.Result) (message, hint string) {
	switch r.Code {
	case boardpb.Code_CODE_NOT_INITIALIZED:
		what := "desk " + r.Field
		if _, is := state.MessageOf(r.Key); is {
			what = "what was said under " + r.Key
		}
		return fmt.Sprintf("you were not yet shown %s", what), "read it and mark it as shown: {transcript-begin $desk $thread}"
	case boardpb.Code_CODE_WATERMARK_REGRESSION:
		return fmt.Sprintf("you were shown the conversation up to %s, and this ends at %s", state.MessageKey(r.Limit), state.MessageKey(r.Got)), "ask without before, or for a later message"
	case boardpb.Code_CODE_DIGEST_EMPTY:
		return "the digest says nothing", "what it stands for is no longer shown: say what matters of it"
	case boardpb.Code_CODE_DIGEST_TOO_LARGE:
		return fmt.Sprintf("a digest of %d characters, at most %d", r.Got, r.Limit), "say less: the messages can still be read"
	case boardpb.Code_CODE_DIGEST_REGRESSED:
		return fmt.Sprintf("%s stands for messages %d to %d, and this would hide it without standing for more", r.Key, r.Got, r.Limit), "take up all of that part, and more"
	case boardpb.Code_CODE_PRESENT_SET_OVERFLOW:
		if r.Field == fieldReadAhead {
			return fmt.Sprintf("%d messages were read ahead of an unread one, at most %d", r.Got, r.Limit), "read the earlier messages first: {inbox}"
		}
		return fmt.Sprintf("%d messages that are known behind a watermark, at most %d", r.Got, r.Limit), "commit a delta first: it takes up what is known"
	}
	return fmt.Sprintf("%d conversations of one participant, at most %d", r.Got, r.Limit), "drop one that is over: {transcript-drop}"
}

func explainParent(r *boardpb.Result) (message, hint string) {
	return fmt.Sprintf("%s is no earlier message of that desk that can be answered", state.MessageKey(r.Got)), "see what was said there: {transcript-show}"
}

// ResolveCites turns what a record cites into the form it is stored in, or answers not_found.
func ResolveCites(x *state.Txn, cites []string) ([]string, *boardpb.Result) {
	return resolveCites(x, cites)
}
