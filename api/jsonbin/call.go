package jsonbin

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web"
	"ringbin/api/web/rawjson"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// call holds the state of one request to this API. Handlers are its methods.
type call struct {
	s        *node.Service
	w        http.ResponseWriter
	r        *http.Request
	params   httprouter.Params
	keys     keyMessages // this route's error messages for missing and invalid keys
	settings meta.JSONBinSettings
	caller   accounts.Caller // zero: anonymous
	bin      meta.Bin        // the bin that the request is about, for its owner's log; zero: none found
}

// idLength is the length of all ids in hex digits.
const idLength = 24

func isID(s string) bool { return len(s) == idLength && strings.Trim(s, "0123456789abcdef") == "" }

// parsePathID returns the id in the path. If the id is malformed, it returns an error whose message is the argument
// `wrong`.
func (c *call) parsePathID(wrong string) (string, error) {
	id := c.params.ByName("id")
	if !isID(id) {
		return "", badRequestError(wrong)
	}
	return id, nil
}

// findOwnedByPathID authenticates the request by its master key, parses the id in the URL path, and calls `read`
// to fetch the item with that id. The argument `wrong` is the error message for a malformed id.
func findOwnedByPathID[T any](c *call, wrong string, read func(context.Context, accounts.Caller, string) (T, error)) (T, error) {
	var none T
	if err := c.requireMasterKey(); err != nil {
		return none, err
	}
	id, err := c.parsePathID(wrong)
	if err != nil {
		return none, err
	}
	return read(c.r.Context(), c.caller, id)
}

// header returns the value of a header. An empty value counts as not sent.
func (c *call) header(name string) string { return c.r.Header.Get(name) }

// nameFromHeader returns the value of a header that holds a name, such as that of a bin or a key. The result
// `sent` is true if the header is present, even if it is empty.
func (c *call) nameFromHeader(header string) (name string, sent bool) {
	values := c.r.Header.Values(header)
	if len(values) == 0 {
		return "", false
	}
	return web.HeaderToUTF8(values[0]), true
}

func isBlankName(name string) bool { return strings.TrimSpace(name) == "" }

// isLongerThan reports whether a name has more than limit characters.
func isLongerThan(name string, limit int64) bool { return int64(utf8.RuneCountInString(name)) > limit }

// checkName returns an error if a name is blank or too long. The argument `blank` is the error message for a
// blank name. The argument `subject` is the noun, such as "Schema Doc", in the error message for a long name.
func (c *call) checkName(name, blank, subject string) error {
	switch {
	case isBlankName(name):
		return badRequestError(blank)
	case isLongerThan(name, c.settings.NameMax):
		return nameTooLongError(subject, c.settings.NameMax)
	}
	return nil
}

// parseBoolHeader reads a boolean header. It returns nil if the value is neither true nor false.
func (c *call) parseBoolHeader(header string) *bool {
	var v bool
	switch strings.ToLower(c.header(header)) {
	case "true":
		v = true
	case "false":
	default:
		return nil
	}
	return &v
}

// isHeaderTrue reports whether a boolean header is true.
func (c *call) isHeaderTrue(header string) bool {
	v := c.parseBoolHeader(header)
	return v != nil && *v
}

// requireJSONContentType returns an error if the Content-Type is not JSON.
func (c *call) requireJSONContentType() error {
	if t, _ := web.MediaType(c.r.Header.Get("Content-Type")); t != "application/json" {
		return badRequestError(needContentType)
	}
	return nil
}

// readRecord reads the request body, of at most limit bytes, and returns it as compact JSON. The argument
// `name` is the noun, such as "Record", in the error message for a larger body. The argument `blank`
// is the error message for a blank body. release frees the memory of the body and is never nil.
func (c *call) readRecord(name string, limit int64, blank string, allowBlank bool) (record []byte, release func(), err error) {
	body, release, err := c.readBody(name, limit)
	if err != nil {
		return nil, release, err
	}
	record, err = compactRecord(body, blank, allowBlank)
	return record, release, err
}

// isTooDeep reports whether the first fault of a text is its nesting depth. It does not use encoding/json, which
// reports its own, higher depth limit as a syntax error.
func isTooDeep(body []byte) bool {
	_, err := io.Copy(io.Discard, rawjson.NewReader(bytes.NewReader(body)))
	return errors.Is(err, rawjson.ErrTooDeep)
}

// compactRecord checks that body is valid JSON, and returns it without insignificant white space. The argument
// `blank` is the error message for a blank body. Unless allowBlank is true, {} and [] also count as blank.
func compactRecord(body []byte, blank string, allowBlank bool) ([]byte, error) {
	if isBlank(body) {
		return nil, badRequestError(blank)
	}
	record, ok := rawjson.Compact(body)
	switch {
	case !ok && isTooDeep(body):
		return nil, badRequestError(fmt.Sprintf(tooDeep, rawjson.DepthMax))
	case !ok:
		return nil, explainedError(invalidJSON, rawjson.Explain(body))
	case len(record) == len("{}") && !allowBlank:
		return nil, badRequestError(blank)
	}
	return record, nil
}

// formatTime formats a time in Unix milliseconds, in UTC.
func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// respond responds with status 200 and v as JSON. If err is not nil, it sends nothing and returns err.
func (c *call) respond(v any, err error) error {
	if err == nil {
		writeJSON(c.w, http.StatusOK, v)
	}
	return err
}

// respondWithJSONText responds with status 200 and a JSON text that is given in parts. The parts are sent as
// they are, which saves copying a large record.
func (c *call) respondWithJSONText(parts ...[]byte) error {
	return c.respondWithJSONChunks(partsSeq(parts...))
}

// respondWithJSONChunks responds with status 200 and a JSON body, which it builds by concatenating the chunks
// that the iterators yield.
func (c *call) respondWithJSONChunks(all ...iter.Seq[[]byte]) error {
	writeJSONText(c.w, http.StatusOK, func(yield func([]byte) bool) {
		for _, parts := range all {
			for p := range parts {
				if !yield(p) {
					return
				}
			}
		}
	})
	return nil
}

func partsSeq(parts ...[]byte) iter.Seq[[]byte] { return slices.Values(parts) }

// respondWithRecord responds with a record and its metadata.
func (c *call) respondWithRecord(record []byte, metadata any) error {
	return c.respondWithJSONText([]byte(`{"record":`), record, []byte(`,"metadata":`), web.EncodeJSON(metadata), []byte("}"))
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	writeJSONText(w, status, partsSeq(web.EncodeJSON(v)))
}

// writeJSONText sends a text that is given in parts. It iterates over the parts twice, the first time
// to compute the length.
func writeJSONText(w http.ResponseWriter, status int, parts iter.Seq[[]byte]) {
	size := 0
	for p := range parts {
		size += len(p)
	}
	writeJSONHeader(w, status, int64(size))
	b := bufio.NewWriterSize(w, min(size, smallParts))
	for p := range parts {
		if _, err := b.Write(p); err != nil {
			return // the connection is broken
		}
	}
	_ = b.Flush() // fails only if the connection is broken
}

// writeJSONHeader begins a response whose body is a JSON text of size bytes.
func writeJSONHeader(w http.ResponseWriter, status int, size int64) {
	h := w.Header()
	h.Set("Content-Type", "application/json; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Length", strconv.FormatInt(size, 10))
	w.WriteHeader(status)
}

// smallParts is the size in bytes of the buffer that combines small chunks of a response into one write.
const smallParts = 4 << 10
