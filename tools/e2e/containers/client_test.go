//go:build deploy

package containers

// The checks in this file see a cluster as its clients do. They need alice.token and ca.crt on the workstation.

// checkAccess connects to a node on loopback and without the nodes' names, as through a published or forwarded port.
func (s *site) checkAccess(machine, container string) {
	s.t.Helper()
	s.workstation.Run("cp alice.token ca.crt /run")
	wantText(s.t, s.On(machine).Run(`cat /proc/$(</run/containers/`+container+`/pid)/status
		echo 127.0.0.1 localhost >hosts
		unshare --mount bash -ec 'mount --bind hosts /etc/hosts
			raftboard board create $HOSTNAME --cacert /run/ca.crt --token-file /run/alice.token --timeout 1m'
		get() { curl -sS --cacert /run/ca.crt -o /dev/null -w "$1 %{http_code}\n" "https://localhost:8972$2" "${@:3}"; }
		get dashboard /ui/
		get stranger /v1/whoami
		get alice /v1/whoami -H "Authorization: Bearer $(</run/alice.token)"`),
		"Uid:\t65532", "CapEff:\t0000000000000000", "stranger 401", "alice 200", "dashboard 200")
}

// whileWriting fails if any write fails during the action. A command gives up after a few seconds without a leader,
// which a stall of the machine can cause, so a write that is known not to have happened gets five tries.
func (s *site) whileWriting(action func()) {
	s.t.Helper()
	s.workstation.Run(`raftboard token create writer --role worker,orchestrator >writer.token
		(
			until [[ -e stop ]]; do
				((++count))
				for try in {1..5}; do
					answer=$(raftboard append facts/count $count --token-file writer.token 2>&1) && break
					echo "$answer"
					[[ $answer == *'nothing was done'* && $try != 5 ]] || touch failed
				done
				sleep 0.3
			done
			echo $count >written
		) &>/run/writer.log &`)
	action()
	s.run(`touch stop; until [[ -s written ]]; do sleep 0.1; done; [[ ! -e failed ]]`)
	s.checkWrites()
}

// checkWrites waits for three healthy voters, and finds each write of whileWriting applied exactly once.
func (s *site) checkWrites() {
	s.t.Helper()
	s.awaitThreeVoters()
	s.run(`read -r count <written; set -x; [[ $(raftboard get facts/count -o 'template={{.version}}') == "$count" ]]`)
}

func (s *site) awaitThreeVoters() {
	s.t.Helper()
	s.run(`until [[ $(raftboard status --check | tee -a /run/status.log) == OK*3/3* ]]; do sleep 0.5; done`)
}
