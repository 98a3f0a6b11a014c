package toolset

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/client/tooldef"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fence"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// fileListBytes is about the most that an answer spends on naming the files of its items.
const fileListBytes = 4 << 10

// readTool returns the Go client's tool bb_read, extended by the argument "file", which reads an attached file.
func readTool(d tooldef.Def) Tool {
	const file = `"file":{"type":"string","description":"read this attached text file of the key instead, by bytes; * lists its files"},`
	schema := bytes.Replace(d.Schema, []byte(`"trace":`), []byte(file+`"trace":`), 1)
	return Tool{Tool: client.Tool{Name: d.Name, Description: d.Description, InputSchema: schema}, Effect: d.Effect, surface: d.Surface,
		run: func(ctx context.Context, a *Agent, input []byte) (*client.Observation, error) {
			var in readInput
			if err := tooldef.Decode(schema, input, &in); err != nil {
				return nil, badInput("%s", err)
			}
			if in.File != "" {
				return readFile(ctx, a.board(), in)
			}
			input, _ = json.Marshal(in) // this drops an empty argument "file", which the client would refuse
			return useClientTool(ctx, a, d, input)
		}}
}

type readInput struct {
	Key        string `json:"key"`
	File       string `json:"file,omitempty"`
	Trace      bool   `json:"trace,omitempty"`
	FromLine   int64  `json:"from_line,omitempty"`
	ToLine     int64  `json:"to_line,omitempty"`
	FromByte   int64  `json:"from_byte,omitempty"`
	ToByte     int64  `json:"to_byte,omitempty"`
	LimitBytes int64  `json:"limit_bytes,omitempty"`
}

func readFile(ctx context.Context, b *client.Board, in readInput) (*client.Observation, error) {
	found, _, err := b.Attachments(ctx, &wirepb.AttachmentsQuery{Ref: in.Key}, client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	row := found.Rows[0]
	i := slices.IndexFunc(row.Attachments, func(f *boardpb.Attachment) bool { return f.Name == in.File })
	if i < 0 { // we show names to the model escaped, so try that form too
		i = slices.IndexFunc(row.Attachments, func(f *boardpb.Attachment) bool { return fence.Line(f.Name) == in.File })
	}
	switch {
	case i < 0 && in.File == "*":
		return ok("%s", listFiles(row, in.FromLine))
	case i < 0:
		return &client.Observation{Outcome: "not_found", Text: "not_found: no file has this name. " + listFiles(row, 1)}, nil
	case in.Trace || in.FromLine > 1 || in.ToLine > 0:
		return nil, badInput("a file is read with from_byte, to_byte and limit_bytes, so leave out trace, from_line and to_line")
	case in.FromByte > int64(row.Attachments[i].Size) || in.ToByte > 0 && in.ToByte <= in.FromByte:
		return nil, badInput("from_byte must be below to_byte, and within the %d bytes of the file", row.Attachments[i].Size)
	}
	seen, err := readText(ctx, b, row, row.Attachments[i], in)
	if refused, is := errors.AsType[*client.Error](err); is && refused.Result.Code == boardpb.Code_CODE_ATTACHMENT_LOST {
		r := refused.Result
		// The message has the file's name, which another agent chose. It moves to Reason, which the model sees as quoted text.
		r.Message, r.Reason = "the store has lost this file", r.Message
	}
	return seen, err
}

// readText shows a page of a file. It fetches only that page, and the start of the file to find out the encoding.
func readText(ctx context.Context, b *client.Board, row *wirepb.AttachmentsRow, file *boardpb.Attachment, in readInput) (*client.Observation, error) {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	ref, size := row.Ref, int64(file.Size)
	end := min(cmp.Or(in.ToByte, size), size)
	limit := min(cmp.Or(in.LimitBytes, pageBytes), modeltext.MaxAnswer, end-in.FromByte)
	// Either end of the range may fall inside a character, so the download has a margin on both sides. It begins at an even
	// offset, because UTF-16 comes in pairs of bytes.
	offset := max(0, in.FromByte-longestChar) &^ 1
	page := new(bytes.Buffer)
	_, err := b.DownloadRange(ctx, ref, file.Name, offset, max(limit+3*longestChar, sniffBytes), page)
	head := page
	if err == nil && offset > 0 {
		head = new(bytes.Buffer)
		_, err = b.DownloadRange(ctx, ref, file.Name, 0, sniffBytes, head)
	}
	if err != nil {
		return nil, err
	}
	enc, problem := encodingOf(head.Bytes()[:min(head.Len(), sniffBytes)])
	if problem != "" {
		return &client.Observation{Outcome: "bad_encoding", Text: fmt.Sprintf("bad_encoding: this file of %d bytes is %s, so it cannot be shown. "+
			"If a worker started you, open it below $RAFTBOARD_IN with another tool. Otherwise ask your user to download it, "+
			"or call bb_send to ask its writer for text in UTF-8", size, problem)}, nil
	}
	// start is the index in page of the first character to show. A byte order mark is not shown.
	start := enc.charStart(page.Bytes(), int(max(in.FromByte, enc.markBytes)-offset))
	render := func(limit int) string {
		stop := int(in.FromByte-offset) + limit // an index in page, like start
		content, used, name := enc.decode(page.Bytes()[start:], stop-start)
		from, to := offset+int64(start), offset+int64(start+used)
		text := fmt.Sprintf("Bytes %d to %d of %d of this file of %s, read as %s:\n%s", from, to, size, ref, name, modeltext.FenceFile(content))
		if row.Mark != nil {
			text += "\nWarning: " + marktext.Sentence(row.Mark) + "."
		}
		if to < size {
			text += fmt.Sprintf("\nTo read on, call bb_read with key %s, the same file and from_byte %d", ref, to)
		}
		return text
	}
	// Shrink lowers the limit, down to one byte, until the text fits into an answer.
	return &client.Observation{Outcome: "ok", Ref: ref, Text: modeltext.Shrink(int(limit), 1, render)}, nil
}

// listFiles is a page of the files of a version, which are one to a line.
func listFiles(row *wirepb.AttachmentsRow, fromLine int64) string {
	all := len(row.Attachments)
	if all == 0 {
		return row.Ref + " has no files. Each version has its own, so call bb_read with the key@version beside which you saw them"
	}
	skip := int(min(max(fromLine, 1), int64(all))) - 1
	rows := fileRows(row.Attachments[skip:], pageBytes)
	text := fmt.Sprintf("%s has %s:\n%s\nTo read one, call bb_read with key %[1]s and its name as file", row.Ref, counted(uint64(all), "file"), modeltext.Fence(rows.String()))
	if shown := skip + len(rows); shown < all {
		text += fmt.Sprintf(". For more names, give file * and from_line %d", shown+1)
	}
	return text
}

// fileRows names as many files as fit into room bytes once they are escaped.
func fileRows(files []*boardpb.Attachment, room int) (rows lines) {
	for _, f := range files {
		row := fmt.Sprintf("file: %s (%d bytes)", f.Name, f.Size)
		room -= len(fence.Line(row)) + len("\n  ")
		if room < 0 {
			break
		}
		rows = append(rows, row)
	}
	return rows
}

// fileLines returns the lines that list the files of the version ref. The caller must mark them as quoted text.
// It returns "" if there are none.
func fileLines(ref string, files []*boardpb.Attachment, room int) string {
	if len(files) == 0 {
		return ""
	}
	rows := fileRows(files, min(room, fileListBytes))
	if len(rows) < len(files) {
		rows.add("(bb_read with file * lists them all)")
	}
	return fmt.Sprintf("\n%s has %s:\n%s", ref, counted(uint64(len(files)), "file"), indent(rows.String()))
}

// itemFiles returns the text that follows a grant: the files of its input and of its prerequisites'
// results. It returns no error, because the model holds the item by now and must learn its lease.
func itemFiles(ctx context.Context, b *client.Board, key string, room int) string {
	page, _, err := b.Attachments(inprocess.Patient(ctx), &wirepb.AttachmentsQuery{Item: key}, client.ReadOptions{})
	if err != nil {
		return "\nIts files could not be listed (" + Explain("bb_read", err).Outcome + "); bb_read of its input and of the results names them."
	}
	var out lines
	for _, row := range page.GetRows() {
		if len(out.String()) > room {
			break
		}
		files := fileLines(row.Ref, row.Attachments, room/min(len(page.Rows), 4))
		if row.Withheld {
			files = " has files that you may not read"
		}
		if row.Prerequisite == "" {
			out.add("- the input%s", files)
		} else {
			out.add("- the result of %s%s", row.Prerequisite, files)
		}
	}
	if len(out) < len(page.GetRows()) || page.GetNext() != "" {
		out.add("(more prerequisites may have files; bb_claims with their keys lists them)")
	}
	if len(out) == 0 {
		return ""
	}
	return "\nIt comes with files. To read a text file, call bb_read with the key@version as key and the name as file.\n" + modeltext.Fence(out.String())
}
