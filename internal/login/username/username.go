package username

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strings"

	"raftboard/internal/login/profile"
)

// Default is a legal name for the user of this process.
func Default() string {
	account := "" // a container often runs as a bare number
	if u, err := user.Current(); err == nil {
		account = u.Username
	}
	return nameFor(account, os.Getuid())
}

// nameFor takes the uid -1 on Windows, where a hash keeps the users apart.
func nameFor(account string, uid int) string {
	refused := []string{"", "all", "swarm", "system", "anonymous", "operator"}
	if name := profile.FoldName(account); !slices.Contains(refused, name) {
		return name
	}
	if uid >= 0 {
		return fmt.Sprintf("uid-%d", uid)
	}
	// Windows does not tell Python and Node the domain.
	sum := sha256.Sum256([]byte(account[strings.LastIndex(account, `\`)+1:]))
	return fmt.Sprintf("user-%x", sum[:4])
}
