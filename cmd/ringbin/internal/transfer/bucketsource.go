package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/client"
)

// bucketSource is a bucket that an import reads: on another server, or in an export directory. It describes settings and
// versions in S3's documents and headers, and is safe for concurrent use.
type bucketSource interface {
	versionReader

	// readSetting returns the document of a subresource, or "" if it is not set. An ACL can also be publicRead.
	readSetting(ctx context.Context, name string) (string, http.Header, error)
	// listAll and listKey list the versions of a key newest first.
	listAll(ctx context.Context, visit func(version) error) error
	listKey(ctx context.Context, key string) ([]version, error)
}

// versionReader reads the versions of a source, or their copies in ringbin.
type versionReader interface {
	stat(ctx context.Context, v version) (http.Header, error)
	// read returns errNoParts for a part that it cannot locate. The caller must close the body.
	read(ctx context.Context, v version, s span) (extent, error)
	// readTags returns the value of tagsHeader for a version that has the headers h.
	readTags(ctx context.Context, v version, h http.Header) (string, error)
	readACL(ctx context.Context, v version) (accessList, error)
}

// span selects a part or a range of a version. The zero value selects all of it.
type span struct {
	part           int
	offset, length int64
}

// extent is the content of a span, with the headers of its version.
type extent struct {
	header       http.Header
	offset, size int64 // size is negative if it is unknown
	body         io.ReadCloser
}

// probe returns a version's headers after reading its first byte. A server answers HEAD even for content that it cannot
// reach, and gives no error code there.
func probe(ctx context.Context, from versionReader, v version) (http.Header, error) {
	e, err := from.read(ctx, v, span{length: min(1, v.Size)})
	if err != nil {
		return nil, err
	}
	defer func() { _ = e.body.Close() }()                   // it was only read
	_, err = io.Copy(io.Discard, io.LimitReader(e.body, 2)) // reaching the end keeps the connection
	return e.header, err
}

func (r *remote) stat(ctx context.Context, v version) (http.Header, error) {
	_, h, err := r.call(ctx, r.readRequest(http.MethodHead, v))
	if status := httpStatusOf(err); status == http.StatusBadRequest || status == http.StatusForbidden {
		if _, cause := probe(ctx, r, v); cause != nil {
			return nil, cause
		}
	}
	return h, explainReadError(err)
}

func (r *remote) read(ctx context.Context, v version, s span) (extent, error) {
	request := r.readRequest(http.MethodGet, v)
	if query := r.versionQuery(v); s.part > 0 {
		query.Set("partNumber", strconv.Itoa(s.part))
		request = r.keyRequest(http.MethodGet, v.Key, query)
	} else if s.length > 0 {
		request.Header = map[string]string{"Range": fmt.Sprintf("bytes=%d-%d", s.offset, s.offset+s.length-1)}
	}
	resp, err := r.open(ctx, request)
	if s.part > 0 && slices.Contains([]int{http.StatusBadRequest, http.StatusRequestedRangeNotSatisfiable, http.StatusNotImplemented}, httpStatusOf(err)) {
		return extent{}, errNoParts
	}
	if err != nil {
		return extent{}, explainReadError(err)
	}
	e, last := extent{header: resp.Header, size: resp.ContentLength, body: resp.Body}, int64(0)
	if _, err := fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d/", &e.offset, &last); err == nil && last >= e.offset {
		e.size = last - e.offset + 1
	} else if s.part > 0 {
		_ = resp.Body.Close() // it is not needed
		return extent{}, errNoParts
	}
	return e, nil
}

func (r *remote) readTags(ctx context.Context, v version, h http.Header) (string, error) {
	if count := h.Get("X-Amz-Tagging-Count"); count == "" || count == "0" {
		return "", nil
	}
	text, _, err := r.call(ctx, r.versionRequest(http.MethodGet, v, "tagging"))
	if err != nil {
		return "", explainReadError(err)
	}
	return tagsAsHeader(text)
}

func (r *remote) readACL(ctx context.Context, v version) (accessList, error) {
	text, _, err := r.call(ctx, onlyEffective(r.versionRequest(http.MethodGet, v, "acl")))
	return parseACL(string(text)), explainReadError(err)
}

func (r *remote) readSetting(ctx context.Context, name string) (string, http.Header, error) {
	text, h, err := r.call(ctx, onlyEffective(client.Request{Path: r.path() + "?" + name}))
	lacksCode := name == "cors" || name == "lifecycle" || name == "website" // Garage's 404 for these has no body
	if isUnset(err) || isUnsupported(err) || lacksCode && httpStatusOf(err) == http.StatusNotFound {
		return "", h, nil
	}
	root := parseXML(string(text))
	switch {
	case err != nil:
		return "", h, err
	case root.XMLName.Local == "ListBucketResult": // SeaweedFS ignores subresources that it does not know
		r.seaweedFS = true
		return "", h, nil
	case name != "policy" && root.XMLName.Local != "" && !root.hasText() && (name != "notification" || len(root.Children) == 0): // EventBridge has no text
		return "", h, nil
	}
	return strings.TrimSpace(string(text)), h, nil
}

// explainReadError classifies the failure to read a version that was listed. It gives advice only for error codes that it knows.
func explainReadError(err error) error {
	e, ok := errors.AsType[*client.Error](err)
	switch {
	case !ok || !isItemError(err) && e.Status != http.StatusMethodNotAllowed:
		return err
	case e.Status == http.StatusNotFound, e.Status == http.StatusMethodNotAllowed: // the last is for a delete marker
		return itemError{error: fmt.Errorf("it is listed, but cannot be read: %w", err), again: true}
	case e.Code() == "InvalidObjectState":
		return skipItemError("%w. It is archived: restore it at the source, and run the import again", err)
	case e.Code() == "XMinioBackendDown":
		return skipItemError("%w. Make the source's remote tier available, and run the import again", err)
	case strings.HasPrefix(e.Code(), "KMS.") || strings.HasPrefix(e.Code(), "kms:"):
		return skipItemError("%w. Make its key available in the source's key management service, and run the import again", err)
	case e.Code() == "InvalidRequest": // S3 has no code of its own for a missing key
		return skipItemError("%w. If it is encrypted with a customer's key (SSE-C), copy it with a client that has the key", err)
	}
	return err
}
