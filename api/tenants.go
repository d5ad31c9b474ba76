package api

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"ringbin/api/s3"
	"ringbin/api/site"
	"ringbin/api/site/operator"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// tenants limits how many requests each tenant may have open on this node. A tenant is an
// account or, for requests without a known key, a client's address.
type tenants struct {
	s         *node.Service
	open      fairshare.Counter
	anonymous chan struct{} // open requests without a known key
}

func newTenants(s *node.Service) *tenants {
	return &tenants{s: s, anonymous: make(chan struct{}, anonymousMax)}
}

// admitRequest counts a request as open for its tenant (an account or a client's address) until leave is called. It
// returns the request with this tenant in its context. If the tenant has too many open requests, the error
// is KindRateLimited. If the node has too many open requests without a known key, it is KindUnavailable.
func (c *tenants) admitRequest(r *http.Request) (with *http.Request, leave func(), err error) {
	account, isOperator := c.findKnownKey(r)
	if !isOperator { // who may need to find out why the cluster does not form
		if err := c.s.AwaitInit(r.Context()); err != nil {
			return r, nil, err
		}
	}
	if !c.isForOperators(r) {
		if err := c.s.Operations.CheckNotHandedOver(r.Context()); err != nil {
			return r, nil, err
		}
	}
	settings, rec := c.s.Settings(), web.RecordOf(r)
	rec.Known = account != "" || isOperator
	if account != "" {
		who := fairshare.AccountTenant(account)
		own, err := c.acquireSlot(who, settings.ConcurrentKey, "key")
		if err != nil {
			return r, nil, err
		}
		with, leave = c.withTenantAndSlot(r, who, own)
		return with, leave, nil
	}
	addr := web.ClientAddr(r, c.s.Config().TrustedProxies)
	who, limit := fairshare.ClientTenant(addr), settings.ConcurrentIP
	if addr.IsLoopback() || isOperator {
		limit = 0 // no limit: the operator, a local program, or a proxy that sends no client addresses
	}
	own, err := c.acquireSlot(who, limit, "ip")
	if err != nil {
		return r, nil, err
	}
	if !isOperator && !s3.IsSigned(r) { // a signed S3 request moves to its account's limit before any work
		select {
		case c.anonymous <- struct{}{}:
			counted := own
			own = func() { <-c.anonymous; counted() }
		default:
			own()
			return r, nil, errOverloaded
		}
	}
	with, leave = c.withTenantAndSlot(r, who, own)
	return with, leave, nil
}

// withTenantAndSlot returns a copy of r whose context records who sent the request and which concurrency slot
// it occupies. The argument `own` releases that slot. tenants.ChargeToAccount may later move the request
// to another slot, so the returned function `leave` releases whichever slot is current. The context also has
// the request's memory reservation, which `leave` frees.
func (c *tenants) withTenantAndSlot(r *http.Request, who fairshare.Tenant, own func()) (with *http.Request, leave func()) {
	at := &requestSlot{leave: own}
	ctx, release := c.s.Content.RequestMemory().WithReservation(fairshare.WithTenant(r.Context(), who))
	web.RecordOf(r).BeforeResponse = func() { fairshare.Trim(ctx) }
	return r.WithContext(context.WithValue(ctx, slotKey{}, at)), func() { release(); at.leave() }
}

// findKnownKey looks for the first known secret in a request's headers. For a key it returns the key's
// account. For the operator's token or the backup token it sets isOperator. A payment token counts as an account of
// its own, but only in the admin API, so that it lifts no limit elsewhere.
func (c *tenants) findKnownKey(r *http.Request) (account string, isOperator bool) {
	for _, secret := range credentialHeaders(r.Header) {
		if accounts.IsPaymentToken(secret) {
			id := c.s.Accounts.PaymentTokens().Recognize(r.Context(), secret)
			if id != "" && strings.HasPrefix(r.URL.Path, "/api/admin/accounts/") {
				return id, false
			}
			continue
		}
		if account := c.s.Accounts.AccountOf(r.Context(), secret); account != "" {
			return account, false
		}
		if _, err := c.s.Accounts.AuthenticateBackup(r.Context(), secret); err == nil {
			return "", true
		}
	}
	return "", false
}

// requestSlot is the concurrency slot that a request in flight occupies in the limit of its account or
// client address. Only the request's goroutine uses it.
type requestSlot struct{ leave func() }

type slotKey struct{}

// ChargeToAccount makes an S3 request in flight count against the concurrency limit of an account instead of that of
// the client's address. An S3 request starts under its address, because the account is unknown until the signature
// (of the request or its form) is verified. If the account is at its limit, the error is KindRateLimited.
func (c *tenants) ChargeToAccount(r *http.Request, account string) (*http.Request, error) {
	at, ok := r.Context().Value(slotKey{}).(*requestSlot)
	if !ok {
		return r, storage.E("api.ChargeToAccount", storage.KindInternal, errors.New("the request was not counted"))
	}
	who := fairshare.AccountTenant(account)
	leave, err := c.acquireSlot(who, c.s.Settings().ConcurrentKey, "key")
	if err != nil {
		return r, err
	}
	at.leave()
	at.leave = leave
	web.RecordOf(r).Known = true
	return r.WithContext(fairshare.WithTenant(r.Context(), who)), nil
}

func (c *tenants) acquireSlot(who fairshare.Tenant, limit int64, scope string) (leave func(), err error) {
	leave, ok := c.open.TryAcquire(who, limit, networkMax)
	if !ok {
		return nil, &storage.Error{
			Op: "api.acquireSlot", Kind: storage.KindRateLimited, Code: errcode.RateLimited, RetryAfter: time.Second,
			Details: map[string]any{"limit": limit, "scope": scope, "reason": "requests at a time"},
		}
	}
	return leave, nil
}

// networkMax limits the concurrent requests from one IPv6 network that carry no API key.
const networkMax = requestsMax / 4

// credentialHeaders returns the values of all headers that can carry an API key, for any of the HTTP APIs. It ignores
// keys in the query or the body, so such requests count against the concurrency limit of the client's address.
func credentialHeaders(h http.Header) []string {
	var found []string
	if scheme, secret, ok := strings.Cut(h.Get("Authorization"), " "); ok && !strings.HasPrefix(scheme, "AWS") { // a signature is no secret
		found = append(found, strings.TrimSpace(secret))
	}
	for _, name := range []string{"X-Api-Key", "X-Master-Key", "X-Access-Key", "X-Admin-Token"} {
		if secret := h.Get(name); secret != "" {
			found = append(found, secret)
		}
	}
	return found
}

// isServedFromMemory reports whether a request is answered at once, from memory: a health check, or an asset of the
// pages. Such requests do not count against the concurrency limits, so that a load balancer does not drop a busy node.
// A PUT to such a path uploads a file of that name.
func isServedFromMemory(s *node.Service) func(r *http.Request) bool {
	return func(r *http.Request) bool {
		return isMinIOHealth(r) || (isHealthPath(r.URL.Path) || site.IsAsset(r.URL.Path)) && r.Method != http.MethodPut && !isS3Request(r, s.Config().S3Domain)
	}
}

// isForOperators reports whether a request is one of the admin API or the admin pages.
func (c *tenants) isForOperators(r *http.Request) bool {
	return (strings.HasPrefix(r.URL.Path, "/api/admin/") || operator.IsPage(r.URL.Path)) && !isS3Request(r, c.s.Config().S3Domain)
}
