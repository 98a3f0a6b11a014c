//go:build deploy

package machines_test

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"raftboard/tools/e2e/machines"
)

// The payload takes 10 s on the link. Only bytes are judged, because the time depends on the machine's load.
func TestAPythonWorkerOnAThinLinkMovesLittleMoreThanItsPayload(t *testing.T) {
	t.Parallel()
	const itemBytes = 400_000
	items, err := strconv.Atoi(cmp.Or(os.Getenv("ITEMS"), "32"))
	if err != nil {
		t.Fatalf("set ITEMS to a number such as 200: %v", err)
	}
	n := machines.New(t, "n1", "proxy", "worker")
	n1, worker := n.On("n1"), n.On("worker")
	n1.Run(inAnotherTerminal("raftboard serve --init --data-dir data"))
	login := n1.Eventually("raftboard invite ann --data-dir data")
	n1.Paste("raftboard login STRING", login)
	n1.Run(fmt.Sprintf("head -c %d /dev/urandom | base64 -w %d | raftboard post --from - --format lines --key 'claims/{@row}'",
		items*itemBytes/4*3, itemBytes))
	thin := n.BehindProxy()
	worker.Paste("raftboard login STRING", login)
	worker.WriteFile("worker.py", `import raftboard
print(raftboard.connect().work("claims/*", lambda lease: len(lease.input), concurrency=32, until_empty=True))
`)
	worker.Run("export PYTHONPATH=" + machines.Quote(machines.Repository(t)+"/client/python/src"))

	began, before := time.Now(), thin.Carried()
	summary := worker.Run(machines.Quote(os.Getenv("TEST_PYTHON")) + " worker.py")
	moved := float64(thin.Carried()-before) / float64(items*itemBytes)
	t.Logf("%d items took %v, and the link carried %.3f times their size: %s", items, time.Since(began).Round(time.Second), moved, summary)
	if moved < 1 || moved > 1.2 {
		t.Error("the link should carry from 1 to 1.2 times the payload")
	}
	wantFirstAttempts(t, n1, items, itemBytes)
}
