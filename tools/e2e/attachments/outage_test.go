//go:build deploy

package attachments

import (
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

const curl = "p=~/.config/raftboard/profiles/default; curl -sS --fail-with-body --cacert $p/ca.crt --oauth2-bearer $(<$p/token)"

const outageJob = `[ "$(cat)" = 0 ] || { cat "$RAFTBOARD_IN"/* 2>/dev/null; seq 500000; } >"$RAFTBOARD_OUT/out"`

func TestAStoppedStoreFailsNoItem(t *testing.T) {
	onBothStores(t, func(s *site) { s.workThrough(s.stopped) })
}

func TestAHungStoreFailsNoItem(t *testing.T) {
	onBothStores(t, func(s *site) { s.workThrough(s.hung) })
}

func TestAFullStoreFailsNoItem(t *testing.T) {
	const resize = "mount /run/volume -o remount,size="
	onBothStores(t, func(s *site) {
		s.workThrough(outage{resize + "$(($(df --output=used /run/volume | tail -n 1) + 1024))k", resize + "1g"})
	})
}

// workThrough has a worker's only slot meet two items with files before a plain one.
func (s *site) workThrough(o outage) {
	const metric = `for n in n1 n2 n3; do ssh $n curl -sS localhost:8973/metrics; done | sed -n 's/^raftboard_attachment_store_up //p' | paste -s`
	workstation := s.deploy()
	workstation.WriteFile("job", outageJob)
	workstation.Run("head -c 1M /dev/urandom >in; raftboard post claims/reads 1 --attach in; raftboard post claims/writes 1; raftboard post claims/plain 0")

	s.store.Run(o.begin)
	startWorker(workstation, "'claims/*' --until-empty --max-attempts 1 -- sh job")
	workstation.Run("raftboard results claims/plain --wait 4m")
	s.t.Log(workstation.Eventually("! raftboard status --check &>said && grep 'cannot use the store' said"))
	workstation.Eventually(metric + " | grep 0")
	s.want(workstation, `raftboard results 'claims/*' --partial -o jsonl | jq -r .key`, "claims/plain")

	s.store.Run(o.end)
	if o != s.stopped { // slow refusals put the items off for minutes
		workstation.Eventually("raftboard edit 'claims/*' --status delayed --delay 0; sleep 1; test -s ended")
	}
	s.awaitWorker(workstation)
	s.want(workstation, troubled, "")
	workstation.Run(`raftboard results 'claims/*' --download got
		{ cat in; seq 500000; } | cmp got/claims/reads/out; seq 500000 | cmp got/claims/writes/out`)
	// A node reports a failed upload until one of its own succeeds.
	workstation.Eventually("for n in n1 n2 n3; do " + curl + " https://$n:8972/v1/boards/default/uploads?name=in -X POST -T got/claims/reads/out; done")
	workstation.Eventually("sleep 1; raftboard status --check; " + metric + " | grep -x 1.1.1")
}

func TestALoneNodeMovesItsFilesToABucketAndNodesWithOtherStoresAreRefused(t *testing.T) {
	t.Parallel()
	s := withBucket(t)
	n1, n2 := s.found("n1"), s.Add("n2")
	const attach, restart = "raftboard append facts/new 1 --attach file", "systemctl restart raftboard"
	n1.Run("head -c 9M /dev/urandom >file; raftboard append facts/old 1 --attach file")

	n1.Run(configure(s.settings...) + restart)
	s.refuses(n1, attach, "does not have this cluster's files")
	n1.Run("sed -i /^RAFTBOARD_ATTACHMENTS=/d /etc/raftboard/raftboard.env; " + restart + "; " + rcloneRemote)
	n1.Run(strings.ReplaceAll(machines.Blocks(t, "docs/nodes.md", "Move attachments to a bucket")[0], "BUCKET/PREFIX", "attachments/board"))
	n1.Run("rm -r /var/lib/raftboard/attachments")

	n2.Paste(machines.Blocks(t, machines.DeployPage, "With the Debian package")[1], n1.Run("raftboard invite --node"))
	n1.Eventually("raftboard status | grep '2/2 voters'")
	s.refuses(n1, "raftboard status --check", "n2 runs without --attachments")
	n1.Eventually("! " + attach + " &>said && grep store_unavailable said")
	s.store.Run("rclone copy s3:attachments/board s3:attachments/other") // a copy has all the files, and is still another store
	n2.Run(configure(s.settings...) + configure("RAFTBOARD_ATTACHMENTS=s3://attachments/other") + restart)
	n1.Eventually("raftboard status |& grep 'does not find in'")
	s.refuses(n1, attach, "do not share a store")

	n2.Run(configure(s.settings...) + restart)
	n1.Eventually(attach)
	n1.Run(curl + ` 'https://n2:8972/v1/boards/default/download?ref=facts/old&name=file' | cmp ~/file`)
}
