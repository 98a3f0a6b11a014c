package fsm

import (
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/files"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
)

// fileOperation reads the operations on files. Paths may leave out the root: ~/n.md.
func fileOperation(cmd *boardpb.Command, verb string, c *call) {
	switch noun, _, _ := strings.Cut(verb, "."); noun {
	case "file":
	case "member":
		memberOperation(cmd, verb, c)
		return
	default:
		phaseOperation(cmd, verb, c)
		return
	}
	path := func(what string) string { return atRoot(c.word(what)) }
	text := c.opt("text")
	var fence *boardpb.FileFence
	if ref := c.ref(c.opt("fence")); ref != nil {
		fence = &boardpb.FileFence{Key: ref.Key, Generation: ref.Generation}
	}
	switch verb {
	case "file.view":
		cmd.Op = &boardpb.Command_FileView{FileView: &boardpb.FileView{Path: path("path"), ViewRange: c.numbers()}}
	case "file.create":
		cmd.Op = &boardpb.Command_FileCreate{FileCreate: &boardpb.FileCreate{Path: path("path"), Text: strings.Repeat(c.maybe()+text, int(max(1, c.number("times")))), Fence: fence}}
	case "file.str_replace":
		o := &boardpb.FileStrReplace{Path: path("path"), OldStr: c.word("old"), NewStr: c.maybe(), Fence: fence}
		cmd.Op = &boardpb.Command_FileStrReplace{FileStrReplace: o}
	case "file.insert":
		o := &boardpb.FileInsert{Path: path("path"), Fence: fence}
		if line := c.word("line"); line != "none" {
			n, err := strconv.ParseInt(line, 10, 64)
			if err != nil {
				c.fail("%v", err)
			}
			o.InsertLine = &n
		}
		o.InsertText = c.maybe()
		cmd.Op = &boardpb.Command_FileInsert{FileInsert: o}
	case "file.append":
		cmd.Op = &boardpb.Command_FileAppend{FileAppend: &boardpb.FileAppend{Path: path("path"), Text: c.maybe() + text, Fence: fence}}
	case "file.delete":
		cmd.Op = &boardpb.Command_FileDelete{FileDelete: &boardpb.FileDelete{Path: path("path"), Fence: fence}}
	case "file.notice":
		cmd.Op = &boardpb.Command_FileNotice{FileNotice: &boardpb.FileNotice{}}
	case "file.wait":
		o := &boardpb.FileWait{WaitMs: c.optMs("wait"), AfterRev: c.number("after"), Stay: c.flag("stay")}
		for len(c.words) > 0 {
			o.Watch = append(o.Watch, path("path"))
		}
		cmd.Op = &boardpb.Command_FileWait{FileWait: o}
	case "file.instructions":
		cmd.Op = &boardpb.Command_FileInstructions{FileInstructions: &boardpb.FileInstructions{}}
	case "file.rename":
		cmd.Op = &boardpb.Command_FileRename{FileRename: &boardpb.FileRename{Path: path("path"), NewPath: path("new path"), Fence: fence}}
	default:
		c.fail("no operation %q", verb)
	}
}

// hooked reads what hooks made of a command: rejected=WHY, and saw=REV, or saw=none, of the file whose
// text it changes; last=yes says that they are not asked again.
func (s *script) hooked(c *call) *boardpb.Hooked {
	rejected, saw, last := c.opt("rejected"), c.opt("saw"), c.opt("last")
	if rejected == "" && saw == "" {
		return nil
	}
	h := &boardpb.Hooked{Rejected: rejected, Edits: saw != "", Last: last == "yes"}
	if saw != "" && saw != "none" {
		h.FileRev, h.Incarnation = c.uint(saw), s.main.View().Board(s.board).Incarnation()
	}
	return h
}

// memberOperation reads the operations on members.
func memberOperation(cmd *boardpb.Command, verb string, c *call) {
	switch verb {
	case "member.start":
		cmd.Op = &boardpb.Command_MemberStart{MemberStart: &boardpb.MemberStart{Polls: c.flag("polls"), Name: c.maybe()}}
	case "member.end":
		cmd.Op = &boardpb.Command_MemberEnd{MemberEnd: &boardpb.MemberEnd{Status: c.opt("status"), Name: c.maybe()}}
	default:
		c.fail("no operation %q", verb)
	}
}

// fileSettings reads the limits of files; any_rate stands for members that write at any rate.
func fileSettings(c *call) *boardpb.FileSettings {
	n := func(name string) uint32 { return uint32(c.number(name)) }
	out := &boardpb.FileSettings{MaxFiles: n("max_files"), MaxFileBytes: n("max_file_bytes"), MaxFileLines: n("max_file_lines"),
		MaxBytes: n("max_bytes"), Writes: n("writes"), WindowMs: n("window_ms"), MaxWaitMs: n("max_wait_ms"), AnyRate: c.flag("any_rate")}
	if roster := c.opt("members"); roster != "" {
		out.Members = strings.Split(roster, ",")
	}
	if proto.Size(out) == 0 {
		return nil
	}
	return out
}

func atRoot(path string) string {
	if rest, short := strings.CutPrefix(path, "~"); short {
		return state.FilesRoot + rest
	}
	return path
}

func (c *call) numbers() (out []int64) {
	for len(c.words) > 0 {
		n, err := strconv.ParseInt(c.word("number"), 10, 64)
		if err != nil {
			c.fail("%v", err)
		}
		out = append(out, n)
	}
	return out
}

// fileResult leaves out of a result what fileText shows.
func fileResult(r *boardpb.Result) *boardpb.Result {
	if r.File == nil || r.Value == nil {
		return r
	}
	r = proto.CloneOf(r)
	r.Value = nil
	return r
}

// fileText is what a member is told: the lines of a script show it instead of the fields.
func (s *script) fileText(r *boardpb.Result) (lines []string) {
	text := view.File(s.board, r)
	if text == "" {
		return nil
	}
	for _, line := range strings.Split(text, "\n") {
		lines = append(lines, "  | "+strings.TrimRight(s.names(line), " "))
	}
	return lines
}

// pictureFiles adds the files of a board to its picture.
func (s *script) pictureFiles(p map[string]string, at func(string) string, b *state.Board) {
	for _, f := range b.Files() {
		text := fmt.Sprintf("v%d %s %q by %s", f.Version, f.Path, clipped(f.Text), f.Author)
		if f.Deleted {
			text = fmt.Sprintf("deleted after v%d by %s", f.Version, f.Author)
		}
		p[at("file "+state.FileID(f.Number))] = text
	}
	b.Loops(func(id string, _ *boardpb.Loop) bool {
		seen := b.FileSeen(id)
		for i, n := range seen.GetFiles() {
			p[at("seen by "+s.names(id)+" of "+state.FileID(n))] = fmt.Sprintf("v%d", seen.Versions[i])
		}
		return true
	})
}

// readFiles answers "? unseen LOOP [PATH]", "? files" and "? file ID [VERSION]".
func (s *script) readFiles(b *state.Board, verb string, c *call) (lines []string, r *boardpb.Result) {
	switch verb {
	case "members":
		for _, row := range files.Members(b) {
			lines = append(lines, fmt.Sprintf("→ %s notify_unwired=%v tools_unwired=%v", s.message(row.Member.ProtoReflect()), row.NotifyUnwired, row.ToolsUnwired))
		}
		return append(lines, fmt.Sprintf("→ %d members", len(lines))), nil
	case "unseen":
		return []string{fmt.Sprintf("→ %v", files.Unseen(b, s.loopID(c.word("loop")), atRoot(c.maybe())))}, nil
	case "file":
		number, _ := state.ParseFileID(c.word("id"))
		f := b.File(number)
		if v := c.maybe(); v != "" {
			f = b.FileVersion(number, c.uint(v))
		}
		return []string{fmt.Sprintf("→ v%d %s %q by %s at rev %d", f.GetVersion(), f.GetPath(), clipped(f.GetText()), f.GetAuthor(), f.GetRev())}, nil
	}
	for _, f := range b.FilesUnder(state.FilesRoot) {
		lines = append(lines, fmt.Sprintf("→ %s %s v%d", state.FileID(f.Number), f.Path, f.Version))
	}
	return append(lines, fmt.Sprintf("→ rev %d", b.Rev())), nil
}
