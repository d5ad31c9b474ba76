package dashboard

import (
	"fmt"
	"strconv"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/content"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// An upload takes its filename, and with it the renewal, from other content of the account. The pages ask before
// that, and report it afterwards.

// findNameHolder returns the caller's upload that has a filename, if it is stored or can still be renewed.
func (d *Dashboard) findNameHolder(v *forms.Visit, name string) (holder meta.Reference, found bool, err error) {
	if isName := content.CheckFilename(name) == nil; !isName {
		return holder, false, nil
	}
	page, err := d.s.Content.Retention().Files(v.R.Context(), v.Caller, meta.UploadQuery{Prefix: name, Limit: 1, Expired: true})
	if err != nil || len(page.Items) == 0 {
		return holder, false, err
	}

	holder = page.Items[0]
	return holder, holder.Filename == name && (!holder.Expired || holder.RenewDays > 0), nil
}

// replacementTerm states what happens if other content takes the filename of an upload.
func replacementTerm(holder meta.Reference) forms.Term {
	statement := fmt.Sprintf("You already have an upload named %s (%s). The new file takes its name", holder.Filename, site.FormatSize(holder.CID.Size()))
	if holder.RenewDays > 0 {
		statement += fmt.Sprintf(" and its automatic renewal every %d days. Unless the older file has another name, it then expires on ", holder.RenewDays)
	} else {
		statement += ". The older file stays at its link until "
	}
	return forms.Term{Name: "replace", Statement: statement + site.FormatDate(holder.Expires), Basis: holder.CID.String()}
}

// replacementToConfirm returns the question about the name of a refused file, or of one that the front page's script
// is about to send. A file of the same size is probably the same, which only its bytes can tell.
func (d *Dashboard) replacementToConfirm(v *forms.Visit) (question *forms.Term, err error) {
	holder, found, err := d.findNameHolder(v, v.Field("name"))
	if found && v.Field("size") != strconv.FormatInt(holder.CID.Size(), 10) {
		question = new(replacementTerm(holder))
	}
	return question, err
}

// checkReplacement refuses content that would take the name of another upload, unless the form confirms that. As with
// all terms, a request that was not made from a page is not asked.
func (d *Dashboard) checkReplacement(v *forms.Visit, name string, cid storage.CID) error {
	if !v.Form().Has(site.TermPrefix + "account") {
		return nil
	}
	holder, found, err := d.findNameHolder(v, name)
	if err != nil || !found || holder.CID == cid {
		return err
	}
	if v.Field("replace") == replacementTerm(holder).Fingerprint() {
		return nil
	}

	v.Form().Set("name", name) // for replacementToConfirm
	return &storage.Error{
		Op: "dashboard.checkReplacement", Kind: storage.KindConflict,
		Text: "Nothing was uploaded or charged, because another upload is named " + name + ". Confirm that you want to replace it, or rename the file",
	}
}

// describeReplacement returns the sentences that end the outcome of an upload: its renewal, and what became of the
// previous holder of its name. The upload is paid for, so a failed read only shortens them.
func (d *Dashboard) describeReplacement(v *forms.Visit, made meta.UploadResult) (text string) {
	uploads := d.s.Content.Retention()
	if r, err := uploads.Upload(v.R.Context(), v.Caller, made.CID); err == nil && r.RenewDays > 0 {
		text = fmt.Sprintf(". It is renewed automatically every %d days", r.RenewDays)
	}
	if made.Former == nil {
		return text
	}

	text += ". It took the name of an older upload"
	former, err := uploads.Upload(v.R.Context(), v.Caller, *made.Former)
	switch {
	case err != nil:
		return text
	case former.RenewDays > 0:
		return text + ", which is still renewed"
	}
	return text + ", which is not renewed and expires on " + site.FormatDate(former.Expires)
}
