package profile

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strings"
)

// DefaultName is a legal name for the user of this process, for a caller that has no credential and states no name.
// The Python and TypeScript clients follow the same rule, and all are tested with client/testdata/default_names.json.
func DefaultName() string {
	// The account stays empty in a container that runs under a uid without a name.
	account := ""
	if u, err := user.Current(); err == nil {
		account = u.Username
	}
	return nameFor(account, os.Getuid())
}

// nameFor makes the account's name legal. If the result is empty or reserved, it uses the uid. On Windows the uid is -1, so a hash
// of the account keeps the users apart.
func nameFor(account string, uid int) string {
	refused := []string{"", "all", "swarm", "system", "anonymous", "operator"}
	if name := FoldName(account); !slices.Contains(refused, name) {
		return name
	}
	if uid >= 0 {
		return fmt.Sprintf("uid-%d", uid)
	}
	// The hash leaves out the domain, because the Python and TypeScript clients do not learn it from Windows.
	sum := sha256.Sum256([]byte(account[strings.LastIndex(account, `\`)+1:]))
	return fmt.Sprintf("user-%x", sum[:4])
}
