package transfer

import (
	"fmt"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
)

// atOnce is how many files a command transfers side by side.
const atOnce = 4

// meter sums up transfers in one line of progress.
type meter struct {
	console *cli.Console
	verb    string

	mu          sync.Mutex
	line        *cli.ProgressLine
	files       int
	done, total int64
}

func (m *meter) expect(size uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.files, m.total = m.files+1, m.total+int64(size)
	if m.line == nil {
		m.line = m.console.NewProgressLine()
		m.line.LogEvery = 10 * time.Second
	}
}

// options returns the options for one transfer call, whose files the caller has already counted with m.expect.
func (m *meter) options() client.TransferOptions {
	counted := map[string]int64{} // the bytes of each file that m.done includes already
	return client.TransferOptions{OnProgress: func(name string, done, _ int64) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.done += done - counted[name]
		counted[name] = done
		m.line.Update("%s %s: %s of %s", m.verb, cli.CountOf(m.files, "file"), render.Bytes(uint64(m.done)), render.Bytes(uint64(m.total)))
	}}
}

// erase makes room on a terminal for other text.
func (m *meter) erase() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.console.ShowProgress("")
}

// Sum counts the files that are to be transferred, as in "3 files (1.2 MiB)".
func (m *meter) Sum() string {
	return fmt.Sprintf("%s (%s)", cli.CountOf(m.files, "file"), render.Bytes(uint64(m.total)))
}
