// Package accounts authenticates callers and manages what accounts have: keys and
// tokens for all HTTP APIs, login sessions, and balances.
package accounts

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/secrets"
	"ringbin/node/openid"
	"ringbin/node/service/counters"
	"ringbin/node/service/state"
)

// Allowances limit how many keys and links are requested for one e-mail address.
type Allowances interface {
	AdmitEmail(email string) error
	// ReturnEmail undoes AdmitEmail.
	ReturnEmail(email string)
	// ReturnRequest undoes the counting of a client's request for a link.
	ReturnRequest(client netip.Addr)
}

// Options are the dependencies and settings of a Service.
type Options struct {
	State      *state.State
	Counts     *counters.Counts
	Trust      *cluster.Trust
	Sealers    secrets.Source
	Allowances Allowances
	SMTP       SMTPConfig
	Dial       func(ctx context.Context, network, addr string) (net.Conn, error)
	// MaxStale is the maximum age of the metadata against which keys are checked.
	MaxStale     time.Duration
	PasteBaseURL string // base URL of the links to new keys
	Logger       *slog.Logger
	// Provider authenticates people by OpenID Connect. It may be nil.
	Provider *openid.Provider
	// SiteURL returns the configured address of the web pages for login links, or "".
	SiteURL func() string
	// PlainHTTP means that browsers can log in without TLS.
	PlainHTTP bool
	// MinIORoot is the access key id of the root user if the node runs in MinIO's place, and otherwise "".
	MinIORoot string
}

// Service authenticates callers and manages accounts, keys, tokens and sessions.
type Service struct {
	state        *state.State
	counts       *counters.Counts
	trust        *cluster.Trust
	sealers      secrets.Source
	allowances   Allowances
	mails        *mailer
	maxStale     time.Duration
	pasteBaseURL string
	siteURL      func() string
	plainHTTP    bool
	minioRoot    string
	logger       *slog.Logger
	provider     *openid.Provider
}

// Close waits for pending e-mails, and aborts them when ctx ends. Afterwards, requests to e-mail
// an API key fail.
func (s *Service) Close(ctx context.Context) { s.mails.close(ctx) }

// New returns a Service.
func New(o Options) *Service {
	return &Service{
		state: o.State, counts: o.Counts, trust: o.Trust, sealers: o.Sealers, allowances: o.Allowances, provider: o.Provider,
		mails: newMailer(o.SMTP, o.PasteBaseURL, o.Dial, o.Logger), maxStale: o.MaxStale, pasteBaseURL: o.PasteBaseURL, siteURL: o.SiteURL, logger: o.Logger,
		plainHTTP: o.PlainHTTP, minioRoot: o.MinIORoot,
	}
}
