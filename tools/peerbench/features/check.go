package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/tools/peerbench/features/input"
)

// hasRecords checks that an answer lists exactly these records, in any order.
func hasRecords(want []input.Record) func([]byte) error {
	return func(answer []byte) error {
		var values []json.RawMessage
		if err := json.Unmarshal(answer, &values); err != nil {
			return fmt.Errorf("reading the answer: %w", err)
		}
		return sameRecords(values, want)
	}
}

// sameRecords also takes the text of a record's JSON, which is how a tool stores it.
func sameRecords[JSON ~[]byte](values []JSON, want []input.Record) error {
	if len(values) != len(want) {
		return fmt.Errorf("got %d records instead of %d", len(values), len(want))
	}
	got := make([]input.Record, len(values))
	for i, value := range values {
		var text string
		if bytes.HasPrefix(value, []byte(`"`)) && json.Unmarshal(value, &text) == nil {
			value = JSON(text)
		}
		if err := json.Unmarshal(value, &got[i]); err != nil {
			return fmt.Errorf("%.60q is no record: %w", value, err)
		}
	}
	slices.SortFunc(got, func(a, b input.Record) int { return cmp.Compare(a.ID, b.ID) })
	for i := range want {
		if !reflect.DeepEqual(got[i], want[i]) {
			return fmt.Errorf("the record %s is wrong or missing", want[i].ID)
		}
	}
	return nil
}

// hasTexts checks that an answer lists exactly these texts, in any order.
func hasTexts(want []string) func([]byte) error {
	return func(answer []byte) error {
		var got []string
		if err := json.Unmarshal(answer, &got); err != nil {
			return fmt.Errorf("reading the answer: %w", err)
		}
		return sameTexts(got, want)
	}
}

func sameTexts(got, want []string) error {
	if len(got) != len(want) {
		return fmt.Errorf("got %d texts instead of %d", len(got), len(want))
	}
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	for i := range want {
		if got[i] != want[i] {
			return fmt.Errorf("got %.400q instead of %.400q", got[i], want[i])
		}
	}
	return nil
}

// eachMentions checks that an answer lists so many texts, of which each has the word.
func eachMentions(count int, word string) func([]byte) error {
	return func(answer []byte) error {
		var texts []string
		if err := json.Unmarshal(answer, &texts); err != nil || len(texts) != count {
			return fmt.Errorf("%.200q is no list of %d texts", answer, count)
		}
		for _, text := range texts {
			if !strings.Contains(text, word) {
				return fmt.Errorf("%.200q lacks %s", text, word)
			}
		}
		return nil
	}
}

// hasFiles checks that exactly the attached files are below dir. It leaves out their folders, which each face begins at another level.
func hasFiles(dir string, attached []*boardpb.Attachment) error {
	var got, want []string
	for _, file := range attached {
		want = append(want, path.Base(file.Name)+" "+file.Sha256)
	}
	err := filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(file)
		got = append(got, fmt.Sprintf("%s %x", entry.Name(), sha256.Sum256(content)))
		return err
	})
	if err != nil {
		return err
	}
	return sameTexts(got, want)
}
