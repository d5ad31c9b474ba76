package web

import (
	"net/http"
	"strings"
)

// AccountScheme is the Authorization scheme with which Paste69 and PasteWizard accept a full-access (HashBin) key. They
// refuse it as a bearer token, so that it does not end up in the configuration of a screenshot tool or in a URL.
const AccountScheme = "Account"

// AccountKey returns the key that a request sends with [AccountScheme], or "".
func AccountKey(r *http.Request) string {
	scheme, key, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, AccountScheme) {
		return ""
	}
	return strings.TrimSpace(key)
}
