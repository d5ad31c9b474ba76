package accounts

import (
	"cmp"
	"context"
	"math"
	"slices"

	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

const (
	// WarningDays is how far [Warnings] look ahead.
	WarningDays = 14
	// warningsNamed is how many items of each kind are named. The others are only counted.
	warningsNamed = 10
	// requestUploadsMax is how many uploads a request reads, beginning with the one that expires first.
	requestUploadsMax = 10_000
)

// Warnings describe what an account will lose within [WarningDays] unless its owner acts. The overview and the expiry
// digest both show them.
type Warnings struct {
	Uploads  Expiring[meta.Reference] // without renewal, including expired ones that can still be extended
	Renewals Expiring[meta.Reference] // that the balance will not cover
	Keys     Expiring[Credential]

	Stalled      int64 // how many of Uploads have expired although the balance covers their renewal
	BalanceCents int64
	RenewalCents int64 // the price of all coming renewals
	Incomplete   bool  // more uploads expire than were read, so counts and sums may be too low
}

// Expiring is a set of items in the order of their expiry.
type Expiring[T any] struct {
	First []T // at most warningsNamed
	all   []expiry
}

func (e Expiring[T]) with(item T, x expiry) Expiring[T] {
	if len(e.First) < warningsNamed {
		e.First = append(e.First, item)
	}
	e.all = append(e.all, x)
	return e
}

// Count returns the number of items.
func (e Expiring[T]) Count() int64 { return int64(len(e.all)) }

// Unnamed returns the number of items that are not in First.
func (e Expiring[T]) Unnamed() int64 { return int64(len(e.all) - len(e.First)) }

// IsEmpty reports whether nothing was found.
func (w *Warnings) IsEmpty() bool { return w.Uploads.Count()+w.Renewals.Count()+w.Keys.Count() == 0 }

// CountUntil returns how many items expire at or before the given time.
func (w *Warnings) CountUntil(until int64) (n int64) {
	for _, x := range slices.Concat(w.Uploads.all, w.Renewals.all, w.Keys.all) {
		if x.at <= until {
			n++
		}
	}
	return n
}

// ShortfallCents returns how much must be deposited to cover the coming renewals.
func (w *Warnings) ShortfallCents() int64 { return max(0, w.RenewalCents-w.BalanceCents) }

// OwnWarnings returns the warnings of the caller's account, without what the caller may not list.
func (s *Service) OwnWarnings(ctx context.Context, c Caller) (*Warnings, error) {
	a, err := s.Account(ctx, c)
	if err != nil {
		return nil, err
	}

	w := &Warnings{}
	now := s.state.Now()
	if c.May(Spend) {
		if err := s.addUploadWarnings(ctx, w, a, now, requestUploadsMax); err != nil {
			return nil, err
		}
	}

	visible := func(k meta.Key) bool { return c.ManagesKeys(a.ID) || k.ID == c.Key }
	return w, s.addKeyWarnings(w, a, now, visible)
}

func warningHorizon(now int64) int64 { return now + WarningDays*state.DayMillis }

func (s *Service) addUploadWarnings(ctx context.Context, w *Warnings, a meta.Account, now int64, limit int) error {
	w.BalanceCents = a.BalanceCents
	price := s.state.Settings().PriceCentsPerGiB

	query := meta.UploadQuery{Limit: 1, Expired: true} // for most accounts, the first upload shows that none is near
	for read := 0; read < limit; {
		if err := ctx.Err(); err != nil {
			return err
		}
		page, next, err := s.state.Applied.UploadsByExpiry(a.ID, query, now)
		if err != nil {
			return err
		}

		for _, upload := range page {
			if upload.Expires > warningHorizon(now) {
				return nil
			}
			w.addUpload(upload, a, price)
		}
		if next == "" {
			return nil
		}
		read += query.Limit
		query.Cursor, query.Limit = next, min(state.PageMax, limit-read)
	}

	w.Incomplete = true
	return nil
}

// addUpload must be called in the order of expiry, which is the order in which renewals are charged.
func (w *Warnings) addUpload(upload meta.Reference, a meta.Account, priceCentsPerGiB int64) {
	if upload.RenewDays == 0 {
		w.Uploads = w.Uploads.with(upload, newExpiry(upload.CID.String(), upload.Expires, 0))
		return
	}

	cents := meta.PriceCents(upload.CID.Size(), upload.RenewDays, priceCentsPerGiB)
	w.RenewalCents += min(cents, math.MaxInt64-w.RenewalCents)
	if cents > 0 && w.RenewalCents > a.BalanceCents {
		// An owner who has made a deposit considers the matter closed, so a shortfall after it is news.
		w.Renewals = w.Renewals.with(upload, newExpiry(upload.CID.String(), upload.Expires, a.DepositedCents))
		return
	}

	if upload.Expired {
		w.Stalled++
		w.Uploads = w.Uploads.with(upload, newExpiry(upload.CID.String(), upload.Expires, 0))
	}
}

// warnedAPIs are the APIs whose keys a user holds. The others have only placeholders for logins.
var warnedAPIs = []string{APIHashBin, meta.APIUpload, APIPaste69, APIJSONBin, APIPasteWizard, meta.APIS3}

func (s *Service) addKeyWarnings(w *Warnings, a meta.Account, now int64, visible func(meta.Key) bool) error {
	keys, err := s.state.Applied.KeysExpiring(a.ID, now, warningHorizon(now))
	if err != nil {
		return err
	}

	slices.SortStableFunc(keys, func(a, b meta.Key) int { return cmp.Compare(a.Expires, b.Expires) })
	for _, k := range keys {
		if slices.Contains(warnedAPIs, k.API) && visible(k) {
			w.Keys = w.Keys.with(s.credentialOf(k), newExpiry(k.ID, k.Expires, 0))
		}
	}
	return nil
}
