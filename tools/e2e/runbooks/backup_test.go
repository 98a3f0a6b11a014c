//go:build deploy

package runbooks

import (
	"os/exec"
	"testing"

	"raftboard/tools/e2e/machines"
)

func TestBackupAndRestore(t *testing.T) {
	c := start(t, "docs/backup.md", "RAFTBOARD_BACKUP_EVERY=2s", "RAFTBOARD_BACKUP_KEEP=100")
	c.wantText(c.follow("Backup, restore and forks"), "default")
	c.follow("Take backups")
	const asBackup = `curl -s -w '%{http_code}' --cacert ` + machines.ProfileAuthority + ` -H "Authorization: Bearer $(<backup.token)" `
	c.wantText(c.Run(asBackup+"https://n1:8972/v1/tokens"), `"ann"`)
	c.wantText(c.Run(asBackup+"-X DELETE https://n1:8972/v1/tokens/aaaaaaaa"), "forbidden")

	rclone, err := exec.LookPath("rclone")
	if err != nil {
		t.Fatalf("%v: run this test with tools/deploy.sh", err)
	}
	// The machines share /run, so a folder there serves as the storage.
	configure := "ln -sf " + machines.Quote(rclone) + " /usr/bin/rclone; rclone config create offsite crypt remote=/run/offsite password=secret"
	c.Run(configure)
	n2 := c.On("n2")
	n2.Eventually("raftboard snapshot inspect $(ls /var/lib/raftboard/backups/*.snap | tail -n 1) | grep ^default")
	n2.Run(configure + "; mkdir -p /etc/cron.d; touch /var/lib/raftboard/backups/unfinished.tmp")
	n2.Run("touch /var/lib/raftboard/backups/older.snap.zst /var/lib/raftboard/backups/older.snap.zst.damaged")
	n2.Follow(c.page, "Copy them off the machines")
	n2.Run(`test "$(rclone lsf offsite:raftboard | grep ^older)" = older.snap.zst`)
	n2.Run(`rm /run/offsite/*/*; sh -c "$(cut -d ' ' -f 7- /etc/cron.d/raftboard-backups)"`)
	c.Eventually("raftboard append facts/count 999")
	c.follow("Choose a backup", "Restore into the same cluster")
	c.wantText(c.Run("echo $backup"), "Z-n2-")
	c.wantData(nodes...)

	c.replaceMachines(nodes...)
	c.Run("rm -r $backup backups before-restore-*")
	c.follow("Choose a backup")
	c.Deploy()
	c.Eventually(`raftboard status | grep -E '^NEWEST BACKUP(   n[123] \S+ ago){3}$'`)
	c.wantText(c.Run("raftboard snapshot restore $backup --new-cluster --dry-run"), "--with-credentials")
	c.follow("Restore into a new cluster")
	c.facts = 1
	c.wantData(nodes...)
}
