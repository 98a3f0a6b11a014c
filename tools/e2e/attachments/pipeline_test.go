//go:build deploy

package attachments

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

const pipelineJob = `cd "$RAFTBOARD_IN"
case $RAFTBOARD_KEY in
claims/convert-*)
	echo "$RAFTBOARD_KEY" >>~/converted
	name=$(ls)
	gzip -1 <"$name" >"$RAFTBOARD_OUT/$name.gz" ;;
claims/summarise-*)
	cd needs/claims/convert-*
	gunzip -- *.gz
	sha256sum -- * >"$RAFTBOARD_OUT/summary.txt" ;;
claims/report)
	cat needs/claims/summarise-*/summary.txt >"$RAFTBOARD_OUT/report.txt" ;;
esac
cd "$RAFTBOARD_OUT"
sha256sum -- * | sed "s|  |  $RAFTBOARD_KEY/|"
`

// checkDownloads compares each result's file with the hash that its job took, and the inputs and the report with the originals.
const checkDownloads = `raftboard results 'claims/*' --download got -o jsonl | jq -r .result >hashes
	(cd got; sha256sum --check --strict --quiet ../hashes)
	cmp originals got/claims/report/report.txt
	rm -r got
	raftboard get $(cut -d' ' -f3 originals | sed 's|.*|claims/convert-&@1|') --download got >/dev/null
	sha256sum got/claims/*/* | sed 's|got/.*/||' | cmp originals
	rm -r got
	wc -l <hashes`

const purge = "raftboard node settings --attachment-grace 1s; raftboard purge 'claims/*' --state done"

func TestFilesGoThroughAPipelineWhileTheLeaderAndAWorkerAreKilled(t *testing.T) {
	files, largest := 10, 24_000_000
	if os.Getenv("ALL_FILES") != "" {
		files, largest = 100, 50_000_000
	}
	onBothStores(t, func(s *site) {
		workstation := s.deploy()
		s.t.Log(workstation.Run(fmt.Sprintf(`mkdir in; (cd in; %s %s %d %d; sha256sum * >../originals); du -sh in
			ls in | jq -Rc '{id: ("convert-" + .), file: ("in/" + .)}' >convert.jsonl
			raftboard post --from convert.jsonl --key 'claims/{id}' --attach-from file
			ls in | jq -Rc '{id: ("summarise-" + .), needs: ("claims/convert-" + .)}' | raftboard post --from - --key 'claims/{id}' --needs-from needs
			raftboard post claims/report 1 --after 'claims/summarise-*'; rm -r in`, machines.Quote(os.Getenv("TEST_PYTHON")),
			machines.Quote(machines.Repository(s.t)+"/tools/e2e/attachments/testdata/make_files.py"), files, largest)))
		s.workThroughKills(largest)
		s.want(workstation, troubled, "claims/convert-000.pdf 2")
		items := fmt.Sprint(2*files + 1)
		s.want(workstation, checkDownloads, items)

		restored := s.found("restored", s.settings...)
		workstation.Run("raftboard snapshot save board.snap; scp board.snap originals restored:")
		oldID := strings.TrimSpace(s.store.Run(s.objects() + " | cut -d/ -f1 | uniq"))
		ofTheNewCluster := s.objects() + " | sed '\\|^" + oldID + "/|d'"
		s.t.Log(restored.Run("raftboard snapshot restore board.snap --new-cluster --yes"))
		s.want(s.store, ofTheNewCluster+" | grep /files/ | cut -d/ -f3 | uniq | wc -l", fmt.Sprint(3*files+1))
		s.want(restored, checkDownloads, items)
		restored.Run(purge)
		s.store.Eventually(ofTheNewCluster + " | diff - /dev/null")
		s.want(workstation, checkDownloads, items)

		workstation.Run(purge)
		s.store.Eventually(s.objects() + " | diff - /dev/null")
	})
}

// workThroughKills gives each of the two largest files to a worker on a slow link. When more than one part of its result
// has arrived, it kills the first worker, and the leader that carries the upload of the second.
func (s *site) workThroughKills(size int) {
	workstation := s.On("workstation")
	victim, survivor, other := s.Add("victim"), s.Add("survivor"), s.Add("other")
	for _, m := range []*machines.Machine{victim, survivor, other} {
		m.Paste("raftboard login STRING", workstation.Run("raftboard invite "+m.Name))
		m.Run("umount /run/volume")
		m.WriteFile("job", pipelineJob)
	}
	leader := s.On(strings.TrimSpace(workstation.Run("raftboard status -o json 2>/dev/null | jq -r .leader.name")))
	const work, shape = " 'claims/*' --until-empty -- bash -eo pipefail job", "tc qdisc replace dev eth0 root tbf burst 128k latency 50ms rate "
	for _, m := range []*machines.Machine{victim, survivor} {
		m.Run(shape + "1mbit")
		startWorker(m, "--ttl 10s --endpoints "+leader.Name+":8970"+work)
		m.Eventually("test -s converted")
	}
	for _, m := range []*machines.Machine{victim, survivor} {
		m.Run(shape + "32mbit; until ((" + bytesSent("dst "+leader.Address) + " > 10000000)); do test ! -e ended; sleep 0.1; done; " + shape + "1mbit")
	}
	startWorker(other, "-j 4"+work)
	other.Eventually("test -s converted")
	s.want(workstation, "raftboard status -o json | jq -r .leader.name", leader.Name)
	victim.Run("kill -KILL $(<worker)")
	leader.Run("systemctl kill -s KILL raftboard")
	for _, m := range []*machines.Machine{victim, survivor} {
		s.t.Log(m.Run(fmt.Sprintf(`sent=$(ip -j -s link show eth0 | jq '.[0].stats64.tx.bytes'); echo "$HOSTNAME had sent $sent of %d bytes"
			((sent < %[1]d * 9 / 10)); tc qdisc delete dev eth0 root`, size)))
	}
	s.awaitWorker(survivor)
	s.awaitWorker(other)
}

// bytesSent is a shell word for the most that one of the matching connections has delivered.
func bytesSent(filter string) string {
	return `$(ss -Hti ` + filter + ` | grep -oP 'bytes_acked:\K\d+' | sort -n | tail -n 1) + 0`
}

func TestFilesCrossAThinLinkBehindAProxyUnderAShortLease(t *testing.T) {
	onBothStores(t, func(s *site) {
		const size = 4_000_000 // four of them take 13 s each way
		n1, worker := s.found("n1", s.settings...), s.Add("worker")
		s.Add("proxy")
		thin := s.BehindProxy()
		worker.Paste("raftboard login STRING", n1.Run("raftboard invite far-worker"))
		n1.Run(fmt.Sprintf("for i in 1 2 3 4; do head -c %d /dev/urandom >$i; raftboard post claims/$i 1 --attach $i; done", size))
		worker.Run(`raftboard work 'claims/*' -j 4 --ttl 8s --until-empty -- sh -c 'gzip -1 -c "$RAFTBOARD_IN"/* >"$RAFTBOARD_OUT/out.gz"'`)
		s.want(n1, troubled, "")
		n1.Run("raftboard results 'claims/*' --download got; for i in 1 2 3 4; do zcat got/claims/$i/out.gz | cmp $i; done")
		if moved := float64(thin.Carried()) / (8 * size); moved < 1 || moved > 1.2 {
			s.t.Errorf("the link carried %.2f times the size of the files, want 1 to 1.2", moved)
		}
	})
}
