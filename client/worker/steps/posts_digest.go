package steps

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// PostStepPrefix begins the names of the steps that record posts.
const PostStepPrefix = leaseinfo.PostStepPrefix

// Hash returns 32 characters that stand for some texts.
func Hash(texts ...string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q", texts)))
}

// PostDigest is equal for lists that ask for the same work. It leaves out what a second attempt may well change:
// the order of an object's members or of a list of keys or files, the ticket of a file, and a delay, which is often computed from the clock.
func PostDigest(items iter.Seq2[int, *boardpb.Item]) string {
	sum := sha256.New()
	var record []byte
	for _, item := range items {
		record = fmt.Appendf(record[:0], "\n%s %q %q %q %t %d", canonical(item.Value), slices.Sorted(slices.Values(item.Needs)),
			slices.Sorted(slices.Values(item.After)), item.Assignee, item.Priority != nil, item.GetPriority())
		record = fmt.Appendf(record, " %q %q %q", item.Source, item.Summary, item.Cites)
		if item.Question {
			record = append(record, " question"...)
		}
		if item.AcceptGaps {
			record = append(record, " gaps"...)
		}
		if item.Signal {
			record = append(record, " signal"...)
		}
		for _, file := range slices.SortedFunc(slices.Values(item.Attachments), byName) {
			record = fmt.Appendf(record, " %q %d %s", file.GetName(), file.GetSize(), file.GetSha256())
		}
		sum.Write(record)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

func byName(a, b *boardpb.Attachment) int { return strings.Compare(a.GetName(), b.GetName()) }

func canonical(value []byte) []byte {
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.UseNumber()
	var decoded any
	if decoder.Decode(&decoded) != nil {
		return value // the board refuses it
	}
	sorted, _ := json.Marshal(decoded) // what was decoded can be encoded
	return sorted
}
