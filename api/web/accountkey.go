package web

import (
	"net/http"
	"strings"

	"ringbin/node/service/accounts"
)

// AccountScheme is an Authorization scheme that only a full-access (HashBin) key has. In Paste69 and PasteWizard, nodes
// of 1.4.0 accept that key with no other scheme.
const AccountScheme = "Account"

// AccountKey returns the full-access key in a request's Authorization header, or "". No API takes that key from a URL,
// because proxies log URLs and browsers keep them.
func AccountKey(r *http.Request) string {
	scheme, key, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	key = strings.TrimSpace(key)

	isBearer := strings.EqualFold(scheme, "Bearer") && accounts.IsFullAccessKey(key)
	if !isBearer && !strings.EqualFold(scheme, AccountScheme) {
		return ""
	}
	return key
}
