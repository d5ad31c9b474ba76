package client

import (
	"net/http"
	"strings"

	"ringbin/api/site"
	"ringbin/storage"
)

// BuiltInHeader marks the requests of the built-in clients.
const BuiltInHeader = "X-Testcluster-Client"

// Link selects the faults that a request can suffer on its way to a node. It is the value of [BuiltInHeader].
type Link string

// The links of clients.
const (
	LinkSound    Link = "sound"    // none, for the requests that prepare and check a test
	LinkExposed  Link = "exposed"  // those of a run's schedule, as for the test's own clients
	LinkBreaking Link = "breaking" // also faults that last for the whole run
)

// LinkOf returns the link of a request.
func LinkOf(r *http.Request) Link {
	switch link := Link(r.Header.Get(BuiltInHeader)); link {
	case "":
		return LinkExposed
	case LinkExposed, LinkBreaking:
		return link
	case LinkSound:
	}
	return LinkSound
}

// otherRequests sums up the requests that may have moved an account's money, other than the journal's uploads.
// Without any, the journal must explain every cent.
type otherRequests struct {
	seen    bool
	named   map[string]bool // the CIDs that uploads had in X-Content-Hash
	unnamed int             // uploads without that header
}

// WatchOtherClients wraps a node's handler, so that the journal learns what the test's own clients may have changed.
// It ignores the responses, because a request can take effect without one.
func (j *Journal) WatchOtherClients(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get(BuiltInHeader) != "":
			next.ServeHTTP(w, r)
		case isUnnamedUpload(r):
			j.serveUnnamedUpload(next, w, r)
		default:
			j.recordOther(r)
			next.ServeHTTP(w, r)
		}
	})
}

// AllowOtherClients is for nodes whose handlers cannot be wrapped. From now on, any account may have ledger entries
// that do not concern the journal's uploads.
func (j *Journal) AllowOtherClients() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.unwatched = true
}

// recordOther records a request in the accounts that it may change.
func (j *Journal) recordOther(r *http.Request) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for key, a := range j.accounts {
		if j.mayChange(r, key) {
			a.recordOther(r)
		}
	}
}

// mayChange reports whether a write may change the balance or the uploads of the account with a key.
func (j *Journal) mayChange(r *http.Request, key string) bool {
	if rest, ok := strings.CutPrefix(r.URL.Path, "/api/admin/accounts/"); ok {
		name, action, _ := strings.Cut(rest, "/")
		mayName := name == j.accounts[key].id || strings.Contains(name, "@")
		return mayName && (action == "deposit" || action == "reversal")
	}
	if !strings.HasPrefix(r.URL.Path, "/api/content") && !strings.HasPrefix(r.URL.Path, site.DashboardPath) {
		return false
	}

	sent := r.Header.Get("X-API-Key")
	if sent == "" {
		sent = strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	}
	if j.accounts[sent] != nil || r.Header.Get(BuiltInHeader) != "" {
		return sent == key
	}
	return true // a login, or a key that the test has created, can belong to any account
}

func (a *journalAccount) recordOther(r *http.Request) {
	if a.uploads[r.Header.Get("Idempotency-Key")] != nil {
		return // the journal has this upload, and no client's retry may be charged again
	}
	if r.Method == http.MethodDelete {
		if cid, err := storage.ParseCID(strings.TrimPrefix(r.URL.Path, "/api/content/")); err == nil {
			a.forget(cid)
		}
		return
	}

	a.others.seen = true
	if r.URL.Path != "/api/content" {
		return
	}
	if cid := r.Header.Get("X-Content-Hash"); cid != "" {
		a.others.named[cid] = true
	} else {
		a.others.unnamed++
	}
}
