package state

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

func TestFieldsOfLevel2AreStrippedFromACopyOrRefused(t *testing.T) {
	for text, refusal := range map[string]string{
		`entry {appended: true}`: "",
		`entry {keep: true}`:     "",
		`lease {posted_version: 1 posted_pos: 1 priority: 5 dependents: 1 expected_dependents: 1}`: "",
		`lease {delay_ms: 1 partial_omitted: 1 previous {partial_omitted: 1}}`:                     "",
		`loop {untold {told_key: "k"}}`:                    "",
		`wait {claim {confirm_ms: 1}}`:                     "",
		`wait {files {resume: true}}`:                      "",
		`file_seen {cursors {to_rev: 1}}`:                  "",
		`wait {next {confirm_ms: 1}}`:                      "",
		`posted {message {} digest {evidence_omitted: 1}}`: "",
		`usage {backlogs {id: "a"}}`:                       "",
		`lease {priority: 0}`:                              "priorities",
		`lease {needs: "claims/a"}`:                        "prerequisites",
		`head {settings {namespaces {keep_done_ms: 1}}}`:   "retention",
		`posted {message {} archived {}}`:                  "archived",
	} {
		r := &boardpb.SnapshotRecord{}
		if err := prototext.Unmarshal([]byte(text), r); err != nil {
			t.Fatal(err)
		}
		if got, _, _ := strings.Cut(level2Feature(r), " "); got != refusal {
			t.Errorf("%s is refused for %q, want %q", text, got, refusal)
		}
		if refusal != "" {
			continue
		}
		var e encoder
		before := proto.CloneOf(r)
		stripped := stripLevel2(r)
		if RecordLevel(stripped) != 1 || !proto.Equal(r, before) || e.record(r) == e.record(stripped) {
			t.Errorf("stripping %s gives %v and leaves %v", text, stripped, r)
		}
	}
}
