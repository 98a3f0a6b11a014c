package board

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operations of members, which package files applies.
var (
	fileInstructionsOp = newOp(operation[*boardpb.FileInstructions]{role: everyone, surface: fileSurface, flags: onlyLooks})
	fileNoticeOp       = newOp(operation[*boardpb.FileNotice]{role: everyone, surface: fileSurface, flags: onlyLooks,
		checkWith: func(c *boardpb.Command, _ *boardpb.FileNotice) *boardpb.Result {
			if c.Loop == "" {
				return bad(fieldLoop, "a notice is for a loop: it says what the loop has not seen")
			}
			return nil
		}})
	fileWaitOp = newOp(operation[*boardpb.FileWait]{role: everyone, surface: fileSurface, flags: onlyLooks, checkWith: checkFileWait,
		usesLevel2: func(o *boardpb.FileWait) bool { return o.GetStay() || o.GetResume() }})
	memberStartOp = newOp(operation[*boardpb.MemberStart]{role: writers, surface: fileSurface,
		check: func(o *boardpb.MemberStart) *boardpb.Result { return checkMember(o.Name) }})
	memberEndOp = newOp(operation[*boardpb.MemberEnd]{role: writers, surface: fileSurface, flags: says,
		check: func(o *boardpb.MemberEnd) *boardpb.Result {
			if why := state.CheckBoardName(o.Status); o.Status != "" && why != "" { // one word, because others are told it
				return bad("status", "%s", why)
			}
			return checkMember(o.Name)
		}})
)

// MemberKey names a member where keys stand: "member:w-1".
func MemberKey(name string) string { return "member:" + name }

// MemberStateName is a state as people read it.
func MemberStateName(s boardpb.MemberState) string {
	if s == boardpb.MemberState_MEMBER_STATE_UNSPECIFIED {
		return "not registered"
	}
	return strings.ToLower(strings.TrimPrefix(s.String(), "MEMBER_STATE_"))
}

func checkFileWait(c *boardpb.Command, o *boardpb.FileWait) *boardpb.Result {
	if c.Loop == "" {
		return bad(fieldLoop, "a loop waits: it is told what it has not seen")
	}
	if len(o.Watch) > state.MaxWatched {
		return bad("watch", "%d paths and patterns; at most %d", len(o.Watch), state.MaxWatched)
	}
	for i, path := range o.Watch {
		if _, typed, why := state.ParseWatched(path); typed {
			if why != "" {
				return bad(fmt.Sprintf("watch/%d", i), "%+q: %s", clip(path), why)
			}
			continue
		}
		if _, byID := state.ParseFileID(path); byID || path == state.FilesRoot {
			continue
		}
		if r := checkPath(fmt.Sprintf("watch/%d", i), path); r != nil {
			return r
		}
	}
	return checkWait(c, o.WaitMs, state.MaxFileWaitMs)
}

func checkMember(name string) *boardpb.Result {
	if why := state.CheckName(name); name != "" && why != "" {
		return bad("name", "%s", why)
	}
	return nil
}
