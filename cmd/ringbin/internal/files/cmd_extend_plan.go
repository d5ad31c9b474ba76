package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/oldnodes"
	"ringbin/storage"
)

// extensionPlan is what "ringbin extend" is about to do and, afterwards, what it has done.
type extensionPlan struct {
	Days         int              `json:"days"`
	Renew        string           `json:"renew,omitempty"`
	DryRun       bool             `json:"dry_run"`
	PriceCents   int64            `json:"price_cents"`
	BalanceCents int64            `json:"balance_before_cents"`
	ChargedCents int64            `json:"charged_cents"`
	Resume       time.Time        `json:"resume_expires_before,omitzero"` // set if the run stopped early
	Uploads      []*plannedUpload `json:"uploads"`
}

// plannedUpload is one content, however many of the operands name it.
type plannedUpload struct {
	CID        storage.CID `json:"cid"`
	Filename   string      `json:"filename,omitempty"`
	Expires    time.Time   `json:"expires"`
	Expired    bool        `json:"expired"`
	PriceCents int64       `json:"price_cents"`
	Outcome    string      `json:"outcome"`

	renews bool
}

// The values of plannedUpload.Outcome.
const (
	outcomePending = "pending"
	outcomeDone    = "done"
	outcomeFailed  = "failed"
	outcomeUnknown = "unknown"
)

func (u *plannedUpload) label() string {
	if u.Filename == "" {
		return u.CID.String()
	}
	return cli.SanitizeForTerminal(u.Filename)
}

// selectUploads resolves all operands. Unless `before` is zero, it keeps only the uploads that expire before then.
func (o *extendOptions) selectUploads(c *client.Client, args []string, before time.Time) ([]*plannedUpload, error) {
	if err := oldnodes.Check(o.Cmd.Context(), c); err != nil {
		return nil, err
	}

	uploads := []*plannedUpload{}
	seen := map[storage.CID]bool{}
	for _, arg := range args {
		files, err := o.findOwnUploads(c, arg)
		if err != nil {
			return nil, err
		}

		for _, m := range files {
			cid, err := storage.ParseCID(m.CID)
			if err != nil {
				return nil, err
			}
			selected := before.IsZero() || m.Expires.Before(before)
			if seen[cid] || !selected {
				continue
			}

			seen[cid] = true
			uploads = append(uploads, &plannedUpload{
				CID:      cid,
				Filename: m.Filename,
				Expires:  m.Expires,
				Expired:  m.isExpired(),
				Outcome:  outcomePending,
				renews:   m.RenewalDays > 0,
			})
		}
	}
	return uploads, nil
}

// findOwnUploads returns the account's uploads that one operand names.
func (o *extendOptions) findOwnUploads(c *client.Client, arg string) ([]metadata, error) {
	if selectsAllByAccident(arg) {
		return nil, exitcode.Usagef("%q would select all your files. If you intend that, give a single dot", arg)
	}

	t, err := resolveOperandAmong(o.ClientOptions, arg, extendableFiles)
	switch {
	case err != nil:
		return nil, explainLocalPath(arg, err)
	case t.files != nil:
		return t.files, nil
	case !t.named: // the link is not printed, because it may contain a key
		return nil, exitcode.Usagef("a URL has no CID, so it is not that of an upload. Change the expiry of a paste or a short link "+
			"on the dashboard. If it points to an object, note that %s", cli.S3Advice)
	}

	if err := t.checkLinkNamesContent(o.Cmd.Context()); err != nil {
		return nil, err
	}
	own, err := fetchOwnUpload(o.Cmd.Context(), c, t.cid.String())
	if cli.HasStatus(err, http.StatusNotFound) {
		return nil, exitcode.Attach(exitcode.NotFound,
			fmt.Errorf(`your account has no upload %s that can be extended: "ringbin ls --by-expiry" lists those that can`, t.cid))
	}
	return []metadata{own}, err
}

// explainLocalPath replaces the error for an operand that names nothing in the cluster, but exists on this machine.
func explainLocalPath(arg string, err error) error {
	code := exitcode.ForError(err)
	if code != exitcode.NotFound && !errors.Is(err, errBadName) {
		return err
	}
	info, missing := os.Stat(arg)
	if missing != nil {
		return err
	}

	if info.Mode().IsRegular() {
		return exitcode.Attach(code, fmt.Errorf("%q is a local path, and no upload has this name. "+
			"If you have uploaded the file, run: ringbin extend $(ringbin cid %s)", arg, cli.QuotePathForShell(arg)))
	}
	return exitcode.Attach(code, fmt.Errorf(`%q is a local path, and no upload has this name: `+
		`give the name that "ringbin ls --by-expiry" shows, or upload it with "ringbin put"`, arg))
}

// fetchPrices fills in the balance and the prices.
func (p *extensionPlan) fetchPrices(ctx context.Context, c *client.Client) error {
	var balance struct {
		Cents int64 `json:"balance_cents"`
	}
	if err := c.Call(ctx, http.MethodGet, "/api/balance", nil, &balance); err != nil {
		return err
	}
	p.BalanceCents = balance.Cents

	if p.Renew == renewOff {
		p.Days = 0
		return nil
	}

	bySize := slices.Clone(p.Uploads)
	slices.SortFunc(bySize, func(a, b *plannedUpload) int { return cmp.Compare(a.CID.Size(), b.CID.Size()) })
	if err := p.priceRange(ctx, c, bySize, 0, -1); err != nil {
		return err
	}
	for _, u := range p.Uploads {
		p.PriceCents += u.PriceCents
	}
	return nil
}

// priceRange prices uploads that are sorted by size, and cost from `least` to `most` cents; -1 means no upper bound.
// A larger upload never costs less, so a few requests are enough for thousands of small files.
func (p *extensionPlan) priceRange(ctx context.Context, c *client.Client, bySize []*plannedUpload, least, most int64) error {
	if least == most || len(bySize) == 0 {
		for _, u := range bySize {
			u.PriceCents = least
		}
		return nil
	}

	middle := len(bySize) / 2
	cents, err := c.Price(ctx, bySize[middle].CID.Size(), p.Days)
	if err != nil {
		return err
	}
	bySize[middle].PriceCents = cents

	if err := p.priceRange(ctx, c, bySize[:middle], least, cents); err != nil {
		return err
	}
	return p.priceRange(ctx, c, bySize[middle+1:], cents, most)
}

// check returns an error if the cluster would refuse a part of the plan.
func (p *extensionPlan) check() error {
	if p.Renew == "" && p.PriceCents > p.BalanceCents {
		return exitcode.Attach(exitcode.Refused, fmt.Errorf("nothing was extended, because the price is %s and your balance is %s: add %s, or choose fewer files or days",
			cli.FormatDollars(p.PriceCents), cli.FormatDollars(p.BalanceCents), cli.FormatDollars(p.PriceCents-p.BalanceCents)))
	}

	latest := time.Now().UTC().AddDate(0, 0, 100*yearDays-p.Days)
	for _, u := range p.Uploads {
		switch {
		case p.Renew == "" && u.Expires.After(latest):
			return exitcode.Usagef("days: %s would expire more than 100 years from now, so nothing was extended", u.label())
		case p.Renew == renewOn && u.Expired && !u.renews:
			return exitcode.Attach(exitcode.Refused, fmt.Errorf("renewal was not turned on, because %s has expired: first extend it without --renew", u.label()))
		}
	}
	return nil
}

func (p *extensionPlan) count(matches func(*plannedUpload) bool) (n int) {
	for _, u := range p.Uploads {
		if matches(u) {
			n++
		}
	}
	return n
}

func (p *extensionPlan) bytes() (total int64) {
	for _, u := range p.Uploads {
		total += u.CID.Size()
	}
	return total
}

func (p *extensionPlan) firstExpiry() time.Time {
	return slices.MinFunc(p.Uploads, func(a, b *plannedUpload) int { return a.Expires.Compare(b.Expires) }).Expires
}
