package backup

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/node/resume"
	"ringbin/storage"
)

// storeFault classifies the failures of a store to which ringbin reacts.
type storeFault int

const (
	faultOther       storeFault = iota
	faultOutage                 // the store is unreachable or overloaded
	faultInterrupted            // a download broke off
	faultColdStorage            // the object is in a storage class that cannot be read
	faultPathStyle              // the store needs the bucket in the host name
)

// storeFaultError adds a storeFault to an error, without changing its message.
type storeFaultError struct {
	error

	fault storeFault
}

// Unwrap returns the error itself.
func (e storeFaultError) Unwrap() error { return e.error }

func faultOf(err error) storeFault {
	e, _ := errors.AsType[storeFaultError](err)
	return e.fault
}

// isInColdStorage reports whether a file exists, but must be retrieved from an archive class before it can be read.
func isInColdStorage(err error) bool { return faultOf(err) == faultColdStorage }

// pathStyleRefusals are the error codes of stores that accept only virtual-hosted requests.
var pathStyleRefusals = []string{"PathStyleDomainForbidden", "VirtualHostDomainRequired", "SecondLevelDomainForbidden", "InvalidPathAccess"}

// wrapS3Error converts an error from the S3 store into a storage.Error with a Kind, and with advice if there is any.
func (b *bucket) wrapS3Error(ctx context.Context, op string, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	e := &storage.Error{Op: op, Kind: storage.KindUnavailable, Text: fmt.Sprintf("the store at %s failed: %v", b.host, err)}
	response := minio.ToErrorResponse(err)
	_, untrusted := errors.AsType[x509.UnknownAuthorityError](err)
	switch {
	case response.Code == minio.NoSuchKey || response.Code == minio.NoSuchBucket:
		e.Kind, e.Text = storage.KindNotFound, fmt.Sprintf("bucket %s at %s: %v", b.name, b.host, err)
	case response.Code == "InvalidObjectState":
		e.Kind = storage.KindForbidden
		e.Text = fmt.Sprintf("the store at %s has moved files of the backup to an archive storage class: "+
			"retrieve them with the provider's tools, and remove the transition rules of bucket %s", b.host, b.name)
		return storeFaultError{e, faultColdStorage}
	case slices.Contains(pathStyleRefusals, response.Code):
		return storeFaultError{e, faultPathStyle}
	case response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden:
		e.Kind = storage.KindForbidden
		e.Text = fmt.Sprintf("the store at %s rejects the request (%s: %v): check the credentials, their permissions and the quota for bucket %s", b.host, response.Code, err, b.name)
	case untrusted:
		e.Text += ": specify its certificate with --backup-ca-file"
	case mayBeOutage(err):
		return storeFaultError{e, faultOutage}
	}
	return e
}

// mayBeOutage reports whether the same request may succeed later.
func mayBeOutage(err error) bool {
	switch status := minio.ToErrorResponse(err).StatusCode; status {
	case 0: // there was no response
		_, badCertificate := errors.AsType[*tls.CertificateVerificationError](err)
		return !badCertificate
	case http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	default:
		return status >= http.StatusInternalServerError && status != http.StatusNotImplemented
	}
}

// outagePolicy says how long reads wait for a store that is unavailable. With the zero value, they fail after the
// few seconds for which the S3 client retries.
type outagePolicy struct {
	wait   time.Duration
	onWait func(cause error)
}

// retries returns the policy for requests that can be repeated. The first request to a store must use it, because it
// also finds the addressing style.
func (b *bucket) retries() resume.Policy {
	return resume.Policy{
		Tries:    fetchTriesMax,
		Patience: b.outage.wait,
		IsTemporary: func(err error) bool {
			fault := faultOf(err)
			return fault == faultInterrupted || fault == faultPathStyle || fault == faultOutage && b.outage.wait > 0
		},
		OnRetry: func(cause error) {
			if faultOf(cause) == faultPathStyle {
				b.virtualHost.Store(true)
			}
			if faultOf(cause) == faultOutage {
				b.outage.onWait(cause)
			}
		},
	}
}
