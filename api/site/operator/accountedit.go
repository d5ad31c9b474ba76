package operator

import (
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// noEdits is the outcome of a form whose fields all have their present values.
const noEdits = "Nothing was saved, because the form had no changes"

// changeAccount saves only the fields that were edited, so that an old page cannot undo a later change, such as
// disabling the account.
func (p *Pages) changeAccount(v *forms.Visit) error {
	before, err := p.findAccount(v)
	if err != nil {
		return err
	}
	patch, err := accountPatch(v, before)
	if err != nil {
		return err
	}
	if patch == (accounts.AccountPatch{}) {
		return v.Unchanged(noEdits)
	}

	after, err := p.s.Accounts.UpdateAccount(v.R.Context(), v.Caller, before.ID, patch)
	if err != nil {
		return err
	}

	changes := describeAccountEdits(before, after)
	if len(changes) == 0 {
		return v.Unchanged(noEdits)
	}
	return v.Done("Saved " + accountName(after) + ": " + strings.Join(changes, "; "))
}

func accountPatch(v *forms.Visit, a meta.Account) (patch accounts.AccountPatch, err error) {
	edits := v.Edits()
	hasText := func(name, label, current string) bool {
		return len(v.Fields(name)) > 0 && edits.Has(name, label, current)
	}

	if hasText("name", "The name", a.Name) {
		patch.Name = new(v.Field("name"))
	}
	if hasText("email", "The email address", a.Email) {
		patch.Email = new(strings.TrimSpace(v.Field("email")))
	}
	hasQuota := hasText("quota", "The quota", site.FormatQuota(a.QuotaBytes))
	if edits.HasTick("admin", a.Admin) {
		patch.Admin = new(!a.Admin)
	}
	switchesDisabled := edits.HasTick("disabled", false) || edits.HasTick("disabled", true)
	if switchesDisabled && a.Deletion.Requested != 0 { // the deletion has set Disabled, and its undo resets it
		return patch, &storage.Error{
			Op: "operator.changeAccount", Kind: storage.KindConflict,
			Text: "Nothing was saved, because the account's deletion was requested after you opened this page. " +
				"It is disabled only while that lasts. To disable or enable it permanently, undo the deletion first",
		}
	}
	if edits.HasTick("disabled", a.Disabled) {
		patch.Disabled = new(!a.Disabled)
	}
	if err := edits.Err(); err != nil {
		return patch, err
	}

	if patch.Email != nil && *patch.Email == "" {
		return patch, &storage.Error{
			Op: "operator.changeAccount", Kind: storage.KindInvalid,
			Text: "Nothing was saved. The email address identifies the account, so it cannot be removed. Enter another address, or disable the account",
		}
	}
	if hasQuota {
		quota, err := v.QuotaField()
		if err != nil {
			return patch, err
		}
		patch.QuotaBytes = &quota
	}
	return patch, nil
}

func describeAccountEdits(before, after meta.Account) (changes []string) {
	quota := "it has the default quota"
	if after.QuotaBytes != 0 {
		quota = "its quota is " + site.FormatQuota(after.QuotaBytes)
	}

	for _, c := range []struct {
		happened bool
		text     string
	}{
		{before.Name != after.Name, "it was renamed from “" + before.Name + "”"},
		{before.Email != after.Email, "its email address is " + after.Email},
		{before.QuotaBytes != after.QuotaBytes, quota},
		{!before.Admin && after.Admin, "it is an administrator of all secret pastes"},
		{before.Admin && !after.Admin, "it is no longer an administrator"},
		{!before.Disabled && after.Disabled, "it is disabled, with all of its keys"},
		{before.Disabled && !after.Disabled, "it is enabled again"},
	} {
		if c.happened {
			changes = append(changes, c.text)
		}
	}
	return changes
}
