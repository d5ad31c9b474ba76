package site

import (
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web"
)

// Problem holds the data of an error page.
type Problem struct {
	Status    int
	Message   string // what went wrong, for people
	RequestID string // may be empty
	Wait      int64  // seconds after which to try again; 0: no time is known
	Sent      bool   // the request was a form; the browser can restore its fields
	Unknown   bool   // the form may have been carried out
	Typed     []Typed
	Multipart bool   // the form must be sent as multipart/form-data
	Contact   string // the operator, as in [Site]
	Operator  string // link to contact the operator; "": none is shown
	Login     string // path of the login if the visitor has to log in first, else ""
}

// Typed is one field of a form whose submission failed. The error page shows it again, so that the input is not lost.
type Typed struct{ Name, Text string }

// hiddenFields are the names of hidden form inputs. secretFields are the inputs whose values an error page never
// shows again, so the visitor must retype them.
var (
	hiddenFields = []string{"do", "revision", "to"}
	secretFields = []string{"token", "password"}
)

// IsHidden reports whether the field is a hidden form input.
func (t Typed) IsHidden() bool {
	return slices.Contains(hiddenFields, t.Name) || strings.HasPrefix(t.Name, ShownPrefix) || strings.HasPrefix(t.Name, TermPrefix)
}

// Secret reports whether the field holds a password or an API token.
func (t Typed) Secret() bool { return slices.Contains(secretFields, t.Name) }

// IsMultiline reports whether the text needs several lines.
func (t Typed) IsMultiline() bool { return len(t.Text) > 200 || strings.Contains(t.Text, "\n") }

// Label returns the field's name for display: "max_size" becomes "Max size".
func (t Typed) Label() string {
	name := strings.ReplaceAll(t.Name, "_", " ")
	return strings.ToUpper(name[:min(1, len(name))]) + name[min(1, len(name)):]
}

// HasVisibleInput reports whether `fields` has any input from the visitor, as opposed to hidden fields only.
func HasVisibleInput(fields []Typed) bool {
	return slices.ContainsFunc(fields, func(t Typed) bool { return !t.IsHidden() })
}

// IsRetryable reports whether sending the same form again later may succeed.
func (p Problem) IsRetryable() bool {
	return len(p.Typed) > 0 && (p.Login != "" || p.Status == http.StatusTooManyRequests || p.Status >= http.StatusInternalServerError)
}

// ShowsInput reports whether the error page repeats any input of the visitor.
func (p Problem) ShowsInput() bool { return HasVisibleInput(p.Typed) }

// ShowError responds with the page of an error.
func (p *Pages) ShowError(w http.ResponseWriter, r *http.Request, at Site, problem Problem, err error) error {
	problem.RequestID = w.Header().Get("X-Request-Id")
	problem.Contact, problem.Operator = at.Contact, at.Operator()
	problem.Sent = r.Method == http.MethodPost
	if wait := web.RetryAfterSeconds(err); problem.Status == http.StatusTooManyRequests || problem.Status == http.StatusServiceUnavailable && wait > 1 {
		problem.Wait = wait // for a 503, one second is only the default and is not shown
	}
	return p.Show(w, r, Page{Site: at, Name: "problem", Title: problem.Message, Status: problem.Status, Body: problem})
}

// errorTitle returns the title of an error page.
func errorTitle(status int) string {
	switch {
	case status == http.StatusNotFound:
		return "Not found"
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return "Access denied"
	case status == http.StatusGone:
		return "No longer available"
	case status == http.StatusRequestEntityTooLarge:
		return "Too large"
	case status == http.StatusTooManyRequests:
		return "Too many requests"
	case status == http.StatusServiceUnavailable:
		return "Temporarily unavailable"
	case status >= http.StatusInternalServerError:
		return "Internal error"
	}
	return "Request failed"
}
