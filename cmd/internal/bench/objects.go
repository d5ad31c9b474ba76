package bench

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/s3"
	"ringbin/storage"
)

// s3TriesMax limits the attempts of the requests that are not measured.
const s3TriesMax = 3

// S3 gives access to a bucket on any S3 server. Requests use the URLs in turn, and have the bucket in their path.
type S3 struct {
	URLs                            []string
	Region, Bucket                  string
	AccessKey, Secret, SessionToken string

	roots *x509.CertPool // see Options.Roots
}

// ReadEnvironment sets the region and the credentials from the environment variables of AWS's tools.
func (s *S3) ReadEnvironment() {
	s.Region = cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"), s3.Region)
	s.AccessKey = os.Getenv("AWS_ACCESS_KEY_ID")
	s.Secret = os.Getenv("AWS_SECRET_ACCESS_KEY")
	s.SessionToken = os.Getenv("AWS_SESSION_TOKEN")
}

// check checks the options. Its errors do not repeat a URL, which may contain a secret.
func (s *S3) check() error {
	for _, address := range s.URLs {
		u, err := url.Parse(address)
		isHTTP := err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
		isBareURL := isHTTP && strings.TrimSuffix(address, "/") == u.Scheme+"://"+u.Host
		if !isBareURL {
			return errors.New("s3-url: expected a URL such as http://127.0.0.1:9000, without a bucket or credentials")
		}
	}

	if s.AccessKey == "" || s.Secret == "" {
		return errors.New("s3-url: requires the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	if err := s3utils.CheckValidBucketName(s.Bucket); s.Bucket != "" && err != nil {
		return fmt.Errorf("s3-bucket: %w", err)
	}
	return nil
}

// randomName returns a name for a bucket or a prefix that nothing else has.
func randomName() string { return "ringbin-bench-" + strings.ToLower(rand.Text()) }

// WithClient calls use with a client of one URL, for the requests that are not measured.
func (s *S3) WithClient(address string, use func(*minio.Client) error) error {
	u, err := url.Parse(address)
	if err != nil {
		return err
	}

	transport := &http.Transport{ResponseHeaderTimeout: loadTimeout, TLSClientConfig: trusting(s.roots)}
	defer transport.CloseIdleConnections()
	c, err := minio.New(u.Host, &minio.Options{
		Creds:        credentials.NewStaticV4(s.AccessKey, s.Secret, s.SessionToken),
		Secure:       u.Scheme == "https",
		Region:       s.Region,
		BucketLookup: minio.BucketLookupPath,
		Transport:    transport,
		MaxRetries:   s3TriesMax,
	})
	if err != nil {
		return err
	}
	return use(c)
}

// CreateBucket creates a bucket with a random name, and sets s.Bucket.
func (s *S3) CreateBucket(ctx context.Context) error {
	name := randomName()
	return s.WithClient(s.URLs[0], func(c *minio.Client) error {
		if err := c.MakeBucket(ctx, name, minio.MakeBucketOptions{Region: s.Region}); err != nil {
			return fmt.Errorf("create a bucket at %s: %w", s.URLs[0], err)
		}
		s.Bucket = name
		return nil
	})
}

// sign returns the URL and the headers of a request for an object. The signature omits the body, as is usual over HTTPS.
func (c *content) sign(w *loadWorker, method string, cid storage.CID) (string, http.Header, error) {
	s := &c.o.S3
	address := strings.TrimSuffix(s.URLs[w.turn%len(s.URLs)], "/") + "/" + s.Bucket + "/" + c.prefix + cid.String()
	req, err := http.NewRequest(method, address, http.NoBody) //nolint:noctx // it is only signed
	if err != nil {
		return "", nil, err
	}

	req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	signed := signer.SignV4(*req, s.AccessKey, s.Secret, s.SessionToken, s.Region)
	return address, signed.Header, nil
}

// putObjectRequest returns a function that uploads one new object, which is named after its CID.
func (c *content) putObjectRequest(w *loadWorker) (send, error) {
	cid, tail, err := c.template.nextContent()
	if err != nil {
		return nil, err
	}

	address, header, err := c.sign(w, http.MethodPut, cid)
	return func(ctx context.Context) error {
		// The server could store an abandoned upload after the cleanup.
		err := c.client.upload(context.WithoutCancel(ctx), http.MethodPut, address, header, c.template.head, tail)
		return c.recordStored(cid, err)
	}, err
}

// getObjectRequest returns a function that downloads one random object.
func (c *content) getObjectRequest(w *loadWorker) (send, error) {
	cid := c.cidAt(c.choose(w.rng))
	address, header, err := c.sign(w, http.MethodGet, cid)
	return c.checkedDownload(w, address, header, cid), err
}
