//go:build compat

package compat

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"raftboard/fsm"
)

func TestAReleasedProgramUnderWorkGitOnlyOffersItsResult(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, newBinary)
	c.awaitLevel(fsm.MaxLevel)
	for name, complete := range map[string]string{
		"command": `"$OLD" complete "$RAFTBOARD_KEY" --result "\"result $1\""`,
		"bridge": `"$OLD" mcp <<END
{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-06-18","capabilities":{},"clientInfo":{"name":"test","version":"1"}}}
{"jsonrpc":"2.0","method":"notifications/initialized"}
{"jsonrpc":"2.0","id":2,"method":"tools/call","params":{"name":"bb_finish","arguments":{"lease":"$(sed -n 's/^lease: //p')","action":"complete","content":"result $1"}}}
END`,
	} {
		t.Run(name, func(t *testing.T) {
			dir, home := t.TempDir(), t.TempDir()
			expect := func(script, want string) {
				t.Helper()
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				sh := exec.CommandContext(ctx, "sh", "-ec", script)
				sh.Dir, sh.WaitDelay = dir, time.Second
				sh.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "GIT_CONFIG_NOSYSTEM=1", "RAFTBOARD_AS=w1", "RAFTBOARD_TIMEOUT=1m",
					"RAFTBOARD_ENDPOINTS=" + c.addrs[0], "OLD=" + os.Getenv(oldBinary), "NEW=" + os.Getenv(newBinary), "NAME=" + name, "AGENT=echo $1 >file\n" + complete}
				if out, err := sh.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
					t.Fatalf("%s: %v; want %q in:\n%s", script, err, want, out)
				}
			}
			const work = `"$NEW" work "claims/$NAME*" --git $NAME --check '! grep -s bad file' --until-empty --require-finish --prompt --max-attempts 1 -- sh -ec "$AGENT" sh `
			expect(`git init -q; git -c user.name=Ann -c user.email=ann@example.com commit -q --allow-empty -m Start; "$NEW" post claims/$NAME 1`, "posted")
			expect(work+"bad || true", "the check failed")
			expect(`git diff --exit-code HEAD $NAME; "$NEW" claims --parked`, "claims/"+name)
			expect(`"$NEW" retry claims/$NAME; `+work+"good", "done 1")
			expect(`git show $NAME:file`, "good")
			expect(`"$NEW" results claims/$NAME -o json`, `"result good"`)
		})
	}
}

// The check of the released worker must overlap no other, and each side goes on with the other's conflicts.
func TestAReleasedWorkerSharesABranchWithParallelChecks(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, newBinary)
	c.awaitLevel(fsm.MaxLevel)
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	sh := exec.CommandContext(ctx, "sh", "-exc", `
git config --global user.name Ann; git config --global user.email ann@example.com
git init -q --bare remote; git clone -q remote old; git -C old commit -q --allow-empty -m Start; git -C old push -q; git clone -q remote new
seq 24 | "$NEW" post --from - --format lines --key 'claims/{line}'
agent='n=$(cat); touch $n; test $((n % 4)) = 0 || exit 0; echo $n >>list; sed -i "/^[<=>]/d" list; sort -uo list list'
work() {
	(cd $1; exec "$2" work 'claims/*' --as $1 --git agents -j 3 --until-empty --max-attempts 20 --retry-after 1ms $4 \
		--check "flock -n $3 ~/port git rev-parse HEAD >>~/checked-$1 || touch ~/overlap" -- sh -c "$agent")
}
work old "$OLD" -x &
work new "$NEW" -s --parallel-checks=3
wait $!
test -s checked-old; test -s checked-new; test ! -e overlap
test $(git -C remote rev-list HEAD..agents | grep -c -f ~/checked-old -f ~/checked-new) = 24
test $(git -C remote show agents:list | wc -l) = 6`)
	sh.Dir, sh.WaitDelay = t.TempDir(), time.Second
	sh.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + sh.Dir, "GIT_CONFIG_NOSYSTEM=1", "RAFTBOARD_AS=w1", "RAFTBOARD_TIMEOUT=1m",
		"RAFTBOARD_ENDPOINTS=" + c.addrs[0], "OLD=" + os.Getenv(oldBinary), "NEW=" + os.Getenv(newBinary)}
	if out, err := sh.CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
}
