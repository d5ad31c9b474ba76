package dashboard

import (
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
)

// warningsCard is the part of the overview that the expiry digest also mails.
type warningsCard struct {
	*accounts.Warnings

	Days        int
	UploadRows  []item
	RenewalRows []item
	KeyRows     []keyRow
}

// addWarnings adds the uploads and keys that will expire unless the owner acts.
func (d *Dashboard) addWarnings(v *forms.Visit, page *overviewPage) error {
	w, err := d.s.Accounts.OwnWarnings(v.R.Context(), v.Caller)
	if err != nil {
		return err
	}
	if w.IsEmpty() && !w.Incomplete {
		return nil
	}

	page.ExpiringTotal += w.CountUntil(v.Now + weekMillis)
	page.ExpiringMore = page.ExpiringMore || w.Incomplete
	page.Warnings = &warningsCard{
		Warnings:    w,
		Days:        accounts.WarningDays,
		UploadRows:  toItems(v, w.Uploads.First, d.uploadItemWithDeadline),
		RenewalRows: toItems(v, w.Renewals.First, d.uploadItemWithDeadline),
	}
	for _, k := range w.Keys.First {
		page.Warnings.KeyRows = append(page.Warnings.KeyRows, keyRow{Credential: k, Own: k.ID == v.Caller.Key})
	}
	return nil
}
