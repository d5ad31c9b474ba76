package forms

// AccountTerms returns the terms of a form that creates something in the visitor's account. Another tab may log in to
// another account while the page is open.
func (v *Visit) AccountTerms() Terms {
	return Terms{{Name: "account", Statement: "You are logged in as " + v.Visitor.Name, Basis: v.Caller.Account}}
}
