package transfer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Source is the S3 server that an import reads.
type Source struct {
	Client            *client.Client // without a key
	AccessKey, Secret string
	SessionToken      string // of temporary credentials
}

// defaultRegion is the region with which the first request is signed. A server that needs another one names it.
const defaultRegion = "us-east-1"

// emptySHA256 is the payload hash of a request without a body.
const emptySHA256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// readOnly is the transport to a source. It guarantees that an import never changes anything there.
type readOnly struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t readOnly) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return nil, fmt.Errorf("an import must not send %s to its source", r.Method)
	}
	return t.next.RoundTrip(r)
}

// sourceBucket returns a bucket at the source, or the service itself for "". Without a region, its requests are anonymous.
func (im *importRun) sourceBucket(name, region string) *remote {
	var sign func(*http.Request) *http.Request
	if region != "" {
		sign = func(r *http.Request) *http.Request {
			r.Header.Set("X-Amz-Content-Sha256", emptySHA256)
			return signer.SignV4(*r, im.From.AccessKey, im.From.Secret, im.From.SessionToken, region)
		}
	}
	c := im.From.Client.Through(func(next http.RoundTripper) http.RoundTripper { return readOnly{next} })
	r := newRemote(withGatewayRetries(im.rateLimitedClient(c, sign)), name)
	r.isSource, r.versioned = true, false
	return r
}

// regionOf returns the region that an error response asks for, or "".
func regionOf(err error) string {
	if e, ok := errors.AsType[*client.Error](err); ok {
		region, _ := e.Detail(detailRegion).(string)
		return region
	}
	return ""
}

// connect sends the first request for a bucket, or for the service if the name is "". It returns the bucket with the
// region that the source asks for.
func (im *importRun) connect(ctx context.Context, name, query string) (r *remote, text []byte, h http.Header, err error) {
	region := im.region
	for range 2 {
		r = im.sourceBucket(name, region)
		text, h, err = r.call(ctx, client.Request{Path: r.path() + query})
		wanted := regionOf(err)
		if httpStatusOf(err) == http.StatusMovedPermanently && wanted != "" {
			return r, nil, nil, skipItemError("it is in the region %s: import it separately, with that region's endpoint in --from", wanted)
		}
		if wanted == "" || wanted == region {
			break
		}
		region = wanted
	}
	if name == "" {
		im.region = region
	}
	return r, text, h, err
}

// listedBucket is an entry of ListBuckets.
type listedBucket struct {
	Name         string
	CreationDate time.Time
}

// listSourceBuckets returns the buckets that the key can list, sorted by name.
func (im *importRun) listSourceBuckets(ctx context.Context) (all []listedBucket, err error) {
	for query := ""; len(all) <= meta.BucketsMax*100; {
		_, text, _, err := im.connect(ctx, "", query)
		if err != nil {
			return nil, err
		}
		var page struct {
			XMLName           xml.Name       `xml:"ListAllMyBucketsResult"`
			Buckets           []listedBucket `xml:"Buckets>Bucket"`
			ContinuationToken string
		}
		if xml.Unmarshal(text, &page) != nil {
			return nil, errNotS3
		}
		if all = append(all, page.Buckets...); page.ContinuationToken == "" || len(page.Buckets) == 0 {
			break
		}
		query = "?" + s3utils.QueryEncode(url.Values{"continuation-token": {page.ContinuationToken}})
	}
	slices.SortFunc(all, func(a, b listedBucket) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

var errNotS3 = errors.New("not an S3 API")

// selectBuckets returns the buckets that the user has named, or else all. A named bucket has no CreationDate if the key
// cannot list it.
func (im *importRun) selectBuckets(ctx context.Context) ([]listedBucket, error) {
	all, err := im.listSourceBuckets(ctx)
	e, _ := errors.AsType[*client.Error](err)
	if denied := e != nil && e.Code() == "AccessDenied"; err != nil && (!denied || len(im.Buckets) == 0) {
		return nil, im.explainFirstError(ctx, err)
	}
	if len(im.Buckets) == 0 {
		return all, nil
	}
	var named []listedBucket
	for _, name := range slices.Compact(slices.Sorted(slices.Values(im.Buckets))) {
		b := listedBucket{Name: name}
		if at := slices.IndexFunc(all, func(b listedBucket) bool { return b.Name == name }); at >= 0 {
			b = all[at]
		} else if _, _, _, err := im.connect(ctx, name, "?max-keys=1"); httpStatusOf(err) == http.StatusNotFound {
			return nil, exitcode.Attach(exitcode.NotFound, fmt.Errorf("the source has no bucket %s: without operands, --dry-run lists its buckets", name))
		}
		named = append(named, b)
	}
	return named, nil
}

// explainFirstError names the option that can fix the failure of the first request. It does not wrap err, because the
// usual advice would be about the options for ringbin's own nodes.
func (im *importRun) explainFirstError(ctx context.Context, err error) error {
	at, status := im.From.Client.URL(), httpStatusOf(err)
	e, _ := errors.AsType[*client.Error](err)
	_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, otherName := errors.AsType[x509.HostnameError](err)
	explain := func(code int, advice string) error {
		return exitcode.Attach(code, errors.New(err.Error()+". "+advice))
	}
	switch {
	case ctx.Err() != nil:
		return err
	case otherName:
		return explain(exitcode.Denied, "Give --from with one of the names in the certificate")
	case distrusted:
		return explain(exitcode.Denied, "Give the source's certificate, or that of the authority that signed it, with --from-ca-file")
	case errors.Is(err, http.ErrSchemeMismatch):
		return exitcode.Usagef("from: %s serves plain HTTP: use http://", at)
	case e != nil && e.Code() == errcode.HTTPSOnly:
		return exitcode.Usagef("from: %s requires HTTPS: use https://", at)
	case errors.Is(err, client.ErrTimeout):
		return explain(exitcode.Unavailable, "Check that the source is running at "+at)
	case e != nil && e.Code() == "RequestTimeTooSkewed":
		return explain(exitcode.Denied, "Correct the clock of this machine or of the source")
	case e != nil && isTokenError(e.Code()):
		return explain(exitcode.Denied, "Give the token of the temporary credentials with --from-session-token-file, and renew them if they have expired")
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return explain(exitcode.Denied, "Check --from-access-key and the secret; temporary credentials also need --from-session-token-file. If the key cannot list buckets, name them as operands")
	case errors.Is(err, errNotS3) || status == http.StatusNotFound:
		return exitcode.Usagef("from: %s does not respond like an S3 server: give the URL of its S3 API, not that of its web console", at)
	}
	return explain(exitcode.Failed, "Check that "+at+" is the URL of the S3 API")
}
