package dashboard

import (
	"cmp"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// uploadPage has the form for a paid upload, and the prices.
type uploadPage struct {
	Max    int64 // bytes
	Days   []int
	Chosen string  // the days of a refused form
	Prices []price // nil: billing is off
	Terms  forms.Terms
	Taken  *forms.Term // what a file with the chosen name would replace; nil: nothing
}

func uploadTerms(v *forms.Visit, centsPerGiB int64) forms.Terms {
	return append(v.AccountTerms(), forms.PriceTerm(centsPerGiB))
}

func (d *Dashboard) showUploadForm(v *forms.Visit) error {
	if err := accounts.RequirePermission("dashboard.showUploadForm", v.Caller, accounts.Spend); err != nil {
		return err
	}

	taken, err := d.replacementToConfirm(v)
	if err != nil {
		return err
	}

	settings := d.s.Settings()
	v.Offer = site.OfferOf(settings) // the price on the page is the one in its terms
	return v.Show("upload", "Upload a large file", uploadPage{
		Max: settings.MaxUploadBytes, Days: extensionDays, Chosen: v.Field("days"),
		Prices: d.samplePrices(), Terms: uploadTerms(v, settings.PriceCentsPerGiB), Taken: taken,
	})
}

// storeUpload stores the file of a form as a paid upload. The request comes from the upload page,
// or from the front page's script if a file is too large for a paste.
func (d *Dashboard) storeUpload(v *forms.Visit) error {
	u, file, err := readUpload(v.R, v.Form())
	if err != nil {
		return err
	}
	centsPerGiB := d.s.Settings().PriceCentsPerGiB
	if err := v.Check(uploadTerms(v, centsPerGiB)); err != nil {
		return err
	}
	if u.Days == extensionDaysMax { // offered only without billing
		u.CostMax = new(int64)
	}
	if content.CheckFilename(file.Filename) == nil { // an invalid name is dropped, and does not fail the upload
		u.Filename = file.Filename
	}

	made, replayed, err := d.storeAtPrice(v, u, file, centsPerGiB)
	if err != nil {
		return err
	}
	v.Next = "/dashboard/files/upload/" + made.CID.String()
	outcome := site.Outcome{Message: d.describeUpload(v, made, centsPerGiB), Unchanged: replayed}
	if replayed {
		outcome.Message = "This form was sent before, so nothing more was charged. " + outcome.Message
	}

	switch {
	case forms.WantsJSON(v.R):
		return answerUploadScript(v, made, uploadLink(v, made.CID, u.Filename), outcome)
	case replayed:
		return v.Unchanged(outcome.Message)
	}
	return v.Done(outcome.Message)
}

// answerUploadScript responds to the front page's script, which shows the outcome itself unless it opens the upload's page.
func answerUploadScript(v *forms.Visit, made meta.UploadResult, link string, outcome site.Outcome) error {
	if v.Field("opens") != "" {
		site.CookiesFor(v.W, v.R).SetOutcome(v.Next, outcome)
	}

	body := map[string]any{"success": true, "url": link, "page": v.Path(v.Next), "message": outcome.Message, "expires": made.Expires}
	v.Next = ""
	v.W.Header().Set("Cache-Control", "no-store")
	return web.WriteJSON(v.W, http.StatusOK, body)
}

// describeUpload words what an upload has cost, how long it is kept, and what it has replaced.
func (d *Dashboard) describeUpload(v *forms.Visit, made meta.UploadResult, centsPerGiB int64) string {
	message := "Uploaded " + cmp.Or(made.Filename, "the file")
	if made.Existing {
		message += " again"
	}
	message += describeCharge(made.CostCents) + ". It is kept until " + site.FormatDate(made.Expires)

	switch isPaidBefore := made.Existing && centsPerGiB > 0; {
	case isPaidBefore && made.CostCents == 0:
		message += ". Nothing was charged, because you had paid for this period already"
	case isPaidBefore:
		message += ". Only the additional days were charged"
	}
	return message + d.describeReplacement(v, made)
}

// storeAtPrice stores a file, unless it costs more than at the given price, which can rise while the file is sent.
func (d *Dashboard) storeAtPrice(v *forms.Visit, u content.Upload, file *fields.Field, centsPerGiB int64) (made meta.UploadResult, replayed bool, err error) {
	ctx := v.R.Context()
	in, err := d.s.Content.Begin(ctx, v.Caller, u)
	if err != nil {
		return made, false, err
	}
	defer in.Close()

	body := &io.LimitedReader{R: file.Value, N: math.MaxInt64}
	if err := in.Read(ctx, body); err != nil {
		return made, false, err
	}
	if err := d.checkReplacement(v, u.Filename, in.CID()); err != nil {
		return made, false, err
	}

	size := math.MaxInt64 - body.N
	in.LimitCost(new(meta.PriceCents(size, u.Days, centsPerGiB)))
	return in.Commit(ctx, u.Days, web.UploadType(file.ContentType))
}

// readUpload parses an upload form and stops at the file part, which it returns unread. It leaves the terms and the
// days in `form`. The page's script adds two fields. "cents" is the price that the user saw, and caps the cost.
// "call" is an idempotency key, so that a retry after a lost response is not charged again.
func readUpload(r *http.Request, form url.Values) (u content.Upload, file *fields.Field, err error) {
	const op = "dashboard.readUpload"
	parts, err := fields.NewMultipartReader(r.Body, r.Header.Get("Content-Type"))
	if err != nil {
		return u, nil, fields.ClientError(err)
	}
	u.ContentLength = -1
	for {
		f, err := parts.Next()
		switch {
		case err == io.EOF: //nolint:errorlint // never wrapped
			return u, nil, storage.Invalid(op, errcode.InvalidParameter, "file", "a file")
		case err != nil:
			return u, nil, fields.ClientError(err)
		case f.Filename != "" && u.Days == 0:
			return u, nil, storage.Invalid(op, errcode.InvalidParameter, "days", "sent before the file")
		case f.Filename != "":
			f.Value = io.MultiReader(f.Value, uploadFormEnd{parts})
			return u, f, nil
		}
		if err := readUploadOption(f, &u, form); err != nil {
			return u, nil, err
		}
	}
}

// uploadOptions are the fields of an upload form that must precede its file.
var uploadOptions = []string{"days", "cents", "call", "replace", site.TermPrefix + "account", site.TermPrefix + "price"}

// uploadFormEnd is an empty reader that follows the file of an upload form. It fails the upload before the account is
// charged if the rest of the form has a file or an option, which would be lost.
type uploadFormEnd struct{ parts *fields.Parts }

// Read implements io.Reader.
func (e uploadFormEnd) Read([]byte) (int, error) {
	for {
		f, err := e.parts.Next()
		switch {
		case err == io.EOF: //nolint:errorlint // never wrapped
			return 0, io.EOF
		case err != nil:
			return 0, fields.ClientError(err)
		case f.HoldsFile():
			return 0, invalidFormError("The form has more than one file. Upload each of them separately", nil)
		case slices.Contains(uploadOptions, f.Name):
			return 0, storage.Invalid("dashboard.Read", errcode.InvalidParameter, f.Name, "sent before the file")
		}
		if err := f.RejectProtection(); err != nil {
			return 0, err
		}
	}
}

func isOfferedRetention(days int) bool {
	return days == extensionDaysMax || slices.Contains(extensionDays, days)
}

func readUploadOption(f *fields.Field, u *content.Upload, form url.Values) error {
	const op = "dashboard.readUploadOption"
	text, err := f.Text()
	if err != nil {
		return err
	}
	if fields.RequestsProtection(f.Name, text) {
		return fields.UnsupportedProtectionError(f.Name)
	}
	if slices.Contains(uploadOptions, f.Name) {
		form.Set(f.Name, text)
	}

	n, wrong := strconv.ParseInt(text, 10, 64)
	switch f.Name {
	case "days":
		if u.Days = int(n); wrong != nil || !isOfferedRetention(u.Days) {
			return storage.Invalid(op, errcode.InvalidParameter, "days", "30, 90 or 360, or 36480 without billing")
		}
	case "cents":
		if u.CostMax = &n; wrong != nil || n < 0 {
			return storage.Invalid(op, errcode.InvalidParameter, "cents", "a whole number, 0 or greater")
		}
	case "call":
		u.Idem = &state.Idempotency{Key: text, Request: op}
	}
	return nil
}
