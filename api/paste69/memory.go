package paste69

import (
	"ringbin/api/site/highlight"
	"ringbin/node/fairshare"
	"ringbin/storage/meta"
)

// jsonCopies is the memory for each byte of a paste in JSON. The response has the text twice, an escape takes up
// to six bytes, and the encoder copies nested objects.
const jsonCopies = 2 * 6 * 4

// reserveJSONMemory reserves memory for a JSON response with the text of a paste.
func (c *call) reserveJSONMemory(p meta.Paste) (release func(), err error) {
	if !p.UTF8 || p.CID.Size() > contentMax {
		return func() {}, nil
	}
	return fairshare.Reserve(c.r.Context(), "paste69.reserveJSONMemory", jsonCopies*p.CID.Size())
}

// reserveMemory reserves memory for at most limit bytes of a paste's text. The caller must call release
// after sending the response. If there is not enough memory, the error is KindUnavailable
// (overloaded).
func (c *call) reserveMemory(p meta.Paste, limit int64) (release func(), err error) {
	if !p.UTF8 && !isLegacyEncodedText(p) {
		return func() {}, nil
	}
	return highlight.Reserve(c.r.Context(), min(p.CID.Size(), limit))
}
