package blob

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"raftboard/internal/concurrent"
)

var errGarbled = errors.New("it has received other bytes than the node sent")

type bucket struct {
	core         *minio.Core
	name, prefix string
	identity     identity
	expires      atomic.Bool // the last object that was written has an expiry date
	checksums    checksumDemand
}

func openBucket(location string) (*bucket, error) {
	name, prefix, _ := strings.Cut(location, "/")
	if err := s3utils.CheckValidBucketName(name); err != nil || strings.Contains(name, ":") {
		return nil, errors.New("s3:// must be followed by the name of a bucket, without a host or keys")
	}
	given := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
	endpoint, err := url.Parse(cmp.Or(given, "https://s3.amazonaws.com"))
	isHTTP := err == nil && (endpoint.Scheme == "http" || endpoint.Scheme == "https")
	if !isHTTP || strings.Trim(endpoint.Path, "/") != "" {
		return nil, errors.New("AWS_ENDPOINT_URL must be a URL without a path, such as https://s3.example.com:9000")
	}
	options := &minio.Options{Secure: endpoint.Scheme == "https", Region: cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")), MaxRetries: 3}
	if options.Transport, err = httpTransport(options.Secure); err != nil {
		return nil, err
	}
	if (os.Getenv("AWS_ACCESS_KEY_ID") == "") != (os.Getenv("AWS_SECRET_ACCESS_KEY") == "") {
		return nil, errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set")
	}
	b := &bucket{name: name, prefix: strings.Trim(prefix, "/")}
	options.Creds = credentials.New(&b.identity)
	if b.core, err = minio.NewCore(endpoint.Host, options); err == nil && given != "" {
		b.keepHost(endpoint.Host)
	}
	return b, err
}

// keepHost stops the library from replacing a host of Amazon with one from its own table, which a private network may not reach.
func (b *bucket) keepHost(host string) {
	b.core.SetS3EnableDualstack(strings.Contains(host, "dualstack"))
	if !strings.Contains(b.name, ".") { // the library refuses the setting below for such a name
		b.core.SetS3TransferAccelerate(host) // despite its name, it only fixes the host
	}
}

func httpTransport(secure bool) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(secure)
	bundle := os.Getenv("AWS_CA_BUNDLE")
	if err != nil || !secure || bundle == "" {
		return transport, err
	}
	text, err := os.ReadFile(bundle)
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE cannot be read: %w", err)
	}
	transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(text) {
		return nil, errors.New("the file in AWS_CA_BUNDLE has no PEM certificate")
	}
	return transport, nil
}

// put stores an object with one plain request. It avoids the library's multipart uploads, which take much memory, and its
// trailing checksums, which some stores reject. The MD5 of a stream is known only at its end, so put compares it afterwards with
// the ETag that the store returns.
func (b *bucket) put(ctx context.Context, name string, size int64, data io.Reader) error {
	hash := md5.New()
	var info minio.UploadInfo
	var err error
	if whole, is := data.(*bytes.Reader); is {
		_, _ = whole.WriteTo(hash) // neither side can fail
		info, err = b.sendWhole(ctx, name, whole, base64.StdEncoding.EncodeToString(hash.Sum(nil)))
	} else {
		info, err = b.sendStream(ctx, name, size, io.TeeReader(data, hash))
	}
	if err != nil {
		return translate(err)
	}
	b.expires.Store(!info.Expiration.IsZero())
	if strings.EqualFold(info.ETag, hex.EncodeToString(hash.Sum(nil))) {
		return nil
	}
	return b.readBack(ctx, name, hash.Sum(nil)) // with some kinds of encryption, the ETag is no MD5
}

func (b *bucket) send(ctx context.Context, name string, size int64, data io.Reader, md5Base64 string) (minio.UploadInfo, error) {
	moved, _ := ctx.Value(progressKey{}).(progress)
	options := minio.PutObjectOptions{DisableContentSha256: true, Progress: moved}
	return b.core.PutObject(ctx, b.name, path.Join(b.prefix, name), data, size, md5Base64, "", options)
}

// sendWhole sends an object that is in memory, and tries again after a second. Some stores allow only one write a second to each
// name, and the library's own retries are too quick for that.
func (b *bucket) sendWhole(ctx context.Context, name string, data *bytes.Reader, md5Base64 string) (minio.UploadInfo, error) {
	for try := 1; ; try++ {
		info, err := b.send(ctx, name, data.Size(), io.NewSectionReader(data, 0, data.Size()), md5Base64)
		answer := minio.ToErrorResponse(err)
		mayPass := answer.StatusCode == http.StatusTooManyRequests || answer.Code == "SlowDown" || answer.Code == "BadDigest"
		if !mayPass || try == 3 || concurrent.Sleep(ctx, time.Second) != nil {
			return info, err
		}
	}
}

func (b *bucket) readBack(ctx context.Context, name string, sent []byte) error {
	hash := md5.New()
	body, err := b.get(ctx, name, 0)
	if err == nil {
		_, err = io.Copy(hash, body)
		err = errors.Join(err, body.Close())
	}
	if err != nil { // the error is not wrapped, because ErrMissing would blame a file instead of the store
		return errors.New("a new object cannot be read back: " + err.Error())
	}
	if !bytes.Equal(hash.Sum(nil), sent) {
		return errGarbled
	}
	return nil
}

func (b *bucket) get(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	var options minio.GetObjectOptions
	if offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	body, _, _, err := b.core.GetObject(ctx, b.name, path.Join(b.prefix, name), options)
	return body, translate(err)
}

func (b *bucket) list(ctx context.Context, dir string) (objects []Object, _ error) {
	prefix := strings.TrimPrefix(path.Join(b.prefix, dir)+"/", "/")
	for o := range b.core.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix}) {
		if o.Err != nil {
			return nil, translate(o.Err)
		}
		if o.Key != prefix {
			objects = append(objects, Object{path.Base(o.Key), o.Size})
		}
	}
	return objects, ctx.Err() // the library ends a listing silently with its context
}

func (b *bucket) remove(ctx context.Context, name string) error {
	if err := translate(b.core.RemoveObject(ctx, b.name, path.Join(b.prefix, name), minio.RemoveObjectOptions{})); !errors.Is(err, ErrMissing) {
		return err
	}
	return nil
}

func translate(err error) error {
	switch answer := minio.ToErrorResponse(err); {
	case answer.Code == minio.NoSuchKey:
		return ErrMissing
	case answer.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return ErrShort
	case answer.StatusCode == http.StatusInsufficientStorage || strings.Contains(answer.Code, "Quota"):
		return fmt.Errorf("%w: %w", ErrFull, err)
	case answer.Code != "":
		return fmt.Errorf("it answers %s: %s", answer.Code, strings.TrimSuffix(err.Error(), "."))
	}
	return err
}
