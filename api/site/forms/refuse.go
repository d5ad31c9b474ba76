package forms

import "ringbin/api/web"

// Refuse makes the next page that is shown report an error of the form. A handler needs it only for a form that is on a page
// of its own, such as a confirmation.
func (v *Visit) Refuse(err error) {
	v.status, v.Wrong = ExplainFormError(err)
	web.RecordOf(v.R).Err = err
}
