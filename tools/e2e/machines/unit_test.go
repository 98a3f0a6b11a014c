//go:build deploy

package machines_test

import (
	"testing"

	"raftboard/tools/e2e/machines"
)

func TestTheUnitRestartsACrashedNodeButNotAMisconfiguredOne(t *testing.T) {
	t.Parallel()
	m := machines.New(t, "n1").On("n1")
	refuses(t, m, "systemctl start raftboard", "status=2") // the packaged settings choose nothing
	refuses(t, m, "systemctl is-active raftboard", "failed")

	m.Run(`printf 'RAFTBOARD_%s\n' AUTH=off BOOTSTRAP_EXPECT=1 >>/etc/raftboard/raftboard.env
		for i in {1..6}; do systemctl restart raftboard; done`)
	m.Run("rm -f /usr/bin/kill; systemctl reload raftboard") // as without procps
	m.Eventually("journalctl | grep SIGHUP")

	m.Run(`sed -i 's/^RestartSec=.*/RestartSec=0.1/' /usr/lib/systemd/system/raftboard.service
		cp /var/lib/standins/pid killed; systemctl kill -s QUIT raftboard`) // Go ends as it does after a panic
	m.Eventually("[[ $(</var/lib/standins/pid) != $(<killed) ]]; raftboard status --check")
}
