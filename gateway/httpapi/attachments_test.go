package httpapi_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"raftboard/transport/clustertest"
)

const (
	takesFiles = "Raftboard-Attachments: true"
	downloadA  = "GET /download?ref=facts/a&name=a"
)

// files is the member of a write that attaches this upload.
func (r *reply) files() string {
	file, _ := json.Marshal(r.get("attachment"))
	return fmt.Sprintf(`"attachments":[%s]`, file)
}

func (c *session) upload(name, content string) string {
	c.t.Helper()
	return c.call(200, "POST /uploads?name="+url.QueryEscape(name), content).files()
}

func (c *session) appendFiles(files string) {
	c.t.Helper()
	c.call(200, "POST /append/facts/a?envelope", `{"value":1,`+files+`}`)
}

func (r *reply) wantBody(want string) *reply {
	r.t.Helper()
	if r.body != want {
		r.t.Fatalf("got %d bytes, %.40q; want %d bytes, %.40q", len(r.body), r.body, len(want), want)
	}
	return r
}

func TestEveryWriteAttachesFiles(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c = c.with(takesFiles)
		files := c.upload("a", "hello")
		shown := fmt.Sprintf(`"attachments":[{"name":"a","size":5,"sha256":"%x","ticket":null}]`, sha256.Sum256([]byte("hello")))
		write := func(key, line, body string, headers ...string) *reply {
			t.Helper()
			r := c.call(200, line, strings.ReplaceAll(body, "FILES", files), headers...)
			c.call(200, "GET /keys/"+key, "").want("{" + shown + "}")
			return r
		}
		claim := func(key string) *reply { return c.call(200, "POST /claims", `{"key":"`+key+`"}`) }
		write("draft", "PUT /keys/draft?envelope", `{"value":1,FILES}`)
		write("draft@2", "PUT /keys/draft?envelope", `{"value":[1, 2],FILES}`, "If-Match: 1")
		c.call(200, "GET /keys/draft?raw", "").wantBody("[1, 2]")
		write("draft@3", "POST /txn", `{"ops":[{"set":{"key":"draft","if_version":2,"value":1,FILES}}]}`)
		write("facts/a", "POST /append/facts/a?envelope", `{"value":null,FILES}`)
		write("facts/b", "POST /txn", `{"ops":[{"append":{"key":"facts/b","value":1,FILES}}]}`)
		write("claims/a", "POST /items", `{"key":"claims/a","value":1,FILES}`)
		write("claims/b", "POST /items", `{"items":[{"key":"claims/b","value":1,FILES},{"key":"claims/c","value":1,"needs":["claims/a"]}]}`)
		write("claims/c@2", "POST /items/edit", `{"key":"claims/c",FILES}`)
		write("claims/c@3", "POST /items/edit", `{"key":"claims/c","value":2}`)
		c.call(200, "POST /items/edit", `{"key":"claims/c","attachments":[]}`)
		c.call(200, "GET /keys/claims/c", "").want(`{"value":2,"attachments":null}`)

		next := write("claims/a@2", claim("claims/a").leaseRoute("complete"), `{"next":"claims/*",FILES}`).want(`{"claim":{"key":"claims/b","has_attachments":true}}`)
		write("claims/b@2", "POST /claims/finish", `{"items":[{"lease":"`+next.text("claim.lease")+`","complete":{FILES}}]}`)
		c.call(200, "GET /attachments?item=claims/c", "").want(`{"rows":[{"ref":"claims/a@2","prerequisite":"claims/a",` + shown + `}]}`)
		write("claims/c", claim("claims/c").leaseRoute("complete"), `{"result":1,FILES}`)
		held := claim("claims/d")
		write("claims/d", "POST /txn?lease="+held.text("lease"), `{"ops":[{"complete":{"key":"claims/d","generation":`+held.text("generation")+`,FILES}}]}`)

		c.call(200, "GET /results?pattern=claims/a", "").want(`{"results":[{"input_ref":"claims/a@1","input_attachments":[{"name":"a"}],` + shown + `}]}`)
		c.call(200, "GET /events?values&pattern=facts/b&kind=append", "").want(`{"events":[{` + shown + `}]}`)
		c.call(200, "GET /stats", "").want(`{"attachment_bytes":5}`)
		c.call(200, "GET /v1/cluster", "").want(`{"nodes":[{"attachments":{"files":1,"bytes":5,"problem":null}}]}`)

		c.call(404, "POST /append/facts/a?envelope", `{"value":1,`+shown+`}`).want(`{"field":"ticket"}`)
		c.call(400, "POST /append/facts/a?envelope", `{`+files+`}`).want(`{"field":"value"}`)
		c.call(400, "POST /append/facts/a?envelope&text", `x`).want(`{"field":"text"}`)
		c.call(400, "POST /append/facts/a?envelope", ``)
		c.call(400, "GET /attachments", "")
	})
}

func TestAWorkerWithoutTheHeaderLearnsWhyItGetsNothing(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		files := c.upload("a", "x")
		c.call(200, "POST /items", `{"items":[{"key":"claims/a","value":1,`+files+`},{"key":"claims/b","value":1,`+files+`}]}`)
		c.call(200, "POST /claims", `{"next":"claims/*"}`, takesFiles).want(`{"key":"claims/a"}`)
		const why = `{"hint":"~` + takesFiles + `"}`
		for _, body := range []string{`{"next":"claims/*"}`, `{"next":"claims/*","wait_ms":100}`, `{"key":"claims/b"}`} {
			c.call(409, "POST /claims", body).want(why)
		}
		c.call(409, "POST /claims/batch", `{"next":"claims/*","count":2}`).want(why)
		c.call(200, c.call(200, "POST /claims", `{"key":"claims/c"}`).leaseRoute("complete"), `{"next":"claims/*"}`).want(`{"claim":{"outcome":"timeout"}}`)
		c.call(200, "POST /tools/bb_claim", `{"next":"claims/*"}`).want(`{"text":"~file: a (1 bytes)"}`)
		c.call(200, "POST /tools/bb_read", `{"key":"claims/b","file":"a"}`).want(`{"text":"~\nx\n"}`)
	})
}

func TestAnUploadInPiecesOutlivesItsNode(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(_ *testing.T, c *session) {
		const piece = 70_000
		content := strings.Repeat("[[[[[[[[[\x00\xff", 400_000) // larger and deeper than any other body may be
		line := fmt.Sprintf("PUT /uploads?name=a&size=%d&resume=", len(content))
		c.call(200, line, "").want(`{"stored":0,"attachment":null}`)
		resume := c.call(200, line, content[:piece]).text("resume")
		c.call(200, line+resume, content[piece:2*piece])
		c.Kill(0)
		time.Sleep(10 * time.Second)
		c = c.at(1)
		resume = c.call(200, line+resume, content[piece:2*piece]).want(`{"stored":140000}`).text("resume")
		c.appendFiles(c.at(2).call(200, line+resume, content[2*piece:]).files())
		c.call(200, downloadA, "").wantBody(content)
		c.call(404, line+resume, "").want(`{"field":"resume"}`)
	})
}

// pausingReader pauses before each 40 KiB, which is just above the least rate if the pause is 20 seconds.
type pausingReader struct {
	io.Reader
	pause time.Duration
	read  int
}

func (r *pausingReader) Read(p []byte) (int, error) {
	const step = 40 << 10
	if r.read%step == 0 {
		time.Sleep(r.pause)
	}
	n, err := r.Reader.Read(p[:min(len(p), step-r.read%step)])
	r.read += n
	return n, err
}

// put uploads a body only after the node has asked for it, and returns the status.
func (c *session) put(body io.Reader, length int64) int {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), "PUT", c.URL(0)+"/v1/boards/default/uploads?name=a", body)
	must(c.t, err)
	req.ContentLength, req.Header["Expect"] = length, []string{"100-continue"}
	link := c.HTTP.Transport.(*http.Transport).Clone()
	link.ExpectContinueTimeout = time.Minute
	defer link.CloseIdleConnections()
	resp, err := link.RoundTrip(req)
	must(c.t, err)
	must(c.t, resp.Body.Close())
	return resp.StatusCode
}

func TestABadUploadIsRefusedBeforeItsBody(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for length, want := range map[int64]int{5<<30 + 1: 413, -1: 411} {
			body := strings.NewReader("x")
			if status := c.put(body, length); status != want || body.Len() == 0 {
				t.Errorf("a length of %d got %d, with %d bytes unsent", length, status, body.Len())
			}
		}
		c.call(200, "POST /v1/boards", `{"board":"small","max_attachment_bytes":"1KiB"}`)
		c.call(200, "GET /v1/boards/small/settings", "").want(`{"max_attachment_bytes":1024}`)
		c.call(413, "PUT /v1/boards/small/uploads?name=a&size=1025", "").want(`{"limit":1024}`)
		for _, query := range []string{"name=../a", "name=a&size=1", "name=a&size=0", "name=a&resume=r", ""} {
			c.call(400, "PUT /uploads?"+query, "xy")
		}
		for header, status := range map[string]int{"Content-Type: multipart/form-data; boundary=b": 415, "Content-Encoding: gzip": 415,
			"Content-Range: bytes 1-1/2": 400, "Origin: https://other.example": 403, "Sec-Fetch-Site: cross-site": 403} {
			c.call(status, "POST /uploads?name=a", "x", header)
		}
	})
}

func TestADownloadServesRangesAndNeverAPage(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const content = "<html>6789"
		tag := fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(content)))
		c.appendFiles(c.upload("a", content))
		c.call(200, downloadA, "").wantBody(content).wantHeader("ETag", tag).wantHeader("Raftboard-Ref", "facts/a@1").
			wantHeader("Content-Type", "application/octet-stream").wantHeader("X-Content-Type-Options", "nosniff").
			wantHeader("Content-Security-Policy", "default-src 'none'; sandbox")
		for _, span := range []string{"7-", "-3", "7-9", "7-9223372036854775807"} {
			c.call(206, downloadA, "", "Range: bytes="+span, "If-Range: "+tag).wantBody("789").wantHeader("Content-Range", "bytes 7-9/10")
		}
		c.call(206, downloadA, "", "Range: bytes=0-0").wantBody("<")
		for _, ignored := range []string{"1-2,4-5", "3-1", "-", "x"} {
			c.call(200, downloadA, "", "Range: bytes="+ignored).wantBody(content)
		}
		c.call(200, downloadA, "", "Range: bytes=7-", `If-Range: "other"`).wantBody(content)
		c.call(416, downloadA, "", "Range: bytes=10-").wantHeader("Content-Range", "bytes */10")
		c.call(304, downloadA, "", "If-None-Match: "+tag)
		c.call(412, downloadA, "", `If-Match: "other"`)
		c.call(200, strings.Replace(downloadA, "GET", "HEAD", 1), "").wantHeader("Content-Length", "10")
		c.call(404, downloadA+"b", "").want(`{"field":"name"}`)

		for _, name := range []string{`a"; filename="b.html`, "Übung 100%.txt"} {
			c.appendFiles(c.upload("pages/"+name, ""))
			r := c.call(200, "GET /download?ref=facts/a&name=pages/"+url.QueryEscape(name), "", "Range: bytes=0-0").wantBody("")
			if kind, params, _ := mime.ParseMediaType(r.Header.Get("Content-Disposition")); kind != "attachment" || params["filename"] != name {
				t.Errorf("%s is saved as %s %v", name, kind, params)
			}
		}
	})
}

func TestADownloadWaitsForItsTurnUnderTheRateLimit(t *testing.T) {
	t.Parallel()
	runAtOneCallASecond(t, func(_ *testing.T, c *session) {
		files := c.upload("a", "x")
		time.Sleep(time.Second)
		c.appendFiles(files)
		time.Sleep(time.Second)
		c.call(200, downloadA, "").wantBody("x")
	})
}

// inBothVersions runs a test over HTTP/1.1 and HTTP/2, which differ in their deadlines and in how a response breaks off.
func inBothVersions(t *testing.T, test func(*testing.T, *session)) {
	run(t, test)
	runSecured(t, func(t *testing.T, n *securedNode) {
		n.operator.HTTP.Transport.(*http.Transport).ForceAttemptHTTP2 = true
		if r := n.operator.call(200, "GET /v1/whoami", ""); r.ProtoMajor != 2 {
			t.Fatal(r.Proto)
		}
		test(t, n.operator)
	})
}

func TestALostFileIsNeverAShortOne(t *testing.T) {
	t.Parallel()
	inBothVersions(t, func(t *testing.T, c *session) {
		content := strings.Repeat("x", 600_000)
		c.appendFiles(c.upload("a", content))
		c.DamageAttachments()
		resp := c.open(downloadA, "")
		got, err := io.Copy(io.Discard, resp.Body)
		if _ = resp.Body.Close(); err == nil || got == 0 {
			t.Fatalf("%d bytes came, and then %v", got, err)
		}
		c.call(500, downloadA, "", fmt.Sprintf("Range: bytes=%d-", got)).want(`{"code":"attachment_lost","field":"damaged","message":"~\"a\" of facts/a@1"}`).
			wantHeader("Content-Disposition", "").wantHeader("Content-Range", "")
		c.upload("again", content)
		c.call(200, downloadA, "").wantBody(content)
		must(t, os.Rename(c.AttachmentsDir, c.AttachmentsDir+".away"))
		c.call(503, downloadA, "").want(`{"code":"store_unavailable"}`)
	})
}

func TestAFileMayTravelSlowlyButNotStall(t *testing.T) {
	t.Parallel()
	inBothVersions(t, func(t *testing.T, c *session) {
		content := strings.Repeat("x", 100_000)
		if status := c.put(&pausingReader{Reader: strings.NewReader(content), pause: 20 * time.Second}, int64(len(content))); status != 200 {
			t.Errorf("a slow upload got %d", status)
		}
		silent, _ := io.Pipe()
		defer func() { _ = silent.Close() }()
		if status := c.put(silent, 10); status != 503 {
			t.Errorf("a stalled upload got %d", status)
		}
		c.appendFiles(c.upload("a", strings.Repeat(content, 60))) // more than the buffers on the way hold
		for pause, arrives := range map[time.Duration]bool{20 * time.Second: true, 35 * time.Second: false} {
			resp := c.open(downloadA, "")
			_, _ = io.CopyN(io.Discard, &pausingReader{Reader: resp.Body, pause: pause}, 100_000) // the next read fails too
			if _, err := io.Copy(io.Discard, resp.Body); (err == nil) != arrives {
				t.Errorf("a download with pauses of %v: %v", pause, err)
			}
			_ = resp.Body.Close()
		}
	})
}

func TestAFormDownloadsWithItsTokenAndDoesNothingElse(t *testing.T) {
	t.Parallel()
	runSecured(t, func(t *testing.T, n *securedNode) {
		n.operator.appendFiles(n.operator.upload("a", "private"))
		token := func(keys string) string {
			return n.operator.call(200, "POST /v1/tokens", `{"principal":"bob","keys":["`+keys+`"]}`).text("token")
		}
		const form = "POST /download?ref=facts/a&name=a"
		own, good := n.stranger.URL(0), token("facts/*")
		for i, test := range []struct {
			status              int
			line, token, origin string
		}{
			{200, form, good, own},
			{403, form, good, "https://other.example"},
			{403, form, token("claims/*"), own},
			{401, form, "", own},
			{401, form + "&access_token=" + good, "", own},
			{401, "POST /uploads?name=a", good, own},
			{401, "POST /append/facts/download?text", good, own},
		} {
			resp := n.stranger.open(test.line, "access_token="+test.token, "Content-Type: application/x-www-form-urlencoded", "Origin: "+test.origin)
			body, _ := io.ReadAll(resp.Body)
			if _ = resp.Body.Close(); resp.StatusCode != test.status || (string(body) == "private") != (test.status == 200) {
				t.Errorf("form %d got %d: %s", i, resp.StatusCode, body)
			}
		}
	})
}

func TestAFailedAttemptKeepsItsFilesAndTheirExecutableBit(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		files := c.call(200, "POST /uploads?name=a", "report").want(`{"takes_executable":true}`).files()
		c.call(200, "POST /items", `{"key":"claims/a","value":1}`)
		held := c.call(200, "POST /claims", `{"key":"claims/a"}`)
		c.call(200, held.leaseRoute("fail"), `{"reason":"red"}`)
		c.call(404, "GET /attachments?ref=claims/a@failed", "")
		c.call(400, held.leaseRoute("failed-files"), `{"attachments":[]}`)
		c.call(200, held.leaseRoute("failed-files"), "{"+strings.Replace(files, "{", `{"executable":true,`, 1)+"}")
		c.call(200, "GET /attachments?ref=claims/a@failed", "").want(`{"rows":[{"attachments":[{"executable":true,"ticket":null}]}]}`)
		c.call(200, "GET /logs?key=claims/a", "").want(`{"attempts":[{"failed_files":1}]}`)
		c.call(200, "GET /download?ref=claims/a@failed&name=a", "").wantBody("report")
	})
}
