package limits

import (
	"context"
	"math"
	"net/netip"
	"strings"
	"sync"
	"time"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// bucketsMax is the largest number of token buckets of one kind in a node's memory.
// Above it the least used ones are evicted. An evicted bucket is full when it is
// needed again.
const bucketsMax = 100_000

// reportsPerHour is how many reports of abuse a node takes from one address.
const reportsPerHour = 10

// unsentPerMinute is how many requests whose mail has failed are free for one address. It keeps a client from
// flooding a failing mail server.
const unsentPerMinute = 30

// RateClass is the kind of a request to Paste69, or a report of abuse. Each kind has
// its own limits.
type RateClass int

// The classes of requests that have separate rate limits. RateWrongSecrets counts only requests whose
// secret turned out to be wrong.
const (
	RateReads RateClass = iota
	RateWrites
	RateKeyRequests
	RateWrongSecrets
	RateReports
)

const rateClasses = int(RateReports) + 1

// rates holds the token buckets of one node.
type rates struct {
	keys, addrs *buckets // for HashBin
	emails      *buckets // key requests by e-mail address
	unsent      *buckets // key requests that were returned, by client
	stored      *buckets // bytes that clients without a key store
	pasteKeys   [rateClasses]*buckets
	pasteAddrs  [rateClasses]*buckets
}

type buckets = fairshare.Recent[*bucket]

// bucket is a token bucket for rate limiting. It stores the number of used tokens, not of available ones.
type bucket struct {
	mu   sync.Mutex // protects the fields below
	a    allowance
	used float64   // falls steadily
	at   time.Time // when used was computed
}

// allowance is the rate at which a bucket fills, and the bucket's size. The zero value
// means no limit.
type allowance struct {
	perSecond float64
	burst     int64
}

func (a allowance) scaledBy(n int64) allowance {
	return allowance{perSecond: a.perSecond * float64(n), burst: a.burst * n}
}

// allowancePer returns the allowance of n requests in a span of time.
func allowancePer(span time.Duration, n int64) allowance {
	return allowance{perSecond: float64(n) / span.Seconds(), burst: n}
}

func allowanceOf(r meta.Rate) allowance {
	return allowance{perSecond: float64(r.PerSecond), burst: r.Burst}
}

func newRates() *rates {
	cache := func() *buckets { return fairshare.NewRecent[*bucket](bucketsMax) }
	r := &rates{keys: cache(), addrs: cache(), emails: cache(), unsent: cache(), stored: cache()}
	for class := range rateClasses {
		r.pasteKeys[class], r.pasteAddrs[class] = cache(), cache()
	}
	return r
}

// AdmitCaller counts one request against the rate limit of the caller's API key. The operator has no limit. Above the
// limit it returns KindRateLimited with RetryAfter and the details "limit" and "scope".
func (s *Service) AdmitCaller(ctx context.Context, c accounts.Caller) error {
	limit := s.state.Settings().RateKeyPerMinute
	if c.Rate > 0 {
		limit = c.Rate
	}
	if c.Operator {
		return nil
	}
	return countRequest(ctx, s.rates.keys, fairshare.AccountTenant(c.Key), allowancePer(time.Minute, limit), "key")
}

// AdmitAddr counts a request without valid credentials against the bucket of its address. For
// IPv6 it also counts against the buckets of the enclosing networks. It returns the same
// errors as AdmitCaller.
func (s *Service) AdmitAddr(ctx context.Context, a netip.Addr) error {
	return countRequest(ctx, s.rates.addrs, fairshare.ClientTenant(a), allowancePer(time.Minute, s.state.Settings().RateIPPerMinute), "ip")
}

// Admit counts one request to the Paste69 API against the rate limit of its class. Reads and writes with an API key are
// counted per key, and all other requests per IP address. Above the limit it returns KindRateLimited with RetryAfter
// and the details "limit" and "scope".
func (s *Service) Admit(ctx context.Context, class RateClass, c accounts.Caller, a netip.Addr) error {
	r := s.state.Settings().Paste69.Rates
	byKey, byAddr := r.ReadKey, allowanceOf(r.ReadAddr)
	switch class {
	case RateReads:
	case RateWrites:
		byKey, byAddr = r.WriteKey, allowanceOf(r.WriteAddr)
	case RateKeyRequests:
		c, byAddr = accounts.Caller{}, allowancePer(time.Hour, r.KeyRequestsPerHour)
	case RateWrongSecrets: // not reported, so that a response does not show whether a secret was checked
		_, err := takeToken(s.rates.pasteAddrs[class], fairshare.ClientTenant(a), allowancePer(time.Minute, r.WrongSecretsPerMinute), "ip")
		return err
	case RateReports:
		c, byAddr = accounts.Caller{}, allowancePer(time.Hour, reportsPerHour)
	}
	if c.Key != "" {
		return countRequest(ctx, s.rates.pasteKeys[class], fairshare.AccountTenant(c.Key), allowanceOf(byKey), "key")
	}
	return countRequest(ctx, s.rates.pasteAddrs[class], fairshare.ClientTenant(a), byAddr, "ip")
}

// CheckWrongSecrets returns KindRateLimited if an IP address has sent too many wrong secrets. The check itself does not
// count as a guess. Call it before verifying a secret, and skip the verification if it returns an error. Then nobody
// gets more guesses than the limit.
func (s *Service) CheckWrongSecrets(a netip.Addr) error {
	_, err := takeTokens(s.rates.pasteAddrs[RateWrongSecrets], fairshare.ClientTenant(a), allowancePer(time.Minute, s.state.Settings().Paste69.Rates.WrongSecretsPerMinute), "ip", 1, 0)
	return err
}

// AdmitEmail limits how many API keys can be requested for one e-mail address in a day. The limit is per recipient,
// since anybody can enter another person's address. It returns the same errors as Admit.
func (s *Service) AdmitEmail(email string) error {
	_, err := takeToken(s.rates.emails, emailTenant(email), s.emailAllowance(), "email")
	return err
}

// ReturnEmail undoes AdmitEmail for a mail that was not sent.
func (s *Service) ReturnEmail(email string) {
	returnToken(s.rates.emails, emailTenant(email), s.emailAllowance())
}

func emailTenant(email string) fairshare.Tenant {
	return fairshare.AccountTenant(strings.ToLower(email))
}

func (s *Service) emailAllowance() allowance {
	return allowancePer(24*time.Hour, s.state.Settings().Paste69.Rates.KeyRequestsPerDayEmail)
}

// ReturnRequest undoes Admit for a request of RateKeyRequests whose mail was not sent, up to unsentPerMinute times.
func (s *Service) ReturnRequest(a netip.Addr) {
	client := fairshare.ClientTenant(a)
	if _, err := takeToken(s.rates.unsent, client, allowancePer(time.Minute, unsentPerMinute), "ip"); err != nil {
		return
	}
	returnToken(s.rates.pasteAddrs[RateKeyRequests], client, allowancePer(time.Hour, s.state.Settings().Paste69.Rates.KeyRequestsPerHour))
}

// returnToken undoes takeToken.
func returnToken(cache *buckets, who fairshare.Tenant, a allowance) {
	for name, times := range who.Counted {
		b := cache.GetOrCreate(name, func() *bucket { return &bucket{} })
		b.mu.Lock()
		b.refill(time.Now(), a.scaledBy(times))
		b.used = max(0, b.used-1)
		b.mu.Unlock()
	}
}

// countRequest takes a token for a request, and reports the bucket's state to its context.
func countRequest(ctx context.Context, cache *buckets, who fairshare.Tenant, a allowance, scope string) error {
	rate, err := takeToken(cache, who, a, scope)
	report(ctx, rate)
	return err
}

func takeToken(cache *buckets, who fairshare.Tenant, a allowance, scope string) (Rate, error) {
	return takeTokens(cache, who, a, scope, 1, 1)
}

// takeTokens applies a rate limit to a tenant, who may have several token buckets. If every bucket is full or has at
// least `need` tokens, takeTokens removes `take` tokens from each. Otherwise it removes none and returns
// KindRateLimited. The returned Rate describes the bucket with the fewest tokens left.
func takeTokens(cache *buckets, who fairshare.Tenant, a allowance, scope string, need, take int64) (Rate, error) {
	if a.perSecond <= 0 || a.burst <= 0 {
		return Rate{}, nil
	}
	now := time.Now()
	all := make([]*bucket, 0, 1)
	wait := time.Duration(0)
	// All requests lock the bucket of the tenant first, then those of the enclosing networks,
	// the smallest first. This order prevents deadlocks.
	for name, times := range who.Counted {
		b := cache.GetOrCreate(name, func() *bucket { return &bucket{} })
		b.mu.Lock()
		defer b.mu.Unlock()
		b.refill(now, a.scaledBy(times))
		all, wait = append(all, b), max(wait, b.timeUntilTokens(need))
	}
	var fewest Rate
	for i, b := range all {
		if wait == 0 {
			b.used += float64(take)
		}
		if r := b.status(); i == 0 || r.Remaining < fewest.Remaining {
			fewest = r
		}
	}
	if wait == 0 {
		return fewest, nil
	}
	return fewest, &storage.Error{
		Op: "limits.takeToken", Kind: storage.KindRateLimited, Code: errcode.RateLimited,
		Details: map[string]any{"limit": fewest.Limit, "scope": scope}, RetryAfter: wait,
	}
}

// refill refills the bucket for the time that has passed. If the allowance has changed, it resets the bucket to full.
func (b *bucket) refill(now time.Time, a allowance) {
	b.used = max(0, b.used-a.perSecond*now.Sub(b.at).Seconds())
	if b.a != a {
		b.a, b.used = a, 0
	}
	b.at = now
}

// timeUntilTokens returns how long a tenant has to wait until the bucket has n tokens, or is full.
func (b *bucket) timeUntilTokens(n int64) time.Duration {
	over := min(b.used, b.used+float64(n-b.a.burst))
	return max(0, time.Duration(math.Ceil(over/b.a.perSecond*float64(time.Second))))
}

func (b *bucket) status() Rate {
	return Rate{
		Limit: b.a.burst, Remaining: max(0, int64(float64(b.a.burst)-b.used)),
		Reset: time.Duration(b.used / b.a.perSecond * float64(time.Second)),
	}
}
