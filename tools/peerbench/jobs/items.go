package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"unicode"
)

const inputBytes, resultBytes = 8000, 4000

// prose is the text that the inputs of jobs are cut from. It has only ASCII, so that all languages cut it at
// the same places.
type prose string

func readProse(dir string) (prose, error) {
	pages, err := filepath.Glob(filepath.Join(dir, "*.md"))
	if err != nil {
		return "", err
	}
	var text []byte
	for _, path := range pages {
		page, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		text = append(text, slices.DeleteFunc(page, func(c byte) bool { return c > unicode.MaxASCII })...)
	}
	if len(text) <= inputBytes {
		return "", fmt.Errorf("%s has too little Markdown: give --manual the directory docs", dir)
	}
	return prose(text), nil
}

// document is the form of inputs, steps and results.
type document struct {
	Text string `json:"text"`
}

type item struct {
	Key   string   `json:"key"`
	Value document `json:"value"`
}

// batch is the items that one client posts and runs in one round.
type batch struct {
	pattern string
	items   []item
}

func (p prose) batch(round, jobs int) batch {
	const stride = 7919 // a prime, so that the inputs differ
	prefix := fmt.Sprintf("claims/r%d/", round)
	b := batch{pattern: prefix + "*"}
	for n := range jobs {
		from := (round*jobs + n) * stride % (len(p) - inputBytes)
		b.items = append(b.items, item{fmt.Sprint(prefix, n), document{string(p[from : from+inputBytes])}})
	}
	return b
}

func (b batch) check(answer []byte) error {
	var results map[string]document
	if err := json.Unmarshal(answer, &results); err != nil {
		return fmt.Errorf("reading the results: %w", err)
	}
	for _, one := range b.items {
		if got := results[one.Key].Text; got != one.Value.Text[:resultBytes] {
			return fmt.Errorf("the result of %s is wrong or missing: %.40q", one.Key, got)
		}
	}
	return nil
}
