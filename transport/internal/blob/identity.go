package blob

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"
)

const (
	roleTimeout  = 3 * time.Second
	anonymousFor = 30 * time.Second // before a node without an identity looks for one again
)

// identity signs in to a bucket with the first source of keys that is set up. The library's own chain of sources would hide a
// failure of that source and go on to the next, and so sign in as somebody else. The library never calls these methods
// concurrently.
type identity struct {
	settled        *keySource // the chosen source; nil until it has given keys
	anonymousUntil time.Time
	text           atomic.Value // a string that says as whom the node signs in, and why
}

type keySource struct {
	credentials.Provider
	text    string // which identity it is, and why
	guessed bool   // no setting names this source; it is only the last resort
}

func (i *identity) IsExpired() bool {
	if i.settled != nil {
		return i.settled.IsExpired()
	}
	return time.Now().After(i.anonymousUntil)
}

func (i *identity) Retrieve() (credentials.Value, error) { return i.RetrieveWithCredContext(nil) }

func (i *identity) RetrieveWithCredContext(cc *credentials.CredContext) (keys credentials.Value, err error) {
	source := i.settled
	if source == nil {
		if source, err = chooseKeySource(); err != nil {
			return keys, err
		}
	}
	keys, err = source.RetrieveWithCredContext(cc)
	if err == nil && keys.AccessKeyID == "" {
		err = errors.New("it has no keys, and raftboard assumes no role_arn; give it keys or a credential_process")
	}
	if err != nil && source.guessed && i.settled == nil { // a store in a private network may need no keys
		i.text.Store("anonymous, because no keys, profile or role were found")
		i.anonymousUntil = time.Now().Add(anonymousFor)
		return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
	}
	i.text.Store(source.text)
	if err != nil {
		return keys, fmt.Errorf("the node cannot sign in: %w", err)
	}
	i.settled = source
	return keys, nil
}

func chooseKeySource() (*keySource, error) {
	profile := os.Getenv("AWS_PROFILE")
	if id := os.Getenv("AWS_ACCESS_KEY_ID"); id != "" {
		text := "the key in AWS_ACCESS_KEY_ID, which ends in " + id[max(len(id)-4, 0):]
		if profile != "" {
			text += " and overrides AWS_PROFILE"
		}
		return &keySource{text: text, Provider: &credentials.Static{Value: credentials.Value{AccessKeyID: id,
			SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: os.Getenv("AWS_SESSION_TOKEN"), SignerType: credentials.SignatureV4}}}, nil
	}
	settings, err := profileSettings(profile)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(settings, namesIdentity) { // a profile may hold only a region
		return chooseRole(), nil
	}
	text := "the profile default, because neither AWS_ACCESS_KEY_ID nor AWS_PROFILE is set"
	if profile != "" {
		text = "the profile " + profile + ", which AWS_PROFILE names"
	}
	return &keySource{text: text, Provider: &credentials.FileAWSCredentials{}}, nil
}

func namesIdentity(setting string) bool {
	return strings.HasPrefix(setting, "sso_") || slices.Contains([]string{"aws_access_key_id", "aws_secret_access_key", "credential_process", "role_arn"}, setting)
}

// profileSettings lists the names of a profile's settings. Only the default profile, which is "", may be absent.
func profileSettings(profile string) (settings []string, _ error) {
	home, _ := os.UserHomeDir() // a service may have none
	name := cmp.Or(profile, "default")
	found := false
	var paths []string
	for _, f := range []struct{ variable, name string }{{"AWS_SHARED_CREDENTIALS_FILE", "credentials"}, {"AWS_CONFIG_FILE", "config"}} {
		given := os.Getenv(f.variable)
		path := cmp.Or(given, filepath.Join(cmp.Or(home, "~"), ".aws", f.name))
		paths = append(paths, path)
		text, err := os.ReadFile(path)
		// If no setting names the file, it may be unreadable, because a service is often locked out of its home.
		isOptional := profile == "" && given == ""
		if errors.Is(err, fs.ErrNotExist) || err != nil && isOptional {
			continue
		} else if err != nil {
			return nil, err
		}
		file, err := ini.Load(text)
		if err != nil { // the error is left out, because it quotes a line that may hold a secret
			return nil, fmt.Errorf("%s has a line that is neither [PROFILE] nor NAME = VALUE", path)
		}
		for _, section := range file.Sections() {
			if strings.TrimSpace(strings.TrimPrefix(section.Name(), "profile ")) == name {
				settings = append(settings, section.KeyStrings()...)
				found = true
			}
		}
	}
	if !found && profile != "" {
		return nil, fmt.Errorf("AWS_PROFILE names the profile %s, which is in neither %s", profile, strings.Join(paths, " nor "))
	}
	return settings, nil
}

// chooseRole picks the IAM role to sign in with. It looks at the environment variables in the same order as the library.
func chooseRole() *keySource {
	role := &credentials.IAM{Client: &http.Client{Timeout: roleTimeout}}
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		role.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
		return &keySource{Provider: role, text: "the role " + os.Getenv("AWS_ROLE_ARN") + ", because AWS_WEB_IDENTITY_TOKEN_FILE is set"}
	}
	for _, variable := range []string{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI"} {
		if os.Getenv(variable) != "" {
			return &keySource{Provider: role, text: "the role of the container, because " + variable + " is set"}
		}
	}
	if strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		// This source gives no keys, so the node goes on anonymously.
		return &keySource{Provider: &credentials.Static{}, guessed: true}
	}
	role.Endpoint = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
	return &keySource{Provider: role, text: "the role of the machine, because no variable or profile gives keys", guessed: true}
}
