package cli

import (
	"strings"
	"time"

	"github.com/spf13/pflag"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

// ScopeFlags say what a new credential may do, and for how long.
type ScopeFlags struct {
	TTL time.Duration

	roles, boards, keys []string
}

// Declare adds the flags. The help of --ttl ends with defaultTTL.
func (f *ScopeFlags) Declare(fs *pflag.FlagSet, defaultTTL string) {
	fs.StringSliceVar(&f.roles, "role", []string{"worker"}, "grant these roles: "+roleWords())
	fs.StringSliceVar(&f.boards, "boards", nil, "allow access to these boards only (default: all)")
	fs.StringSliceVar(&f.keys, "keys", nil, "allow access to keys of these patterns, and to nothing else (default: everything)")
	fs.DurationVar(&f.TTL, "ttl", 0, "expire it after this long, not counting the cluster's downtime (default: "+defaultTTL+")")
}

// Credential is the one that the flags describe.
func (f *ScopeFlags) Credential(principal string) (*boardpb.Credential, error) {
	cred := &boardpb.Credential{Principal: principal, Boards: f.boards, Keys: f.keys}
	for _, word := range f.roles {
		role, known := jsonform.ParseRole(word)
		if !known {
			return nil, exitcode.Usagef("--role worker", "%q is no role: %s", word, roleWords())
		}
		cred.Roles = append(cred.Roles, role)
	}
	return cred, nil
}

func roleWords() string {
	var words []string
	for role := boardpb.Role_ROLE_WORKER; role <= boardpb.Role_ROLE_BACKUP; role++ {
		words = append(words, jsonform.RoleWord(role))
	}
	return strings.Join(words, ", ")
}

// Reaches words the scope of a credential.
func Reaches(c *boardpb.Credential) string {
	if c.AdmitsNodes {
		return "admits nodes"
	}
	boards, keys := "all boards", ""
	if len(c.Boards) > 0 {
		boards = strings.Join(c.Boards, ",")
	}
	if len(c.Keys) > 0 {
		keys = ": " + strings.Join(c.Keys, ",")
	}
	return boards + keys
}

// CredentialState words whether a credential is valid at the board time now.
func CredentialState(c *boardpb.Credential, now int64) string {
	switch {
	case c.RevokedBy != "":
		return "revoked by " + c.RevokedBy
	case jsonform.CredentialState(c, now) == "expired":
		return "expired"
	case c.ExpiresTMs > 0:
		return "holds for " + render.Duration(c.ExpiresTMs-now)
	}
	return "holds"
}

// ForOperators replaces the hint of a refusal to make or revoke a credential. The board's own hint advises the caller to have a
// credential made, which is of no help here.
func (con *Console) ForOperators(err error) error {
	if exitcode.From(err) != exitcode.Forbidden {
		return err
	}
	return Hinted(err, con.Hint("only operators make and revoke credentials, with one that reaches all boards and keys; {token-whoami} shows yours"))
}
