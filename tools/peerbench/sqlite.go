package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// sqlite is FTS5 in the program sqlite3, which is SQLite's own build in C. It has no nodes.
type sqlite struct{ home string }

func (sqlite) pids() []int  { return nil }
func (sqlite) close() error { return nil }

type sqlitePlace struct{ writer, reader sqliteShell }

func (s sqlite) open(ctx context.Context, _ int) (place, error) {
	dir, err := os.MkdirTemp(s.home, "")
	if err != nil {
		return nil, err
	}
	p := &sqlitePlace{}
	return p, errors.Join(p.writer.start(ctx, dir), p.reader.start(ctx, dir))
}

func (p *sqlitePlace) close(context.Context) error {
	return errors.Join(p.reader.in.Close(), p.reader.cmd.Wait(), p.writer.in.Close(), p.writer.cmd.Wait())
}

func (p *sqlitePlace) add(_ context.Context, text corpus, first, n int) error {
	sql := []byte("BEGIN;\n")
	for i := range n {
		sql = fmt.Appendf(sql, "INSERT INTO entries VALUES('%s');\n", strings.ReplaceAll(text.entry(first+i), "'", "''"))
	}
	sql = append(sql, "COMMIT;"...)
	// After the first, large load, the index is merged into one segment, in which searches are fastest.
	if first == 0 {
		sql = append(sql, "INSERT INTO entries(entries) VALUES('optimize'); PRAGMA wal_checkpoint(TRUNCATE);"...)
	}
	_, err := p.writer.run(string(sql))
	return err
}

func (p *sqlitePlace) find(_ context.Context, question string) (int, error) {
	// The words that raftboard's search ignores are written in capitals in a question. They are left out here too.
	words := slices.DeleteFunc(strings.Fields(strings.TrimSuffix(question, "?")), func(w string) bool { return w == strings.ToUpper(w) })
	// ORDER BY rank would give the same hits, but takes 50% longer.
	return p.reader.run(fmt.Sprintf("SELECT rowid, snippet(entries, 0, '', '', '…', 64) FROM entries('%s') ORDER BY bm25(entries) LIMIT %d;", strings.Join(words, " OR "), topHits))
}

// sqliteShell is one connection, which stays open so that its cache is warm.
type sqliteShell struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Scanner
}

func (s *sqliteShell) start(ctx context.Context, dir string) error {
	s.cmd = exec.CommandContext(ctx, "sqlite3", "-batch", "-bail", "-init", os.DevNull, "search.db")
	s.cmd.Dir, s.cmd.Stderr = dir, os.Stderr
	in, inErr := s.cmd.StdinPipe()
	out, outErr := s.cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, s.cmd.Start()); err != nil {
		return fmt.Errorf("%w: install it with `apt install sqlite3`, or leave sqlite out of --peers", err)
	}
	s.in, s.out = in, bufio.NewScanner(out)
	_, err := s.run(`PRAGMA busy_timeout=10000; PRAGMA journal_mode=WAL; PRAGMA cache_size=-262144; PRAGMA mmap_size=1073741824;
		CREATE VIRTUAL TABLE IF NOT EXISTS entries USING fts5(text, tokenize=porter);`)
	return err
}

// run sends some statements, and counts the rows that they print. A last line "end" shows that they have finished.
func (s *sqliteShell) run(sql string) (rows int, err error) {
	_, err = io.WriteString(s.in, sql+"\n.print end\n")
	for ; err == nil && s.out.Scan(); rows++ {
		if s.out.Text() == "end" {
			return rows, nil
		}
	}
	return 0, errors.Join(errors.New("sqlite3 ended early"), err, s.out.Err())
}
