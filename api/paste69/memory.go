package paste69

import "ringbin/storage/meta"

// reserveMemory reserves memory for at most limit bytes of a paste's text. The caller must call release
// after sending the response. If there is not enough memory, the error is KindUnavailable
// (overloaded).
func (c *call) reserveMemory(p meta.Paste, limit int64) (release func(), err error) {
	if !p.UTF8 && !isLegacyEncodedText(p) {
		return func() {}, nil
	}
	return c.d.renderBudget.Reserve(c.r.Context(), min(p.CID.Size(), limit))
}
