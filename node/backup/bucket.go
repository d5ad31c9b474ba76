package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"net"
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

	"ringbin/node/optionfile"
	"ringbin/storage"
)

// Limits of requests to S3.
const (
	bucketTriesMax = 6 // attempts of one request
	connectWithin  = 10 * time.Second
	silentMax      = 2 * time.Minute // a connection that moves no byte for so long is given up
)

// bucketForm shows the address of a backup in S3 in messages.
const bucketForm = "s3:https://HOST/BUCKET/PREFIX"

// bucketAddress is a parsed backup address of the form s3:URL/BUCKET/PREFIX.
type bucketAddress struct {
	host   string
	secure bool
	name   string
	prefix string // empty, or with a slash at its end
}

// parseBucketAddress parses the address of a backup in S3. If the address is invalid, `want` describes a valid
// one. That text does not repeat the address, which may contain a secret.
func parseBucketAddress(address string) (b bucketAddress, want string) {
	rest, isS3 := strings.CutPrefix(address, bucketScheme)
	if strings.ContainsAny(rest, "@?#") {
		return b, bucketForm + " without @, ? and #. Pass credentials with --backup-credentials-file"
	}
	u, err := url.Parse(rest)
	if !isS3 || err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return b, "a directory, or " + bucketForm
	}
	b = bucketAddress{host: u.Host, secure: u.Scheme == "https"}
	b.name, b.prefix, _ = strings.Cut(path.Clean("/" + u.Path)[1:], "/")
	if s3utils.CheckValidBucketName(b.name) != nil {
		return b, "the name of a bucket must follow the host, as in " + bucketForm
	}
	if b.prefix != "" {
		b.prefix += "/"
	}
	return b, ""
}

// bucket keeps the files of a backup in a store that speaks S3.
type bucket struct {
	bucketAddress

	client    *minio.Client
	transport *http.Transport
	lease     time.Duration             // of locks
	owner     string                    // of the locks that are written here
	renewed   atomic.Pointer[time.Time] // when a lock was last written, by the wall clock; nil: never
	// ownName and ownLock are the name and content hash of the lock object that this process wrote to the bucket. They
	// are set while the process adds to the backup.
	ownName string
	ownLock storage.CID
	// retryLock is called before each deletion while the store is too full for a lock. It may be nil.
	retryLock func(context.Context) error

	outage      outagePolicy
	virtualHost atomic.Bool // the store has refused a request with the bucket in its path

	versioned    atomic.Bool // the bucket is known to keep versions of its objects
	versionsKept string      // why versions can't be removed; "": there was no failure. Used only while pruning
}

func openBucket(address string, access Access) (*bucket, error) {
	at, want := parseBucketAddress(address)
	if want != "" {
		return nil, badOptionError(theAddress, "expected %s", want)
	}
	creds, err := readCredentials(access.CredentialsFile)
	if err != nil {
		return nil, err
	}
	b := &bucket{bucketAddress: at, lease: lockLease, owner: cmp.Or(access.Owner, rand.Text())}
	if b.transport, err = newTransport(access.CAFile); err != nil {
		return nil, err
	}
	b.client, err = minio.New(at.host, &minio.Options{
		Creds: creds, Secure: at.secure, Region: access.Region, Transport: b.transport, MaxRetries: bucketTriesMax,
		BucketLookupViaURL: b.addressingStyle,
	})
	if err != nil {
		return nil, badOptionError(theAddress, "%v", err)
	}
	return b, nil
}

func (b *bucket) addressingStyle(url.URL, string) minio.BucketLookupType {
	if b.virtualHost.Load() {
		return minio.BucketLookupDNS
	}
	return minio.BucketLookupAuto
}

// readCredentials returns the credentials in a file or, without a file, in the environment. Only static
// credentials are used, because the library's other providers query metadata services or run programs.
func readCredentials(file string) (*credentials.Credentials, error) {
	const option = "backup-credentials-file"
	if file == "" {
		id, secret := os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
		if id == "" || secret == "" {
			return nil, badOptionError(option, "required for S3, unless AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are set")
		}
		return credentials.NewStaticV4(id, secret, os.Getenv("AWS_SESSION_TOKEN")), nil
	}
	text, err := readOptionFile(option, file)
	if err != nil {
		return nil, err
	}
	words := strings.Fields(text)
	// The access key id is sent in clear text. So refuse a first word like NAME=SECRET, which would leak the secret.
	if len(words) != 2 || strings.ContainsAny(words[0], "=:") {
		return nil, badOptionError(option, "%s must contain only the access key id and the secret, separated by a space", file)
	}
	return credentials.NewStaticV4(words[0], words[1], ""), nil
}

func newTransport(caFile string) (*http.Transport, error) {
	dialer := &net.Dialer{Timeout: connectWithin}
	t := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSHandshakeTimeout: connectWithin, MaxIdleConnsPerHost: fetchersMax, DisableCompression: true,
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := dialer.DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return busyConn{c}, nil
		},
	}
	if caFile == "" {
		return t, nil
	}
	roots, err := optionfile.ReadRoots(caFile)
	if err != nil {
		return nil, badOptionError("backup-ca-file", "%v", err)
	}
	t.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	return t, nil
}

// busyConn fails when no byte moves in either direction for silentMax. Without it, a store that freezes
// in the middle of a body would stop all further backups of a node.
type busyConn struct{ net.Conn }

func (c busyConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(silentMax)) // it fails only on a closed connection, and so does Read
	return c.Conn.Read(p)
}

func (c busyConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(silentMax)) // as in Read
	return c.Conn.Write(p)
}

func (b *bucket) size(ctx context.Context, name string) (int64, error) {
	info, err := b.client.StatObject(ctx, b.name, b.prefix+name, minio.StatObjectOptions{})
	// S3 denies a missing object to a key that may list only a prefix. The write that follows reports a real denial.
	if err = b.wrapS3Error(ctx, "backup.size", err); storage.KindOf(err) == storage.KindNotFound || storage.KindOf(err) == storage.KindForbidden {
		return -1, nil
	}
	return info.Size, err
}

// sync does nothing, because an S3 store acknowledges a write only once the object is durable.
func (*bucket) sync() error { return nil }

func (b *bucket) list(ctx context.Context, folder string, each func(name string, size int64) error) error {
	return b.forEachObject(ctx, folder, func(o minio.ObjectInfo) error { return each(o.Key, o.Size) })
}

// forEachObject calls `each` for the objects below a folder. Their keys lack the prefix of the backup.
func (b *bucket) forEachObject(ctx context.Context, folder string, each func(minio.ObjectInfo) error) error {
	return b.listObjects(ctx, folder+"/", false, each)
}

func (b *bucket) close() { b.transport.CloseIdleConnections() }
