//go:build deploy

package machines_test

import (
	"testing"

	"raftboard/deploy/internal/machines"
)

func TestTheDeployPageGivesThreeSecuredNodes(t *testing.T) {
	t.Parallel()
	n := machines.SecuredCluster(t)
	n.On("n2").Run("systemctl reload raftboard; systemctl restart raftboard")
	n.On("n1").Destroy()
	n.Add("n1").Run("test ! -e /var/lib/raftboard")
	n.On("workstation").Eventually(`raftboard append facts/hello '"world"'`)
}
