package filelist

import (
	"slices"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// attachmentOverhead is the bytes that one file of a list counts for beside its name. They cover its hash, its protobuf
// message, and the board's count of references to it.
const attachmentOverhead = 256

// Bytes is what a list of files counts against a board's size limit. It is also an upper bound on the list's size in an
// answer.
func Bytes(files []*boardpb.Attachment) (n int) {
	for _, a := range files {
		n += attachmentOverhead + len(a.GetName())
	}
	return n
}

// Same tells whether two lists give the same names to the same contents, in any order.
func Same(a, b []*boardpb.Attachment) bool {
	if len(a) != len(b) || len(a) == 0 {
		return len(a) == len(b)
	}
	contents := make(map[string]string, len(a))
	for _, file := range a {
		contents[file.Name] = file.Sha256
	}
	return !slices.ContainsFunc(b, func(file *boardpb.Attachment) bool { return contents[file.Name] != file.Sha256 })
}

// Check says why no version can have these files, or returns "".
func Check(files []*boardpb.Attachment) (why string) {
	if len(files) == 0 {
		return ""
	}
	names := make([]string, len(files))
	for i, a := range files {
		if !IsHex(a.GetSha256(), HashDigits) || a.Size > limits.MaxAttachmentBytes {
			return "each file needs the size and the sha256 that its upload gave"
		}
		names[i] = a.Name
	}
	if err := CheckNames(names); err != nil {
		return err.Error()
	}
	return ""
}
