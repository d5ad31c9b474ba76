package api

import (
	"net/http"
	"testing"
)

// No session may bypass a lock, which a change of its mode needs.
func TestPageOffersNoChangeOfALocksMode(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "locks")
	b.put("a", "x")

	unlocked := b.openTab(b.page+"/versions", b.cookie).shows(http.StatusOK, "Compliance mode")
	locked := unlocked.press("Lock version", "until", dateInDays(2)).shows(http.StatusOK, "This lock is in governance mode", "!Compliance mode")
	locked.press("Lock version", "final", "1").shows(http.StatusBadRequest, "The mode of a lock cannot be changed here")
	locked.press("Lock version", "until", dateInDays(3)).shows(http.StatusOK, "until "+dateInDays(3)+" in governance mode")
}
