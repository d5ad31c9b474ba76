package dashboard

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// retentionOffer holds the forms that extend and renew one upload, or the uploads of a folder.
type retentionOffer struct {
	Uploads      []meta.Reference // each content once
	Balance      int64
	Renewing     int64 // how many of the uploads renew automatically
	Unpaid       int64 // how many of those the balance does not cover
	Stalled      int64 // how many of those have expired although it does
	Lapsed       int64 // how many have expired without renewal, and must be extended before they can have it
	Bytes        int64
	monthlyPrice int64 // cents per GiB
}

func (d *Dashboard) newRetentionOffer(v *forms.Visit, uploads ...meta.Reference) (*retentionOffer, error) {
	account, err := d.s.Accounts.Account(v.R.Context(), v.Caller)
	if err != nil {
		return nil, err
	}

	o := &retentionOffer{Balance: account.BalanceCents, monthlyPrice: d.s.Settings().PriceCentsPerGiB}
	seen := map[storage.CID]bool{}
	for _, r := range uploads {
		if seen[r.CID] {
			continue
		}
		seen[r.CID] = true
		o.Uploads = append(o.Uploads, r)
		o.Bytes += r.CID.Size()
		if r.RenewDays > 0 {
			o.Renewing++
		} else if r.Expired {
			o.Lapsed++
		}

		isCovered := meta.PriceCents(r.CID.Size(), r.RenewDays, o.monthlyPrice) <= o.Balance
		switch {
		case r.RenewalUnpaid && !isCovered:
			o.Unpaid++
		case r.Expired && r.RenewDays > 0 && isCovered:
			o.Stalled++
		}
	}
	return o, nil
}

// Billing reports whether billing is on.
func (o *retentionOffer) Billing() bool { return o.monthlyPrice > 0 }

// Count returns the number of uploads.
func (o *retentionOffer) Count() int64 { return int64(len(o.Uploads)) }

// Extensions returns the periods to choose from, with their prices.
func (o *retentionOffer) Extensions() (all []extension) {
	for _, days := range extensionDays {
		all = append(all, extension{days, o.totalCents(days)})
	}
	return all
}

func (o *retentionOffer) totalCents(days int) (cents int64) {
	for _, r := range o.Uploads {
		cents += meta.PriceCents(r.CID.Size(), days, o.monthlyPrice)
	}
	return cents
}

// Fingerprint identifies the price, the uploads and their expiries. A form sends it back, so it pays only for what its
// page showed, and is void once it has extended anything.
func (o *retentionOffer) Fingerprint() string {
	h := sha256.New()
	_, _ = fmt.Fprintln(h, o.monthlyPrice) // a hash never fails
	for _, r := range o.Uploads {
		_, _ = fmt.Fprintln(h, r.CID, r.Expires)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// acceptedDays returns the period that a form has chosen, unless the form belongs to another offer.
func (o *retentionOffer) acceptedDays(v *forms.Visit) (int, error) {
	const op = "dashboard.acceptedDays"
	if shown := v.Field("offer"); shown != "" && shown != o.Fingerprint() { // the form of earlier releases lacks the field
		return 0, staleOfferError(op)
	}
	days, err := v.IntField("days", 0)
	if err != nil {
		return 0, err
	}
	if days < 1 || days > extensionDaysMax || days%30 != 0 {
		return 0, storage.Invalid(op, "invalid_parameter", "days", "a positive multiple of 30, at most 36480")
	}
	return int(days), nil
}

// extensionDaysMax is the last whole month within 100 years.
const extensionDaysMax = 36_480

func staleOfferError(op string) error {
	return &storage.Error{
		Op: op, Kind: storage.KindConflict,
		Text: "This form was already sent, or the price or the files have changed. Nothing more was charged. Check the expiry below before you try again",
	}
}

// extensionDaysOf returns the days by which a form extends the uploads, if the balance covers them all.
func (o *retentionOffer) extensionDaysOf(v *forms.Visit) (int, error) {
	days, err := o.acceptedDays(v)
	if err != nil {
		return 0, err
	}
	if cents := o.totalCents(days); cents > o.Balance {
		return 0, &storage.Error{
			Op: "dashboard.extensionDaysOf", Kind: storage.KindPayment,
			Text: "Your balance is too low: this costs " + site.FormatMoney(cents) + ", so add " + site.FormatMoney(cents-o.Balance) + " first. Nothing was charged",
		}
	}
	return days, nil
}

// renewalDaysOf returns the period of renewal that a form asks for, or 0 if it turns renewal off.
func (o *retentionOffer) renewalDaysOf(v *forms.Visit) (int, error) {
	if v.Field("do") == "unrenew" {
		return 0, nil
	}
	if o.Lapsed > 0 {
		return 0, &storage.Error{Op: "dashboard.renewalDaysOf", Kind: storage.KindConflict, Text: "Extend what has expired before you turn renewal on"}
	}
	return o.acceptedDays(v)
}

// extendAsOffered extends one upload, unless its price has risen or its expiry has changed. It returns the charge.
func (d *Dashboard) extendAsOffered(ctx context.Context, v *forms.Visit, o *retentionOffer, r meta.Reference, days int) (int64, error) {
	cents := meta.PriceCents(r.CID.Size(), days, o.monthlyPrice)
	e := content.Extension{CID: r.CID, Days: days, CostMax: &cents, IfExpires: r.Expires}
	result, _, err := d.s.Content.Retention().Extend(ctx, v.Caller, e)
	if refusal, ok := errors.AsType[*storage.Error](err); ok && refusal.Field == "days" {
		return 0, storage.Invalid("dashboard.extendAsOffered", "invalid_parameter", "days", "fewer, because an expiry is at most 36500 days ahead")
	}
	return result.CostCents, err
}

// offerForUpload returns the offer for the upload in the path.
func (d *Dashboard) offerForUpload(v *forms.Visit) (*retentionOffer, error) {
	cid, err := storage.ParseCID(v.Params.ByName("id"))
	if err != nil || v.Params.ByName("kind") != kindUpload {
		return nil, state.NotFoundError("dashboard.offerForUpload")
	}
	r, err := d.s.Content.Retention().Upload(v.R.Context(), v.Caller, cid)
	if err != nil {
		return nil, err
	}
	return d.newRetentionOffer(v, r)
}

func (d *Dashboard) showUpload(v *forms.Visit) error {
	offer, err := d.offerForUpload(v)
	if err != nil {
		return err
	}
	r := offer.Uploads[0]
	page := filePage{item: d.uploadItemWithDeadline(v, r), Offer: offer, Folders: foldersAbove(r.Filename)}
	page.Ready = site.Ready{Link: page.Link, Facts: []string{"Anyone with the link can read it"}, Expires: r.Expires}
	return d.showFilePage(v, page)
}

// extendUpload has an action of its own, because nodes before version 1.4.0 accept "keep" without checking the offer.
func (d *Dashboard) extendUpload(v *forms.Visit) error {
	offer, err := d.offerForUpload(v)
	if err != nil {
		return err
	}
	days, err := offer.extensionDaysOf(v)
	if err != nil {
		return err
	}

	_, err = d.extendAsOffered(v.R.Context(), v, offer, offer.Uploads[0], days)
	if storage.CodeOf(err) == "expiry_changed" {
		return staleOfferError("dashboard.extendUpload")
	}
	return err
}

func (d *Dashboard) switchUploadRenewal(v *forms.Visit) error {
	offer, err := d.offerForUpload(v)
	if err != nil {
		return err
	}
	days, err := offer.renewalDaysOf(v)
	if err != nil {
		return err
	}
	_, err = d.s.Content.Retention().SetRenewal(v.R.Context(), v.Caller, offer.Uploads[0].CID, days)
	return err
}
