package pastewizard

import (
	"errors"

	"ringbin/node/service/abuse"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// reportPath is the page on which anybody can report abuse. It accepts links to the content of all
// HTTP APIs.
const reportPath = "/report"

// reportPage is the form for a report of abuse.
type reportPage struct {
	Sent  bool // the report was sent: the page shows thanks and no form
	Added meta.ReportAdded
	Wrong string // why the last report was refused; "" at first

	Link, Reason, Contact          string // values to show in the form
	LinkMax, ReasonMax, ContactMax int    // characters
}

func newReportPage(r abuse.NewReport) reportPage {
	return reportPage{
		Link: r.Link, Reason: r.Reason, Contact: r.Contact,
		LinkMax: abuse.LinkMax, ReasonMax: abuse.ReasonMax, ContactMax: abuse.ContactMax,
	}
}

// Error messages of the page for reporting abuse.
const (
	nothingThere = "There is nothing under this link. It may already have been removed"
	reportIsFull = "This was not added, because the earlier report from your network has no room for it. That report is still open. Shorten your text, and send it again"
)

func (v *visit) showReport() error {
	link := v.queryFields().newParser().text("link") // "" if it is not valid text
	return v.render("report", "Report abuse", newReportPage(abuse.NewReport{Link: link}))
}

func (v *visit) submitReport() error {
	form, err := v.readForm()
	if err != nil {
		return err
	}
	in := form.newParser()
	r := abuse.NewReport{Link: in.text("link"), Reason: in.text("reason"), Contact: in.text("contact")}
	if in.err != nil {
		return in.err
	}
	added, err := v.service().Abuse.Report(v.R.Context(), v.clientAddr(), r)
	if err == nil {
		return v.render("report", "Thank you", reportPage{Sent: true, Added: added})
	}
	page := newReportPage(r)
	switch e, _ := errors.AsType[*storage.Error](err); {
	case storage.KindOf(err) == storage.KindNotFound:
		page.Wrong = nothingThere
	case storage.CodeOf(err) == errcode.ReportTooLong:
		page.Wrong = reportIsFull
	case storage.KindOf(err) == storage.KindInvalid && e.Field != "":
		want, _ := e.Details[e.Field].(string)
		page.Wrong = "The " + e.Field + " must be " + want
	default:
		return err
	}
	status, _ := errorResponse(err)
	return v.renderWithStatus(status, "report", "Report abuse", page)
}
