package fsm

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	boardpb "raftboard/fsm/pb"
)

const boardWithAHeldItem = `actor op operator
actor w worker
@0s w loop.open a ttl=10h
@0s w/a claim claims/x 30m
`

// play goes on with a script, and returns the answers.
func (s *script) play(t *testing.T, lines ...string) string {
	t.Helper()
	before := s.out.Len()
	for _, line := range lines {
		if err := s.line(line); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
	return s.out.String()[before:]
}

func TestNoGenerationOfALostClusterIsGrantedAgain(t *testing.T) {
	claim := func(s *script, boardName string) uint64 {
		t.Helper()
		answers := s.play(t, "board "+boardName, "@1s w loop.open b", "@1s w/b claim claims/x 10s")
		match := regexp.MustCompile(`→ ok .*? generation=(\d+)`).FindStringSubmatch(answers)
		if match == nil {
			t.Fatalf("the item was not granted:\n%s", answers)
		}
		generation, _ := strconv.ParseUint(match[1], 10, 64)
		return generation
	}
	recovered := func(wallMs int64) *script {
		s := run(t, boardWithAHeldItem, 1)
		s.main.Recover(Recovery{Index: s.main.Applied(), Term: s.main.View().Term(), Self: &boardpb.Node{Id: "new"}, WallMs: wallMs})
		return s
	}
	restore := func(s *script) *script {
		s.play(t, "save s default", "@1s op board.delete default", "@1s op restore.part s 1", "@1s op board.restore s as=default")
		return s
	}
	const now = 1_800_000_000_000
	withNewBoard := recovered(now + 2000)
	withNewBoard.play(t, "@1s op board.create later claims/* leased")
	rising := []uint64{
		claim(restore(run(t, boardWithAHeldItem, 1)), "default"), // the survivor misses this restore
		claim(recovered(now), "default"),
		claim(recovered(now+1000), "default"), // from the same data again
		claim(withNewBoard, "later"),
		claim(restore(recovered(now)), "default"),
		1 << 53,
	}
	for i := 1; i < len(rising); i++ {
		if rising[i] <= rising[i-1] {
			t.Errorf("generation %d of %v does not rise", i, rising)
		}
	}
}

func TestAClosedBoardKeepsItsDigestWhenItRefuses(t *testing.T) {
	s := run(t, boardWithAHeldItem+"@0s w append facts/a 1 key=k\n@0s op board.close default", 1)
	closed := s.main.View().Board("default").Digest()
	for _, line := range []string{"w append facts/a 1 key=k", "w append facts/a 2 key=other", "w/a heartbeat claims/x gen=1",
		"w loop.open b", "w reopen claims/x key=forbidden"} {
		if answer := s.play(t, "@1s "+line); s.main.View().Board("default").Digest() != closed {
			t.Fatalf("%s changed the digest:\n%s", line, answer)
		}
	}
	if answer := s.play(t, "@2s w/a loop.close"); !strings.Contains(answer, "state=ended") {
		t.Errorf("the loop did not close:\n%s", answer)
	}
}

func TestAReadErrorIsNamedWhereverItHitsASnapshot(t *testing.T) {
	var file bytes.Buffer
	if err := writeView(&file, run(t, boardWithAHeldItem, 1).main.View()); err != nil {
		t.Fatal(err)
	}
	for at := 0; at < file.Len(); at += 7 {
		_, err := VerifySnapshot(io.MultiReader(bytes.NewReader(file.Bytes()[:at]), iotest.ErrReader(syscall.EIO)))
		if !errors.Is(err, syscall.EIO) || errors.Is(err, errTruncated) {
			t.Fatalf("an I/O error at byte %d gives: %v", at, err)
		}
		if _, err := VerifySnapshot(bytes.NewReader(file.Bytes()[:at])); !errors.Is(err, errTruncated) {
			t.Fatalf("an end at byte %d gives: %v", at, err)
		}
	}
}

func TestARecoveryCancelsTheRunningJob(t *testing.T) {
	large := largeBoard(t, 500)
	for _, job := range []*boardpb.Command{forkAs("copy", large.fsm.View().Board("default").Rev()), changeSettings(reverseNamespaces)} {
		r := newJobRig(t, large)
		r.want(boardpb.Code_CODE_UNAVAILABLE, job)
		r.fsm.Recover(Recovery{Index: r.fsm.Applied() + 1, Term: r.fsm.View().Term(), Self: &boardpb.Node{Id: "new"}})
		if s := machineOf(r.restored()).state; s.Job() != nil || s.Paused("default") || s.BoardExists("copy") {
			t.Errorf("%T has outlived the recovery", job.Op)
		}
	}
}
