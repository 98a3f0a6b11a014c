//go:build medium || long

package blob

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func serveOnLoopback(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// isolate drops the AWS settings of the machine, and points every source of keys at the test's own files and server.
func isolate(t *testing.T, store, roles http.HandlerFunc) (dir, rolesURL string) {
	t.Helper()
	for _, setting := range os.Environ() {
		if name, _, _ := strings.Cut(setting, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	dir, rolesURL = t.TempDir(), serveOnLoopback(t, roles)
	for name, value := range map[string]string{
		"HOME": dir, "AWS_SHARED_CREDENTIALS_FILE": filepath.Join(dir, "credentials"), "AWS_CONFIG_FILE": filepath.Join(dir, "config"),
		"AWS_EC2_METADATA_SERVICE_ENDPOINT": rolesURL, "AWS_ENDPOINT_URL_STS": rolesURL, "AWS_ENDPOINT_URL": serveOnLoopback(t, store), "AWS_REGION": "eu-west-1",
	} {
		t.Setenv(name, value)
	}
	return dir, rolesURL
}

// oneObject is a service that holds one object, with habits that SeaweedFS lacks.
type oneObject struct {
	encrypts, oncePerSecond, expires bool

	mu      sync.Mutex
	data    []byte
	written time.Time
}

func (o *oneObject) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	data := must(io.ReadAll(r.Body))
	switch sum, stated := md5.Sum(data), r.Header.Get("Content-Md5"); {
	case r.Method == http.MethodGet:
		http.ServeContent(w, r, "", o.written, bytes.NewReader(o.data))
	case stated != "" && stated != base64.StdEncoding.EncodeToString(sum[:]):
		http.Error(w, "<Error><Code>BadDigest</Code></Error>", http.StatusBadRequest)
	case o.oncePerSecond && time.Since(o.written) < time.Second:
		w.WriteHeader(http.StatusTooManyRequests)
	default:
		if o.data, o.written = data, time.Now(); o.encrypts {
			sum[0]++
		}
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sum))
		if o.expires {
			w.Header().Set("X-Amz-Expiration", `expiry-date="Fri, 21 Dec 2040 00:00:00 GMT", rule-id="backups"`)
		}
	}
}

func TestABitThatFlipsOnTheWayIsNotAcknowledged(t *testing.T) {
	for _, encrypts := range []bool{false, true} {
		t.Run(fmt.Sprint("encrypts=", encrypts), func(t *testing.T) {
			var service http.Handler = &oneObject{encrypts: encrypts}
			var flipNext atomic.Bool
			link := func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPut && flipNext.Swap(false) {
					data := must(io.ReadAll(r.Body))
					data[0] ^= 1
					r.Body = io.NopCloser(bytes.NewReader(data))
				}
				service.ServeHTTP(w, r)
			}
			if os.Getenv("TEST_S3") != "" && !encrypts {
				service = httputil.NewSingleHostReverseProxy(must(url.Parse(os.Getenv("AWS_ENDPOINT_URL"))))
				t.Setenv("AWS_ENDPOINT_URL", serveOnLoopback(t, link))
			} else {
				isolate(t, link, http.NotFound)
				t.Setenv("TEST_S3", "s3://bucket")
			}
			s, ctx, data := testStore(t), t.Context(), []byte("some bytes")
			for _, want := range []error{nil, errGarbled} {
				flipNext.Store(want != nil)
				w := s.Create(ctx, "part", int64(len(data)))
				wantError(t, errors.Join(w.Write(ctx, data), w.Wait(ctx)), want)
			}
			flipNext.Store(true)
			wantError(t, s.Put(ctx, "manifest", data), nil) // the store refuses the first try
			if got := must(s.Get(ctx, "manifest")); !bytes.Equal(got, data) {
				t.Errorf("the store has %q", got)
			}
		})
	}
}

func TestASecondWriteWaitsForABucketThatTakesOneASecond(t *testing.T) {
	isolate(t, (&oneObject{oncePerSecond: true}).ServeHTTP, http.NotFound)
	s := must(Open("s3://bucket"))
	for range 2 {
		wantError(t, s.Put(t.Context(), "marker", []byte("a")), nil)
	}
}

func TestALifecycleRuleIsNoticed(t *testing.T) {
	for _, expires := range []bool{false, true} {
		isolate(t, (&oneObject{expires: expires}).ServeHTTP, http.NotFound)
		s := must(Open("s3://bucket"))
		if wantError(t, s.Put(t.Context(), "a", []byte("a")), nil); s.Expires() != expires {
			t.Errorf("got %v, want %v", s.Expires(), expires)
		}
	}
}

// With keys and a region, signing a URL shows where a request would go, and sends nothing.
func TestAGivenEndpointIsUsedAsGiven(t *testing.T) {
	isolate(t, http.NotFound, http.NotFound)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	for _, c := range []struct{ bucket, host string }{
		{"files", "s3.eu-west-1.amazonaws.com"}, {"our.files", "s3.eu-west-1.amazonaws.com"}, {"our.files", "s3.dualstack.eu-west-1.amazonaws.com"},
		{"files", "s3.xx-new-1.amazonaws.com:8443"}, {"files", "s3-accelerate.amazonaws.com"}, {"files", "s3.example.com"},
	} {
		t.Setenv("AWS_ENDPOINT_URL", "https://"+c.host)
		signed := must(must(openBucket(c.bucket)).core.PresignedGetObject(t.Context(), c.bucket, "a", time.Minute, nil))
		if strings.TrimPrefix(signed.Host, c.bucket+".") != c.host {
			t.Errorf("%v: requests go to %s", c, signed.Host)
		}
	}
}

// serveRoles is a metadata service. The id of a role's key is the last part of its path.
func serveRoles(w http.ResponseWriter, r *http.Request) {
	switch last := filepath.Base(r.URL.Path); last {
	case "token", "security-credentials":
		_, _ = io.WriteString(w, "machine")
	case "machine", "container":
		_, _ = fmt.Fprintf(w, `{"Code": "Success", "AccessKeyId": %q, "SecretAccessKey": "hush", "Expiration": "2100-01-01T00:00:00Z"}`, last)
	default:
		w.WriteHeader(http.StatusForbidden)
	}
}

func TestANodeNamesItsIdentityAndNeverFallsToAnother(t *testing.T) {
	const keys = "\naws_access_key_id = file\naws_secret_access_key = hush\n"
	for _, c := range []struct{ settings, file, signer, says string }{ // without a signer, no request may arrive
		{"AWS_ACCESS_KEY_ID=variable AWS_SECRET_ACCESS_KEY=hush AWS_PROFILE=prod", "[prod]" + keys, "variable", "overrides AWS_PROFILE"},
		{"AWS_PROFILE=prod", "[prod]" + keys, "file", "the profile prod"},
		{"", "[default]" + keys, "file", "the profile default"},
		{"AWS_PROFILE=prod", "[prod]\nregion = eu-west-1", "machine", "the role of the machine"},
		{"", "[prod]" + keys, "machine", "the role of the machine"},
		{"AWS_CONTAINER_CREDENTIALS_FULL_URI=ROLES/container", "", "container", "the role of the container"},
		{"AWS_EC2_METADATA_DISABLED=true", "", "nobody", "anonymous"},
		{"AWS_PROFILE=prud", "[prod]" + keys, "", "the profile prud, which is in neither"},
		{"AWS_PROFILE=prod", "[prod]\nrole_arn = other", "", "role_arn"},
		{"", "[default]\naws_secret_access_key = hush", "", "cannot sign in"},
		{"", "[default]\nhush\n", "", "has a line"},
		{"AWS_CONTAINER_CREDENTIALS_FULL_URI=ROLES/refused", "", "", "cannot sign in"},
		{"AWS_WEB_IDENTITY_TOKEN_FILE=FILE AWS_ROLE_ARN=pod", "", "", "the role pod"},
	} {
		t.Run(c.says, func(t *testing.T) {
			var signer atomic.Value
			signer.Store("")
			dir, roles := isolate(t, func(w http.ResponseWriter, r *http.Request) {
				signer.Store("nobody")
				if _, credential, signed := strings.Cut(r.Header.Get("Authorization"), "Credential="); signed {
					signer.Store(strings.Split(credential, "/")[0])
				}
				new(oneObject).ServeHTTP(w, r)
			}, serveRoles)
			file := filepath.Join(dir, "credentials")
			wantError(t, os.WriteFile(file, []byte(c.file), 0o600), nil)
			for setting := range strings.FieldsSeq(c.settings) {
				name, value, _ := strings.Cut(setting, "=")
				t.Setenv(name, strings.NewReplacer("ROLES", roles, "FILE", file).Replace(value))
			}
			s := must(Open("s3://bucket"))
			err := s.Put(t.Context(), "a", []byte("a"))
			said := fmt.Sprint(s.Identity(), "; ", err)
			if signer.Load() != c.signer || (err != nil) != (c.signer == "") || !strings.Contains(said, c.says) || strings.Contains(said, "hush") {
				t.Errorf("the signer is %q, want %q; the node says: %s", signer.Load(), c.signer, said)
			}
		})
	}
}
