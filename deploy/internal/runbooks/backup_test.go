//go:build deploy

package runbooks

import (
	"testing"

	"raftboard/deploy/internal/machines"
)

func TestBackupAndRestore(t *testing.T) {
	c := start(t, "docs/backup.md")
	c.follow("Take backups")
	const asBackup = `curl -s -w '%{http_code}' --cacert ` + machines.ProfileAuthority + ` -H "Authorization: Bearer $(<backup.token)" `
	c.wantText(c.Run(asBackup+"https://n1:8972/v1/tokens"), `"ann"`)
	c.wantText(c.Run(asBackup+"-X DELETE https://n1:8972/v1/tokens/aaaaaaaa"), "forbidden")
	c.Eventually("raftboard append facts/count 999")
	c.follow("Choose a backup", "Restore into the same cluster")
	c.wantData(nodes...)

	c.replaceMachines(nodes...)
	c.Deploy()
	c.wantText(c.Run("raftboard snapshot restore $backup --new-cluster --dry-run"), "--with-credentials")
	c.follow("Choose a backup", "Restore into a new cluster")
	c.facts = 1
	c.wantData(nodes...)
}
