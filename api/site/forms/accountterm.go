package forms

import (
	"ringbin/api/site"
	"ringbin/node/service/accounts"
)

// AccountTerms returns the terms of a form that creates something in the visitor's account. Another tab may log in to
// another account while the page is open.
func AccountTerms(c accounts.Caller, visitor site.Visitor) Terms {
	return Terms{{Name: "account", Statement: "You are logged in as " + visitor.Name, Basis: c.Account}}
}

// AccountTerms returns the [AccountTerms] of the visit.
func (v *Visit) AccountTerms() Terms { return AccountTerms(v.Caller, v.Visitor) }
