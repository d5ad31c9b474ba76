package operator

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/mailbox"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// contents is what an account still has, and therefore what its deletion removes.
type contents struct {
	Bytes  int64
	Items  []itemCount // without the kinds of which it has none
	Locked meta.Locks
	Shared []string // buckets that others use
}

type itemCount struct {
	Kind  string
	Count int64
}

func (p *Pages) countContents(v *forms.Visit, a meta.Account) (contents, error) {
	n, err := p.s.Accounts.Contents(v.R.Context(), v.Caller, a.ID)
	items := []itemCount{
		{"Buckets", n.Buckets},
		{"Objects", n.Objects},
		{"Old versions", n.OldVersions},
		{"Uploads", n.Uploads},
		{"Pastes", n.Pastes + n.Notes},
		{"Short links", n.Links},
		{"JSON bins", n.Bins},
		{"Collections", n.Collections},
		{"Schemas", n.SchemaDocs},
		{"Keys", n.Keys},
	}
	reach, reachErr := p.s.Objects.ReachOf(v.R.Context(), v.Caller, a.ID)
	return contents{a.UsedBytes, slices.DeleteFunc(items, func(c itemCount) bool { return c.Count == 0 }), n.Locked, reach.SharedByOwner()}, cmp.Or(err, reachErr)
}

type deletionPage struct {
	meta.Account

	Contents     contents
	Grace        string // the grace period, in words
	Confirmation string
}

// Terms tie the deletion to what its page says will be lost.
func (page deletionPage) Terms() forms.Terms {
	c := page.Contents
	return forms.Terms{
		{Name: "balance", Statement: "The balance is " + site.FormatMoney(page.BalanceCents)},
		{Name: "grace", Statement: "The grace period is " + page.Grace},
		{
			Name: "contents", Statement: "The account's data has changed; if it keeps changing, disable the account first",
			Basis: fmt.Sprint(c.Bytes, c.Items, c.Locked, c.Shared),
		},
	}
}

func (p *Pages) newDeletionPage(v *forms.Visit, a meta.Account) (page deletionPage, err error) {
	page = deletionPage{Account: a, Grace: formatGrace(p.s.Settings().DeletionGraceSeconds), Confirmation: confirmationFor(a)}
	page.Contents, err = p.countContents(v, a)
	return page, err
}

// RestoreTerms tie an undo to the deletion that its page showed.
func (a accountRow) RestoreTerms() forms.Terms {
	return forms.Terms{{
		Name: "deletion", Statement: "The deletion was requested again on " + site.FormatDate(a.Deletion.Requested),
		Basis: strconv.FormatInt(a.Deletion.Requested, 10),
	}}
}

// restore ends the deletion that the form's page showed.
func (p *Pages) restore(v *forms.Visit, partly bool) (meta.Account, error) {
	a, err := p.findAccount(v)
	if err != nil {
		return a, err
	}
	if a.IsBeingDeleted() {
		if err := v.Check(accountRow{Account: a}.RestoreTerms()); err != nil {
			return a, err
		}
	}
	return p.s.Accounts.Restore(v.R.Context(), v.Caller, a.ID, partly)
}

// confirmationFor returns what the operator must type to delete an account. Names would not do, because they are not unique.
func confirmationFor(a meta.Account) string { return cmp.Or(a.Email, a.ID) }

// showDeletion shows what deleting an account would remove, and asks for confirmation.
func (p *Pages) showDeletion(v *forms.Visit) error {
	a, err := p.findAccount(v)
	switch {
	case err != nil:
		return err
	case a.Deletion.Requested != 0:
		return site.Redirect(v.W, http.StatusSeeOther, v.Path(accountPath(a)))
	}
	page, err := p.newDeletionPage(v, a)
	if err != nil {
		return err
	}
	return v.Show("delete", "Delete "+accountName(a), page)
}

func (p *Pages) deleteAccount(v *forms.Visit) error {
	a, err := p.findAccount(v)
	if err != nil {
		return err
	}
	want, typed := confirmationFor(a), strings.TrimSpace(v.Field("typed"))
	if !strings.EqualFold(typed, want) && !mailbox.Same(typed, want) {
		return &storage.Error{Op: "operator.deleteAccount", Kind: storage.KindInvalid, Text: "Nothing was deleted. Type " + want + " to confirm"}
	}
	v.Next = accountPath(a)
	if a.Deletion.Requested != 0 {
		return v.Unchanged("Nothing was changed, because the deletion of this account had already been requested")
	}

	page, err := p.newDeletionPage(v, a)
	if err != nil {
		return err
	}
	if err := v.Check(page.Terms()); err != nil {
		return err
	}

	if a, err = p.s.Accounts.Delete(v.R.Context(), v.Caller, a.ID); err != nil {
		return err
	}
	return v.Done("Disabled " + accountName(a) + ", and scheduled its deletion")
}

// undoDeletion restores an account completely, and fails if its grace period has run out since the page was shown.
func (p *Pages) undoDeletion(v *forms.Visit) error {
	a, err := p.restore(v, false)
	if storage.CodeOf(err) == errcode.RemovalStarted { // the service's text names a command
		return &storage.Error{
			Op: "operator.undoDeletion", Kind: storage.KindConflict, Err: err,
			Text: "The grace period is over, so the account cannot be restored completely. You can still stop the deletion and keep what remains",
		}
	}
	if err != nil {
		return err
	}
	return v.Done("Restored " + accountName(a) + " with all of its data" + stillDisabled(a))
}

func (p *Pages) stopDeletion(v *forms.Visit) error {
	a, err := p.restore(v, true)
	if err != nil {
		return err
	}
	return v.Done("Stopped the deletion of " + accountName(a) + ", which keeps the data that remained" + stillDisabled(a))
}

func stillDisabled(restored meta.Account) string {
	if restored.Disabled {
		return ". It is disabled, as it was before the deletion"
	}
	return ""
}

func formatGrace(seconds int64) string {
	if seconds < 120 {
		return site.Pluralize(seconds, "second", "seconds")
	}
	return site.FormatDuration(1000 * seconds)
}
