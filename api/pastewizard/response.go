package pastewizard

import (
	"bufio"
	"io"
	"net/http"
	"strconv"

	"ringbin/api/web"
	"ringbin/storage"
)

const jsonType = "application/json; charset=utf-8"

// writeJSON responds with v as JSON.
func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", jsonType)
	_ = web.WriteJSON(w, status, v) // can't fail: strings, numbers and booleans only
}

// respond responds with status 200 and v as JSON. If err is not nil, it returns err and writes nothing.
func (c *call) respond(v any, err error) error {
	if err == nil {
		writeJSON(c.w, http.StatusOK, v)
	}
	return err
}

// respondHead answers HEAD with status 200. There is no Content-Length, since the
// body that GET would send is not built.
func (c *call) respondHead(contentType string) {
	c.w.Header().Set("Content-Type", contentType)
	c.w.WriteHeader(http.StatusOK)
}

// contentStep is the size of the write buffer for content, in bytes.
const contentStep = 32 << 10

// respondWithStreamedContent responds with JSON in three pieces: `before`, then `content` as a JSON string, then
// `after`. It escapes content while writing instead of copying it, since it may be large.
func (c *call) respondWithStreamedContent(before string, content []byte, after string) error {
	quoted, err := writeJSONString(io.Discard, content)
	if err != nil {
		return storage.E("pastewizard.respondWithStreamedContent", storage.KindInternal, err)
	}
	h := c.w.Header()
	h.Set("Content-Type", jsonType)
	h.Set("Content-Length", strconv.FormatInt(int64(len(before)+len(after))+quoted, 10))
	c.w.WriteHeader(http.StatusOK)
	out := bufio.NewWriterSize(c.w, contentStep)
	_, _ = out.WriteString(before)
	_, _ = writeJSONString(out, content)
	_, _ = out.WriteString(after)
	_ = out.Flush() // writes fail only if the connection is broken
	return nil
}

// writeJSONString writes text, which must be UTF-8, as a JSON string. size is the full
// length in bytes, even if a write fails.
func writeJSONString(w io.Writer, text []byte) (size int64, err error) {
	put := func(b []byte) {
		size += int64(len(b))
		if err == nil {
			_, err = w.Write(b)
		}
	}
	put([]byte{'"'})
	plain := 0 // start of the text that is not written yet
	for at, c := range text {
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		put(text[plain:at])
		put(jsonEscape(c))
		plain = at + 1
	}
	put(text[plain:])
	put([]byte{'"'})
	return size, err
}

// jsonEscape returns the JSON escape for a control character, a quote or a backslash.
func jsonEscape(c byte) []byte {
	switch c {
	case '\n':
		return []byte(`\n`)
	case '\r':
		return []byte(`\r`)
	case '\t':
		return []byte(`\t`)
	case '"', '\\':
		return []byte{'\\', c}
	}
	const hexDigits = "0123456789abcdef"
	return []byte{'\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&0xf]}
}
