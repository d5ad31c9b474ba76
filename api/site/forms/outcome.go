package forms

import (
	"errors"

	"ringbin/api/site"
	"ringbin/api/web"
)

// errNoOutcome is a bug in a page: a redirect without a message would look like success, whatever the form has done.
var errNoOutcome = errors.New("the form's handler returned neither an outcome nor a response")

// Done ends the handler of a form that has changed something. The page at [Visit.Next] shows the message, which the
// handler words from the result of its work, and not from the request.
func (v *Visit) Done(message string) error {
	v.outcome = site.Outcome{Message: message}
	return nil
}

// Unchanged ends the handler of a form that had no effect. The message says why.
func (v *Visit) Unchanged(message string) error {
	v.outcome = site.Outcome{Message: message, Unchanged: true}
	web.RecordOf(v.R).Unchanged = true
	return nil
}
