package paste69

import (
	"time"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
)

// checkPasteConditions checks the conditions of a write to a paste. It checks the permission first, because the result
// would confirm a guess of the content.
func (c *call) checkPasteConditions(caller accounts.Caller) error {
	h := c.r.Header
	if h.Get("If-Match")+h.Get("If-None-Match")+h.Get("If-Unmodified-Since") == "" {
		return nil
	}
	p, err := c.service().Pastes.FindManaged(c.r.Context(), caller, c.pasteID(), c.deleteKeyFromRequest())
	if err != nil {
		return c.countDeleteKeyFailure(c.withNotFoundMessage(err, noPaste))
	}
	return web.CheckConditions(h, p.CID.String(), time.UnixMilli(p.Created))
}

// checkLinkConditions does so for a short link, which has no ETag and may have changed at any time.
func (c *call) checkLinkConditions() error { return web.CheckConditions(c.r.Header, "", time.Now()) }
