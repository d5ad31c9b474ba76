package s3

import (
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// namespace is the XML namespace of all answers except errors.
const namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// formatTime formats a time in Unix milliseconds, in UTC.
func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

func quoteETag(etag string) string { return `"` + etag + `"` }

// writeXML responds with v as XML. Characters that XML can't represent become U+FFFD.
func writeXML(w http.ResponseWriter, status int, v any) {
	body, err := web.Render(func(out io.Writer) error { return xml.NewEncoder(out).Encode(v) })
	if err != nil {
		panic("s3: cannot encode the response as XML: " + err.Error())
	}
	if beginXML(w, status, body.Size) == nil {
		_ = body.Send(w) // fails only if the connection is broken
	}
}

// sendXML responds with XML that is already encoded, preceded by the XML declaration.
func sendXML(w http.ResponseWriter, status int, text []byte) {
	if beginXML(w, status, int64(len(text))) == nil {
		_, _ = w.Write(text) // fails only if the connection is broken
	}
}

// beginXML sends the headers and the XML declaration for a document of size bytes.
func beginXML(w http.ResponseWriter, status int, size int64) error {
	h := w.Header()
	h.Set("Content-Type", "application/xml")
	h.Set("Content-Length", strconv.FormatInt(int64(len(xml.Header))+size, 10))
	w.WriteHeader(status)
	if _, begun := w.(begunResponse); begun {
		return nil
	}
	_, err := w.Write([]byte(xml.Header))
	return err
}

// respond responds with status 200 and v as XML.
func (c *call) respond(v any) error {
	writeXML(c.w, http.StatusOK, v)
	return nil
}

// respondEmpty responds with a status and no body.
func (c *call) respondEmpty(status int) error {
	c.w.WriteHeader(status)
	return nil
}

// readVerifiedBody reads a request's body up to the limit of its operation, and verifies its checksums. It ignores the
// X-Amz-Checksum-* headers unless ofBody is true. The result `release` frees the memory reserved for the text,
// and is never nil.
func (c *call) readVerifiedBody(ofBody bool) (text []byte, release func(), err error) {
	b, err := newBody(c.r, c.sign, ofBody)
	if err != nil {
		return nil, func() {}, err
	}
	plain, limit := &http.Request{Body: readCloser{b}, ContentLength: b.size}, max(int64(c.op.body), 0)
	plain.Header = http.Header{"Expect": c.r.Header["Expect"]} // a client that waits is not asked for an oversized body
	text, release, err = web.ReadBody(plain.WithContext(c.r.Context()), limit, web.OneCopy)
	if storage.KindOf(err) == storage.KindTooLarge {
		return nil, release, &storage.Error{
			Op: "s3.readVerifiedBody", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Text: fmt.Sprintf("The body of %s must have at most %d KiB", c.op.name, limit>>10),
		}
	}
	if err != nil {
		return nil, release, b.explainStoreError(err)
	}
	_, _, err = b.verify()
	return text, release, err
}

// readXML reads and verifies a request's body with readVerifiedBody, and decodes it into v with decodeXML unless v is
// nil.
func (c *call) readXML(v any, ofBody bool) error {
	text, release, err := c.readVerifiedBody(ofBody)
	defer release()
	if err != nil || v == nil {
		return err
	}
	return decodeXML(c.r.Context(), text, v)
}

// readCloser gives a body the no-op Close that web.ReadBody needs. The server closes the request's own body.
type readCloser struct{ *body }

// Close implements io.Closer.
func (readCloser) Close() error { return nil }
