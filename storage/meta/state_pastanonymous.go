package meta

import (
	"slices"

	"ringbin/storage/table"
)

// AnonymousOwner is the id of the account that [FSM.AdoptAnonymousPastes] creates. No generated id has this form.
const AnonymousOwner = "anonymous"

// AdoptAnonymousPastes gives the anonymous pastes to a new account, so that an export of that account has them. Like
// [FSM.UnlockAccount], it is for a temporary copy of the state. It skips the pastes that `except` has, unless that is
// nil, and reports those that it withholds.
func (f *FSM) AdoptAnonymousPastes(except *FSM) ([]Correction, error) {
	const op = "AdoptAnonymousPastes"
	return f.amend(op, func(a *amendment) {
		pastes := selectRecords(a, tablePastes, func(p Paste) bool { return p.Account == anonymous })
		if except != nil {
			table.AbortOnError(except.viewSnapshot(op, func(r table.Reader) {
				pastes = slices.DeleteFunc(pastes, func(p Paste) bool { return table.Has(r, pasteKey(p.ID)) })
			}))
		}

		a.createAccount(Header{}, CreateAccount{ID: AnonymousOwner, Name: "Anonymous pastes"})
		for _, p := range pastes {
			a.adoptPaste(p)
		}
	})
}

func (a *amendment) adoptPaste(p Paste) {
	reported, _ := table.Get[Reported](a, Item{Kind: ItemPaste, ID: p.ID}.reportKey())
	if a.cache.settings.shouldHideReportedItem(reported) { // an import would publish it without its reports
		a.changed("paste", p.ID, "hidden because of abuse reports")
		return
	}

	a.dropRef(p.refID(), p.toRefRecord())
	p.Account = AnonymousOwner
	b, known := readBlobRecord(a, p.CID)
	a.putNewPaste(a.mustGetOwner(AnonymousOwner), p, b, known)
}
