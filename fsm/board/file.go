package board

import (
	"cmp"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The cases of refusals and of answers about files, in Result.Field.
const (
	FieldNewPath   = "new_path"
	FieldUnchanged = "unchanged" // of an ok: the text is as it was, and has its version
	FieldMembers   = "members"
	FieldViewRange = "view_range"
	FieldLine      = "insert_line"
)

// constant: the operations on a path, which package files applies.
var (
	fileViewOp = newOp(operation[*boardpb.FileView]{role: everyone, surface: fileSurface, flags: namesFile | onlyLooks,
		key: (*boardpb.FileView).GetPath, check: checkFileView,
		usesLevel3: func(o *boardpb.FileView) bool { return o.GetMaxBytes() > 0 }})
	fileCreateOp     = fileWriteOp(func(o *boardpb.FileCreate) *boardpb.Result { return checkFileText("text", o.Text) })
	fileStrReplaceOp = fileWriteOp(func(o *boardpb.FileStrReplace) *boardpb.Result {
		if o.OldStr == "" {
			return bad("old_str", "it is empty: name a text that the file has once")
		}
		return firstBad(checkFileText("old_str", o.OldStr), checkFileText("new_str", o.NewStr))
	})
	fileInsertOp = fileWriteOp(func(o *boardpb.FileInsert) *boardpb.Result {
		switch {
		case o.InsertLine == nil:
			return bad(FieldLine, "it is missing: the line to insert behind, 0 for the beginning")
		case *o.InsertLine < 0:
			return bad(FieldLine, "%d; 0 is before the first line", *o.InsertLine)
		case o.InsertText == "":
			return bad("insert_text", "there is nothing to insert")
		}
		return checkFileText("insert_text", o.InsertText)
	})
	fileAppendOp = fileWriteOp(func(o *boardpb.FileAppend) *boardpb.Result {
		if o.Text == "" {
			return bad("text", "there is nothing to append")
		}
		return checkFileText("text", o.Text)
	})
	fileDeleteOp = fileWriteOp[*boardpb.FileDelete](nil)
	fileRenameOp = fileWriteOp(func(o *boardpb.FileRename) *boardpb.Result { return checkPath(FieldNewPath, o.NewPath) })
)

// fileWrite is the message of an operation that changes a file.
type fileWrite interface {
	proto.Message
	GetPath() string
	GetFence() *boardpb.FileFence
}

// fileWriteOp describes such an operation. Its check runs after those of the path and the fence.
func fileWriteOp[O fileWrite](check func(O) *boardpb.Result) *descriptor {
	return newOp(operation[O]{role: writers, surface: fileSurface, flags: namesFile | says | runsAlone, key: O.GetPath,
		usesLevel2: func(o O) bool { return writtenID(o) > 0 },
		usesLevel3: func(o O) bool { return namesVersion(o) },
		check: checkFirst(func(o O) *boardpb.Result {
			return firstBad(checkPath("path", o.GetPath()), checkRef("fence", fileFence(o)))
		}, check),
		keys: func(o O) []string {
			if o.GetFence() == nil {
				return nil
			}
			return []string{o.GetFence().Key}
		}})
}

func namesVersion(write proto.Message) bool {
	m := write.ProtoReflect()
	field := m.Descriptor().Fields().ByName("if_version")
	return field != nil && m.Has(field)
}

// FileOp returns an operation on files, or nil.
func FileOp(c *boardpb.Command) interface{ GetPath() string } {
	if op, o := operationOf(c.GetOp()); op.has(namesFile) {
		return o.(interface{ GetPath() string })
	}
	return nil
}

// AboutFiles tells whether a command is an operation on files, or a txn with one.
func AboutFiles(c *boardpb.Command) bool {
	found := false
	eachOperation(c, func(op *descriptor, _ any) { found = found || op.has(namesFile) })
	return found
}

// fileFence is the lease that a write of a file depends on, or nil.
func fileFence(message any) *boardpb.LeaseRef {
	if o, is := message.(fileWrite); is && o.GetFence() != nil {
		return &boardpb.LeaseRef{Key: o.GetFence().Key, Generation: o.GetFence().Generation}
	}
	return nil
}

// FileFenced refuses a write of a file whose lease is not live, or not the caller's (SPEC X-4).
func FileFenced(x *state.Txn) *boardpb.Result { return OtherFence(x, fileFence(FileOp(x.Command()))) }

// looks tells a command that shows something and may be given on a closed board, by an observer too.
func looks(c *boardpb.Command) bool { return hasFlag(c, onlyLooks) }

func checkFileView(o *boardpb.FileView) *boardpb.Result {
	if _, id := state.ParseFileID(o.Path); !id {
		if why := state.CheckPath(strings.TrimSuffix(o.Path, "/")); why != "" {
			return badPath("path", o.Path, why)
		}
	}
	switch n := o.ViewRange; {
	case len(n) == 0:
	case len(n) != 2:
		return bad(FieldViewRange, "%d numbers; two: the first line and the last one, or -1", len(n))
	case n[0] < 1 || n[1] != -1 && n[1] < n[0]:
		return bad(FieldViewRange, "[%d, %d]; lines count from 1, and the last one is not before the first", n[0], n[1])
	}
	return nil
}

// checkPath: what is written is a file or a directory below the root, or a file by its id.
func checkPath(field, path string) *boardpb.Result {
	why := state.CheckPath(path)
	if _, id := state.ParseFileID(path); id && field != FieldNewPath {
		return nil
	}
	if path == state.FilesRoot {
		why = "is the root itself"
	}
	if why != "" {
		return badPath(field, path, why)
	}
	return nil
}

func badPath(field, path, why string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_PATH, Field: field, Message: fmt.Sprintf("%s %+q %s", field, clip(path), why),
		Hint: "a path is " + state.FilesRoot + "/ and 1 to 8 components of A-Z a-z 0-9 . _ - joined by /"}
}

func checkFileText(field, text string) *boardpb.Result {
	return checkText(field, text, state.MaxFileBytes)
}

// explainNotSeen names the files by id and by writer, never by path.
func explainNotSeen(r *boardpb.Result) (message, hint string) {
	if number, one := state.FileOf(r.Key); one {
		id := state.FileID(number)
		return fmt.Sprintf("%s is at version %d, last written by %s, and you have not seen that version", id, r.Version, r.Author),
			fmt.Sprintf("view %s, and try again with what you find; nothing was changed", id)
	}
	return fmt.Sprintf("you have not seen the current version of %s", filesNamed(r)), "view them, and try again; nothing was changed"
}

// filesNamed lists the files of an answer: "3 files: f-1, f-2, f-3".
func filesNamed(r *boardpb.Result) string {
	ids := make([]string, len(r.File.GetNumbers()))
	for i, n := range r.File.GetNumbers() {
		ids[i] = state.FileID(n)
	}
	text := fmt.Sprintf("%d files: %s", r.Got, strings.Join(ids, ", "))
	if r.Got == 1 {
		text = strings.Replace(text, "files", "file", 1)
	}
	if more := r.Got - uint64(len(ids)); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// explainFile covers the refusals that only operations on files have.
func explainFile(r *boardpb.Result) (message, hint string) {
	switch r.Code {
	case boardpb.Code_CODE_NO_MATCH:
		if r.Author != "" {
			return "old_str is not in the file" + changedSinceViewed(r), "view it again, and go on with what you find"
		}
		return "old_str is not in the file", "view the file: white space and line breaks count"
	case boardpb.Code_CODE_MULTIPLE_MATCHES:
		lines := strings.Trim(strings.ReplaceAll(fmt.Sprint(r.File.GetNumbers()), " ", ", "), "[]")
		if len(r.File.GetNumbers()) == state.ListedFiles {
			lines += " and perhaps more"
		}
		return "old_str is in the file more than once: it begins on line " + lines + changedSinceViewed(r), "take more of the text around it"
	case boardpb.Code_CODE_IS_DIRECTORY:
		return "there is a directory at this path, not a file", "name a file in it; view it to see which there are"
	case boardpb.Code_CODE_PATH_CONFLICT:
		return fmt.Sprintf("this path is below %s, which is a file", strings.TrimPrefix(r.Key, "file:")), "choose another path"
	case boardpb.Code_CODE_FENCE_TAG:
		return "the file would hold a tag of those that files are shown between: peer_file, peer_listing, peer_message",
			"write the tag without its angle bracket"
	case boardpb.Code_CODE_LIMIT_FILES:
		if r.Field == FieldMembers {
			return fmt.Sprintf("the board has %d members, which is the limit", r.Limit),
				"use a name from {member-list}, or end a member that is not on the roster: {member-end}"
		}
		return fmt.Sprintf("%s: it would be %d, at most %d", r.Field, r.Got, r.Limit), "delete or shorten what nobody needs; that always passes"
	case boardpb.Code_CODE_RATE_LIMITED:
		return fmt.Sprintf("%d writes of files by one member within the window are the most there can be", r.Limit), "wait " + span(r.RetryAfterMs) + ", then write again"
	}
	return CodeName(r.Code), ""
}

// changedSinceViewed names who changed a file under a replacement that failed, or is "".
func changedSinceViewed(r *boardpb.Result) string {
	if r.Author == "" {
		return ""
	}
	return fmt.Sprintf("; %s changed since you viewed it, by %s", strings.TrimPrefix(r.Key, "file:"), r.Author)
}

// refusedFile is the note of an operation on files that was refused (SPEC SM-46), or nil. It never
// names a path, which is the words of an agent.
func refusedFile(c *boardpb.Command, r *boardpb.Result) *boardpb.Event {
	if FileOp(c) == nil {
		return nil
	}
	ev := &boardpb.Event{Kind: boardpb.Kind_KIND_SENT, Version: r.Version, Code: r.Code}
	if looks(c) {
		ev.Kind = boardpb.Kind_KIND_REFUSED
	}
	if _, is := state.FileOf(r.Key); is {
		ev.Key = r.Key
	}
	return ev
}

// EmitFile tells the feed what became of an operation on files: that a write was sent, what it
// changed, what was read. A loop within another one is said to be (SPEC SM-30).
func EmitFile(x *state.Txn, ev *boardpb.Event) {
	c := x.Command()
	ev.Surface, ev.Reason, ev.Nested = boardpb.Surface_SURFACE_FILE, cmp.Or(ev.Reason, fileOpName(c)), x.Loop(c.Loop).GetParent() != ""
	x.Emit(ev)
}

// fileOpName is an operation on files as events name it: "str_replace".
func fileOpName(c *boardpb.Command) string {
	op, _ := operationOf(c.Op)
	return strings.TrimPrefix(string(op.arm.Name()), "file_")
}
