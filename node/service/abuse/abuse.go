// Package abuse lets the operator take down pastes, short links, bins, S3 objects and content.
// It also stores abuse reports until the operator has decided about them. Callers
// name an item by any link that the cluster hands out, and the package finds the item.
package abuse

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"strings"
	"unicode/utf8"

	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/limits"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of the texts that people enter. LinkMax is in bytes, the others in characters.
const (
	LinkMax    = 8192 // a presigned URL with the longest key, percent-encoded, has about 3,500
	ReasonMax  = 1000
	ContactMax = 200
)

// Options are the dependencies of a Service.
type Options struct {
	State   *state.State
	Content *content.Service
	Limits  *limits.Service
	// ReporterKey returns the key with which the addresses of reporters are hashed. All
	// nodes have the same key, so any node recognizes a second report by the same
	// person.
	ReporterKey func() ([]byte, error)
}

// Service stores abuse reports, and lets the operator take down pastes, short links, bins and content.
type Service struct {
	o        Options
	readLink func(ctx context.Context, link string) Names
}

// New returns a Service.
func New(o Options) *Service {
	return &Service{o: o, readLink: func(context.Context, string) Names { return Names{} }}
}

// findReportable is like resolveLink, but returns KindNotFound for a CID without content, which can have no reports.
func (s *Service) findReportable(ctx context.Context, op, link string, operator bool) (meta.ItemDetails, error) {
	t, err := s.resolveLink(ctx, op, link, operator)
	if err == nil && t.absent {
		return meta.ItemDetails{}, state.NotFoundError(op)
	}
	return t.ItemDetails, err
}

// NewReport is an abuse report, as a visitor submits it.
type NewReport struct {
	Link    string
	Reason  string
	Contact string // how the operator can reach the reporter; may be empty
}

// Report stores a report for the operator. If link, reason or contact is invalid, it
// returns KindInvalid with the name of that field. Report returns KindNotFound
// (not_found) if the link shows nothing that the public may see. It returns
// KindRateLimited (rate_limited) if too many reports came from this network. It returns
// KindUnavailable (reports_full) if too many other reports wait for the operator. A later report from the same network
// extends the first, or returns KindConflict ([errcode.ReportTooLong]) if that is full.
func (s *Service) Report(ctx context.Context, from netip.Addr, r NewReport) (added meta.ReportAdded, err error) {
	const op = "abuse.Report"
	network := reporterNetwork(from)
	if err := s.o.Limits.Admit(ctx, limits.RateReports, accounts.Caller{}, network); err != nil {
		return added, err
	}
	reason, err := normalizeText(op, "reason", r.Reason, 1, ReasonMax)
	if err != nil {
		return added, err
	}
	contact, err := normalizeText(op, "contact", r.Contact, 0, ContactMax)
	if err != nil {
		return added, err
	}
	details, err := s.findReportable(ctx, op, r.Link, false)
	if err != nil {
		return added, err
	}
	key, err := s.o.ReporterKey()
	if err != nil {
		return added, err
	}
	mac := hmac.New(sha256.New, key)
	_, _ = mac.Write([]byte(ItemPath(details.Item) + " " + network.String())) // never fails
	return state.Submit[meta.ReportAdded](ctx, s.o.State, accounts.Caller{}, meta.AddReport{Item: details.Item, From: [16]byte(mac.Sum(nil)), Reason: reason, Contact: contact})
}

// normalizeText returns user input with CRLF converted to LF and surrounding space trimmed. It returns
// KindInvalid if the number of characters is outside the range [minimum, maximum].
func normalizeText(op, field, text string, minimum, maximum int) (string, error) {
	text = strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n"))
	if n := utf8.RuneCountInString(text); n < minimum || n > maximum || !utf8.ValidString(text) {
		return "", storage.Invalid(op, errcode.InvalidParameter, field, fmt.Sprintf("%d to %d characters", minimum, maximum))
	}
	return text, nil
}

// subscriberBits is the prefix length of an IPv6 network that a single person can easily obtain.
const subscriberBits = 48

// reporterNetwork maps an IPv6 address to its /48 prefix, so that one person's addresses count as one
// reporter. An IPv4 address stays the same.
func reporterNetwork(a netip.Addr) netip.Addr {
	a = a.Unmap().WithZone("")
	if p, err := a.Prefix(subscriberBits); err == nil && a.Is6() {
		return p.Addr()
	}
	return a
}

// Reports lists the reported items about which the operator has not decided yet, with
// their reports.
func (s *Service) Reports(ctx context.Context, c accounts.Caller, limit int, cursor string) (state.Page[meta.Waiting], error) {
	if err := accounts.RequireOperator("abuse.Reports", c); err != nil {
		return state.Page[meta.Waiting]{}, err
	}
	return state.ReadPage(ctx, s.o.State, limit, func(limit int) ([]meta.Waiting, string, error) {
		return s.o.State.Applied.Reports(cursor, limit, s.o.State.Now())
	})
}

// ReportsOf returns the item that a link points to, with its open abuse reports. It returns
// KindNotFound (not_found) if the item has none.
func (s *Service) ReportsOf(ctx context.Context, c accounts.Caller, link string) (meta.Waiting, error) {
	const op = "abuse.ReportsOf"
	if err := accounts.RequireOperator(op, c); err != nil {
		return meta.Waiting{}, err
	}
	details, err := s.findReportable(ctx, op, link, true)
	if err != nil {
		return meta.Waiting{}, err
	}
	r, waits, err := s.o.State.Applied.ReportsOf(details.Item)
	if err == nil && !waits {
		err = state.NotFoundError(op)
	}
	return meta.Waiting{Reported: r, Details: details}, err
}

// Dismiss closes the abuse reports about the item that a link points to, without taking the item
// down. The reason is optional. It returns KindNotFound (not_found) if the item has no open reports.
func (s *Service) Dismiss(ctx context.Context, c accounts.Caller, link, reason string) (meta.ItemDetails, error) {
	const op = "abuse.Dismiss"
	if err := accounts.RequireOperator(op, c); err != nil {
		return meta.ItemDetails{}, err
	}
	reason, err := normalizeText(op, "reason", reason, 0, ReasonMax)
	if err != nil {
		return meta.ItemDetails{}, err
	}
	details, err := s.findReportable(ctx, op, link, true)
	if err != nil {
		return meta.ItemDetails{}, err
	}
	n, err := state.Submit[int64](ctx, s.o.State, c, meta.DismissReports{Items: []meta.Item{details.Item}, Reason: reason})
	if err == nil && n == 0 {
		err = state.NotFoundError(op)
	}
	return details, err
}
