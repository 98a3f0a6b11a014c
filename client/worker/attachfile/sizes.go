package attachfile

import (
	"cmp"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/units"
)

// CheckSizes refuses files that are too large for one version of a key, together with the attachments that this version
// keeps from the last. Otherwise it returns nil.
func CheckSizes(settings *boardpb.BoardSettings, files []File, kept ...*boardpb.Attachment) *boardpb.Result {
	total := uint64(0)
	for _, f := range kept {
		total += f.Size
	}
	for _, f := range files {
		if r := check(fmt.Sprintf("%q has", f.Path), f.Size, "limit", "max_attachment_bytes", cmp.Or(settings.GetMaxAttachmentBytes(), boardpb.DefaultAttachmentBytes)); r != nil {
			return r
		}
		total += f.Size
	}
	return check("the files together have", total, "limit", "max_item_attachment_bytes", cmp.Or(settings.GetMaxItemAttachmentBytes(), boardpb.DefaultItemAttachmentBytes))
}

// BoardLimit is how many bytes of files a board takes.
func BoardLimit(settings *boardpb.BoardSettings) uint64 {
	return cmp.Or(settings.GetMaxBoardAttachmentBytes(), boardpb.DefaultBoardAttachmentBytes)
}

// CheckTotal refuses so many bytes if even an empty board has no room for them. Otherwise it returns nil.
func CheckTotal(settings *boardpb.BoardSettings, total uint64) *boardpb.Result {
	return check("the files together have", total, "limit of the whole board", "max_board_attachment_bytes", BoardLimit(settings))
}

func check(subject string, size uint64, limitName, setting string, limit uint64) *boardpb.Result {
	if size <= limit {
		return nil
	}
	return hint.Set(refusal(boardpb.Code_CODE_TOO_LARGE, "", "%s %d bytes, and the %s is %d (%s)", subject, size, limitName, limit, units.Size(limit)),
		hint.New("attach less, or an operator raises the limit with {board-settings $setting=$size}", setting, size))
}
