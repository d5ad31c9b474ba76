package dashboard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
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
	account      forms.Terms
}

func (d *Dashboard) newRetentionOffer(v *forms.Visit, uploads ...meta.Reference) (*retentionOffer, error) {
	account, err := d.s.Accounts.Account(v.R.Context(), v.Caller)
	if err != nil {
		return nil, err
	}

	o := &retentionOffer{Balance: account.BalanceCents, monthlyPrice: d.s.Settings().PriceCentsPerGiB, account: v.AccountTerms()}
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

// RenewalPeriods is like Extensions, and adds the present period of renewal if it is another one.
func (o *retentionOffer) RenewalPeriods() []extension {
	all := o.Extensions()
	if days, err := strconv.Atoi(o.RenewalPeriod()); err == nil && !slices.Contains(extensionDays, days) {
		all = append(all, extension{days, o.totalCents(days)})
	}
	return all
}

// RenewalPeriod returns the days for which all the uploads are renewed, or else their state in words.
func (o *retentionOffer) RenewalPeriod() string {
	if o.Renewing == 0 {
		return "off"
	}
	days := o.Uploads[0].RenewDays
	if slices.ContainsFunc(o.Uploads, func(r meta.Reference) bool { return r.RenewDays != days }) {
		return fmt.Sprintf("on for %d of %d uploads", o.Renewing, o.Count())
	}
	return strconv.Itoa(days)
}

func (o *retentionOffer) totalCents(days int) (cents int64) {
	for _, r := range o.Uploads {
		cents += meta.PriceCents(r.CID.Size(), days, o.monthlyPrice)
	}
	return cents
}

// ExtensionTerms include the uploads' expiries, so a form is void once it has extended anything.
func (o *retentionOffer) ExtensionTerms() forms.Terms {
	const hint = "This form may have been sent already"
	statement := "No upload is selected. " + hint
	switch {
	case o.Count() == 1:
		statement = "This concerns 1 upload, which expires on " + site.FormatDate(o.Uploads[0].Expires) + ". " + hint
	case o.Count() > 1:
		statement = "Files were added, removed or extended: this concerns " + site.FormatCount(o.Count()) + " uploads of " + site.FormatSize(o.Bytes) +
			", and the first expires on " + site.FormatDate(o.Uploads[0].Expires) + ". Check the price. " + hint
	}

	var basis strings.Builder
	for _, r := range o.Uploads {
		_, _ = fmt.Fprintln(&basis, r.CID, r.Expires) // never fails
	}
	return o.termsFor(statement, basis.String())
}

// RenewalTerms include the uploads, so a form renews none that its page did not show.
func (o *retentionOffer) RenewalTerms() forms.Terms {
	cids := make([]string, len(o.Uploads))
	for i, r := range o.Uploads {
		cids[i] = r.CID.String()
	}
	slices.Sort(cids) // an extension changes the order of the uploads

	statement := "This concerns " + site.Pluralize(o.Count(), "upload", "uploads") + " of " + site.FormatSize(o.Bytes)
	return o.termsFor(statement, strings.Join(cids, " "))
}

func (o *retentionOffer) termsFor(uploads, basis string) forms.Terms {
	return append(slices.Clone(o.account), forms.PriceTerm(o.monthlyPrice), forms.Term{Name: "uploads", Statement: uploads, Basis: basis})
}

// acceptedDays returns the period that a form has chosen, unless its terms have changed.
func acceptedDays(v *forms.Visit, terms forms.Terms) (int, error) {
	const op = "dashboard.acceptedDays"
	if err := v.Check(terms); err != nil {
		return 0, err
	}

	days, err := v.IntField("days", 0)
	if err != nil {
		return 0, err
	}
	if days < 1 || days > extensionDaysMax || days%30 != 0 {
		return 0, storage.Invalid(op, errcode.InvalidParameter, "days", "a positive multiple of 30, at most 36480")
	}
	return int(days), nil
}

// extensionDaysMax is the last whole month within 100 years.
const extensionDaysMax = 36_480

// extensionDaysOf returns the days by which a form extends the uploads, if the balance covers them all.
func (o *retentionOffer) extensionDaysOf(v *forms.Visit) (int, error) {
	days, err := acceptedDays(v, o.ExtensionTerms())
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

// renewalDaysOf returns the period of renewal that a form asks for, or 0 if it turns renewal off. isNew is false if
// that would change nothing, or if the user has left the period as the page showed it.
func (o *retentionOffer) renewalDaysOf(v *forms.Visit) (days int, isNew bool, err error) {
	if v.Field("do") == "unrenew" {
		return 0, o.Renewing > 0, nil
	}
	if o.Lapsed > 0 {
		return 0, false, &storage.Error{Op: "dashboard.renewalDaysOf", Kind: storage.KindConflict, Text: "Extend what has expired before you turn renewal on"}
	}
	if days, err = acceptedDays(v, o.RenewalTerms()); err != nil {
		return 0, false, err
	}

	edits := v.Edits()
	isNew = edits.Has("days", "Automatic renewal", o.RenewalPeriod())
	return days, isNew, edits.Err()
}

// unchangedRenewal words the outcome of a form that has left renewal as it was.
func (o *retentionOffer) unchangedRenewal() string {
	if o.Renewing == 0 {
		return "Nothing was changed. Automatic renewal is off"
	}
	return "Nothing was changed, because you chose no new period"
}

// describeRenewal words the outcome of a form that has set the renewal of `what`.
func describeRenewal(what string, days int) string {
	if days == 0 {
		return "Turned off the automatic renewal of " + what
	}
	return fmt.Sprintf("Turned on the automatic renewal of %s, every %d days", what, days)
}

// describeCharge returns the words that end a message about something that was paid for.
func describeCharge(cents int64) string {
	if cents == 0 {
		return ""
	}
	return " for " + site.FormatMoney(cents)
}

// extendAsOffered extends one upload, unless its price has risen or its expiry has changed.
func (d *Dashboard) extendAsOffered(ctx context.Context, v *forms.Visit, o *retentionOffer, r meta.Reference, days int) (meta.ExtendResult, error) {
	cents := meta.PriceCents(r.CID.Size(), days, o.monthlyPrice)
	e := content.Extension{CID: r.CID, Days: days, CostMax: &cents, IfExpires: r.Expires}
	result, _, err := d.s.Content.Retention().Extend(ctx, v.Caller, e)
	if refusal, ok := errors.AsType[*storage.Error](err); ok && refusal.Field == "days" {
		return result, storage.Invalid("dashboard.extendAsOffered", errcode.InvalidParameter, "days", "fewer, because an expiry is at most 36500 days ahead")
	}
	return result, err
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

// extendUpload has an action that no earlier release knows. Their nodes would not check its terms, nor this one their forms.
func (d *Dashboard) extendUpload(v *forms.Visit) error {
	offer, err := d.offerForUpload(v)
	if err != nil {
		return err
	}
	days, err := offer.extensionDaysOf(v)
	if err != nil {
		return err
	}

	result, err := d.extendAsOffered(v.R.Context(), v, offer, offer.Uploads[0], days)
	if storage.CodeOf(err) == errcode.ExpiryChanged {
		return &storage.Error{
			Op: "dashboard.extendUpload", Kind: storage.KindConflict,
			Text: "This form may have been sent already: another request has just extended the upload. Nothing more was charged",
		}
	}
	if err != nil {
		return err
	}
	return v.Done(fmt.Sprintf("Extended by %d days%s, until %s", result.Days, describeCharge(result.CostCents), site.FormatDate(result.Expires)))
}

func (d *Dashboard) switchUploadRenewal(v *forms.Visit) error {
	offer, err := d.offerForUpload(v)
	if err != nil {
		return err
	}
	days, isNew, err := offer.renewalDaysOf(v)
	if err != nil {
		return err
	}
	if !isNew {
		return v.Unchanged(offer.unchangedRenewal())
	}

	r, err := d.s.Content.Retention().SetRenewal(v.R.Context(), v.Caller, offer.Uploads[0].CID, days)
	if err != nil {
		return err
	}
	return v.Done(describeRenewal("this upload", r.RenewDays))
}
