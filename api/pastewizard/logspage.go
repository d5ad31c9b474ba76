package pastewizard

import (
	"errors"
	"net/url"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/requestlog"
	"ringbin/storage"
)

// logsPage lists requests of the API.
type logsPage struct {
	Wrong   string // why the filters were refused; "": they were not
	Filters []filter
	Logs    forms.List[requestlog.Found]
	Missing []string // names of nodes that did not answer
}

// filter is one field of the search form above the logs.
type filter struct{ Name, Label, Value, Example string }

// logFilters returns the fields of the search form above the logs.
func logFilters(asked fields) []filter {
	all := []filter{
		{"from", "From (UTC)", "", "2026-11-22 09:00:00"},
		{"to", "To (UTC, exclusive)", "", "2026-11-22 10:00:00"},
		{"token_id", "Token number", "", "7"},
		{"user_id", "User number", "", "123"},
		{"endpoint", "Endpoint", "", "paste.php"},
		{"status", "Status", "", "200"},
		{"ip", "Address", "", "203.0.113.9"},
	}
	for i := range all {
		all[i].Value = asked[fieldName(all[i].Name)].text
	}
	return all
}

// adviseOnFilter returns what to append to the message of an error about one of the filters.
func adviseOnFilter(err error, filters []filter) string {
	refusal, ok := errors.AsType[*storage.Error](err)
	for _, f := range filters {
		if ok && refusal.Field == f.Name {
			return ": “" + f.Label + "” takes a value such as " + f.Example
		}
	}
	return ""
}

func (v *visit) showLogs() error {
	query := v.queryFields()
	page := logsPage{Filters: logFilters(query)}
	in := query.newParser()
	q := in.parseLogQuery()
	err := in.err
	var list requestlog.Page
	if err == nil {
		list, err = v.service().Requests.Browse(v.R.Context(), v.Caller, q)
	}
	if storage.KindOf(err) == storage.KindInvalid { // show the form again, with the filters as typed
		var status int
		status, page.Wrong = errorResponse(err)
		page.Wrong += adviseOnFilter(err, page.Filters)
		return v.renderWithStatus(status, "logs", "API request log", page)
	}
	if err != nil {
		return err
	}

	kept := url.Values{"page": {v.Field("page")}, "cursor": {q.Cursor}}
	for _, field := range page.Filters {
		if field.Value != "" {
			kept.Set(field.Name, field.Value)
		}
	}

	// Each node has its own log, and reads only a bounded part of it for one page.
	page.Logs = forms.NewList(forms.PositionAt(v.Path(logsPath), kept, "", q.Limit), list.Logs, list.Next, site.Uncounted)
	page.Missing = list.Missing
	return v.render("logs", "API request log", page)
}
