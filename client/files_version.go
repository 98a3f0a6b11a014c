package client

import (
	"context"
	"strings"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// wholeFile is the most bytes that one read returns. No shared file is larger.
const wholeFile = 256 << 10

// IsFileVersion reports whether a text names a version of a shared file, as f-3@2 and file:f-3@2 do.
func IsFileVersion(text string) bool {
	return strings.HasPrefix(strings.TrimPrefix(text, "file:"), "f-") && strings.Contains(text, "@")
}

// isLineRange checks two line numbers, which count from 1. A last line of -1 is the end of the file.
func isLineRange(first, last int64) bool { return first >= 1 && (last >= 1 || last == -1) }

// ViewFileVersion shows a version of a shared file, such as f-3@2, if the board still keeps it. The parameter lines and the Result
// are as for ViewFile. Unlike ViewFile, it is only a read, so the board does not record that the caller has seen the file.
func (b *Board) ViewFileVersion(ctx context.Context, version string, opts ReadOptions, lines ...int64) (*boardpb.Result, error) {
	q := &wirepb.ContentQuery{Key: "file:" + strings.TrimPrefix(version, "file:"), LimitBytes: wholeFile, Nonce: randomHex(8)}
	if len(lines) > 0 {
		if len(lines) != 2 || !isLineRange(lines[0], lines[1]) {
			return nil, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "view_range",
				Message: "view_range: this is not a range of lines", Hint: "give the first and the last line, from 1; -1 is the end"}}
		}
		q.FromLine, q.ToLine = uint64(lines[0]), uint64(max(0, lines[1]))
	}
	got, read, err := b.Content(ctx, q, opts)
	if err != nil {
		return nil, err
	}
	key, _, _ := strings.Cut(q.Key, "@")
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: key, Version: got.GetVersion(), Rev: read.Rev,
		Author: got.GetAuthor(), AuthorWallMs: got.GetWallMs(), Value: []byte(got.GetContent()),
		File: &boardpb.FileAnswer{FromLine: uint32(max(1, q.FromLine)), Lines: uint32(got.GetLines()), Text: got.GetText()}}, nil
}
