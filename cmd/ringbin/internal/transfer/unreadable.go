package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"ringbin/api/client"
	"ringbin/node/resume"
)

// unreadableError means that ringbin has failed to return the content of one object, which may be lost.
type unreadableError struct{ error }

// Unwrap returns the cause.
func (e unreadableError) Unwrap() error { return e.error }

// unavailableResponse returns ringbin's 503 in err, unless that only asks the client to slow down.
func unavailableResponse(err error) (*client.Error, bool) {
	e, ok := errors.AsType[*client.Error](err)
	return e, ok && e.Code() == "ServiceUnavailable"
}

// openObject is [open] for an object in ringbin. S3 has the same response for lost content as for a cluster that is
// unavailable. So instead of retrying that until the timeout for each object, openObject lists the bucket, and limits the
// failure to the object if that succeeds. The caller should try again, because the cluster may have just recovered.
func openObject(ctx context.Context, s3 *client.Client, bucket string, r client.Request) (*http.Response, error) {
	attempt, cancel := context.WithCancelCause(ctx)
	waiting := s3.Waiting
	s3.Waiting = func(last error, left time.Duration) {
		if _, ok := unavailableResponse(last); ok {
			cancel(fmt.Errorf("%w: %w", resume.ErrInterrupted, last)) // also when the body is continued later
		} else if waiting != nil {
			waiting(last, left)
		}
	}
	resp, err := open(attempt, s3, r)
	if s3.Waiting = waiting; err == nil {
		resp.Body = objectBody{resp.Body, cancel}
		return resp, nil
	}
	cancel(nil)
	refusal, ok := unavailableResponse(err)
	if !ok {
		return nil, err
	}
	if _, _, err := call(ctx, s3, client.Request{Path: "/" + url.PathEscape(bucket) + "?max-keys=1"}); err != nil {
		return nil, err
	}
	return nil, itemError{error: unreadableError{refusal}, again: true}
}

// objectBody is the body of a response from openObject. It breaks off if only a later part of the content is lost.
type objectBody struct {
	body   io.ReadCloser
	cancel context.CancelCauseFunc
}

// Read implements io.Reader.
func (b objectBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if isItemError(err) {
		err = unreadableError{err}
	}
	return n, err
}

// Close implements io.Closer.
func (b objectBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
