package blob

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// testStore is a directory, or a bucket under tools/s3.sh.
func testStore(t *testing.T) *Store {
	t.Helper()
	if bucket := os.Getenv("TEST_S3"); bucket != "" {
		return must(Open(bucket + "/" + rand.Text() + "/"))
	}
	return must(Open(t.TempDir() + "/store"))
}

func TestObjectsAreStoredListedAndRemoved(t *testing.T) {
	s, ctx := testStore(t), t.Context()
	_, err := s.Get(ctx, "a/b")
	wantError(t, err, ErrMissing)
	for _, name := range []string{"a/b", "a/b", "ab/c"} {
		wantError(t, s.Put(ctx, name, []byte(name)), nil)
	}
	if got := must(s.List(ctx, "a")); !slices.Equal(got, []Object{{"b", 3}}) {
		t.Errorf("a has %v", got)
	}
	if got := must(s.List(ctx, "")); len(got) != 2 || got[0].Name != "a" || got[1].Name != "ab" {
		t.Errorf("the root has %v", got)
	}
	for range 2 {
		wantError(t, s.Remove(ctx, "a/b"), nil)
	}
	if got := must(s.List(ctx, "a")); len(got) > 0 || string(must(s.Get(ctx, "ab/c"))) != "ab/c" {
		t.Errorf("after the removal, a has %v", got)
	}
}

func TestAStreamIsStoredWholeOrNotAtAll(t *testing.T) {
	s, ctx := testStore(t), t.Context()
	data := bytes.Repeat([]byte("0123456789"), 100_000)
	cut, cancel := context.WithCancel(ctx)
	w := s.Create(cut, "d/cut", int64(len(data)))
	wantError(t, w.Write(ctx, data[:500_000]), nil)
	cancel()
	if w.Wait(ctx) == nil || len(must(s.List(ctx, "d"))) > 0 {
		t.Fatal("half an object was stored")
	}
	w = s.Create(ctx, "d/whole", int64(len(data)))
	wantError(t, errors.Join(w.Write(ctx, data), w.Wait(ctx)), nil)
	r, got := must(s.Read(ctx, "d/whole", 999_993)), make([]byte, 4)
	if wantError(t, r.Fill(ctx, got), nil); string(got) != "3456" {
		t.Errorf("read %q", got)
	}
	wantError(t, r.Fill(ctx, got), ErrShort)
}

func TestADirectoryThatHasGoneIsNeitherEmptyNorMadeAgain(t *testing.T) {
	s, ctx := must(Open(t.TempDir()+"/store")), t.Context()
	wantError(t, errors.Join(s.Put(ctx, "a/b", nil), os.RemoveAll(s.Location)), nil)
	_, get := s.Get(ctx, "a/b")
	_, list := s.List(ctx, "a")
	for _, err := range []error{s.Put(ctx, "a/b", nil), get, list, s.Remove(ctx, "a/b")} {
		wantError(t, err, os.ErrNotExist)
	}
}

func TestMistakesInTheSettingsAreNamedWithoutSecrets(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	for _, c := range []struct{ location, endpoint, secret, want string }{
		{"gs://bucket", "", "hush", "s3://BUCKET/PREFIX"},
		{"s3:/bucket", "", "hush", "s3://BUCKET/PREFIX"},
		{"s3://id:hush@bucket/x", "", "hush", "without a host or keys"},
		{"s3://bucket", "localhost:9000", "hush", "AWS_ENDPOINT_URL"},
		{"s3://bucket", "http://localhost:9000", "", "AWS_SECRET_ACCESS_KEY"},
	} {
		t.Setenv("AWS_ENDPOINT_URL_S3", c.endpoint)
		t.Setenv("AWS_SECRET_ACCESS_KEY", c.secret)
		if _, err := Open(c.location); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAnObjectCanBeRemovedDuringADownload(t *testing.T) {
	d, ctx := &directory{root: t.TempDir()}, t.Context()
	wantError(t, d.put(ctx, "a/b", 1, strings.NewReader("x")), nil)
	download := must(d.get(ctx, "a/b", 0))
	wantError(t, d.remove(ctx, "a/b"), nil)
	_, err := download.Read(make([]byte, 1))
	wantError(t, errors.Join(err, download.Close()), nil)
	_, err = d.get(ctx, "a/b", 0)
	wantError(t, err, ErrMissing)
}
