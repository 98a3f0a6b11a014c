package blob

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

type bucket struct {
	core         *minio.Core
	name, prefix string
}

func openBucket(location string) (*bucket, error) {
	name, prefix, _ := strings.Cut(location, "/")
	if err := s3utils.CheckValidBucketName(name); err != nil || strings.Contains(name, ":") {
		return nil, errors.New("s3:// must be followed by the name of a bucket, without a host or keys")
	}
	endpoint, err := url.Parse(cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com"))
	if err != nil || endpoint.Scheme != "http" && endpoint.Scheme != "https" || strings.Trim(endpoint.Path, "/") != "" {
		return nil, errors.New("AWS_ENDPOINT_URL must be a URL without a path, such as https://s3.example.com:9000")
	}
	options := &minio.Options{Secure: endpoint.Scheme == "https", Region: cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")), MaxRetries: 3}
	if options.Transport, err = httpTransport(options.Secure); err != nil {
		return nil, err
	}
	if options.Creds, err = awsCredentials(); err != nil {
		return nil, err
	}
	core, err := minio.NewCore(endpoint.Host, options)
	return &bucket{core, name, strings.Trim(prefix, "/")}, err
}

func awsCredentials() (*credentials.Credentials, error) {
	id, secret := os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	switch {
	case id != "" && secret != "":
		return credentials.NewStaticV4(id, secret, os.Getenv("AWS_SESSION_TOKEN")), nil
	case id != "" || secret != "":
		return nil, errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set")
	}
	role := &credentials.IAM{Client: &http.Client{Timeout: 3 * time.Second}}
	return credentials.NewChainCredentials([]credentials.Provider{&credentials.FileAWSCredentials{}, role}), nil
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

// put makes one plain request. The library's multipart uploads take much memory, and some stores reject its checksums.
func (b *bucket) put(ctx context.Context, name string, size int64, data io.Reader) error {
	_, err := b.core.PutObject(ctx, b.name, path.Join(b.prefix, name), data, size, "", "", minio.PutObjectOptions{DisableContentSha256: true})
	return translate(err)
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
