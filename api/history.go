package api

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/audit"
)

// bulkRoutes get one request for each item of an import or a refill. They are recorded once in bulkRecordedEvery,
// because the history keeps only so many events of a kind.
var bulkRoutes = []string{"/api/admin/accounts/:id/items", "/api/admin/cluster/lost/:cid"}

const bulkRecordedEvery = 10 * time.Minute

// history records each write of the operator in the cluster's events, whichever route, page or port it came through.
// It also records what an administrator account does with tokens. A new route is recorded unless its handler sets [web.Record].Unchanged.
type history struct {
	s *node.Service

	mu   sync.Mutex           // protects bulk
	bulk map[string]time.Time // when each bulk change was recorded, within bulkRecordedEvery
}

func (h *history) record(r *http.Request, rec *web.Record, status int) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions || rec.Unchanged {
		return
	}
	trail := audit.From(r.Context())
	who, isAPI := trail.Identity(), strings.HasPrefix(rec.Route, "/api/admin/")
	byOperator := who.Account == audit.Operator && (isAPI || strings.HasPrefix(rec.Route, site.OperatorPath))
	byAdministrator := who.Administrator && trail.HasInitiator()
	if !byOperator && !byAdministrator {
		return
	}

	succeeded := isAPI && status < http.StatusMultipleChoices || status == http.StatusSeeOther // a page redirects after a change
	changes, covered := trail.Changes()
	text := strings.Join(changes, "; ")
	switch request := r.Method + " " + r.URL.Path; {
	case slices.Contains(bulkRoutes, rec.Route):
		if text = request; strings.HasSuffix(rec.Route, ":cid") {
			text = r.Method + " " + rec.Route
		}
		if !succeeded || !h.isBulkDue(text) {
			return
		}
	case text != "":
	case covered || !succeeded || byAdministrator:
		return
	default:
		text = request
	}
	h.s.Operations.RecordOperatorChange(r.Context(), text)
}

func (h *history) isBulkDue(change string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.bulk, func(_ string, at time.Time) bool { return time.Since(at) >= bulkRecordedEvery })
	if _, recorded := h.bulk[change]; recorded {
		return false
	}
	h.bulk[change] = time.Now()
	return true
}
