package operate

import (
	"fmt"
	"io"
	"slices"
	"time"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/backup"
)

// printTimeline prints the ranges with times that --at accepts, so it rounds them inward.
func printTimeline(w io.Writer, t *backup.Timeline) {
	if len(t.Ranges) > 0 {
		_, _ = fmt.Fprintln(w)
	}

	for _, r := range t.Ranges {
		if at := slices.IndexFunc(t.Gaps, func(g backup.Gap) bool { return g.To.Equal(r.From) }); at >= 0 {
			_, _ = fmt.Fprintf(w, "gap         %s to %s\n", t.Gaps[at].From.Format(time.RFC3339), r.From.Format(time.RFC3339))
		}

		from := r.From.Add(time.Second - 1).Truncate(time.Second)
		to := r.To.Truncate(time.Second)
		if from.After(to) {
			from, to = r.From, r.To
		}
		_, _ = fmt.Fprintf(w, "restorable  %s to %s\n", from.Format(time.RFC3339Nano), to.Format(time.RFC3339Nano))

		for _, problem := range r.Problems {
			_, _ = fmt.Fprintln(w, "warning    ", problem)
		}
	}
}

// printPoint prints the selected moment, if any, and how it was corrected.
func printPoint(w io.Writer, p *backup.Point) {
	if p == nil {
		return
	}

	if !p.Asked.IsZero() {
		_, _ = fmt.Fprintf(w, "asked     for %s\n", p.Asked.Format(time.RFC3339Nano))
	}
	_, _ = fmt.Fprintf(w, "moment    %s (--at %s)\n", p.Time.Format(time.RFC3339), p.Name)
	if !p.ProtectedUntil.IsZero() {
		_, _ = fmt.Fprintf(w, "kept      the revocations, burns, takedowns and restrictions up to %s\n", p.ProtectedUntil.Format(time.RFC3339))
	}

	for _, c := range p.Corrections {
		label := "check    "
		if c.Changed {
			label = "changed  "
		}
		_, _ = fmt.Fprintln(w, label, cli.DescribeCorrection(c))
	}
	printBackupWarnings(w, p.Warnings)
	printLaterPayments(w, p.Payments)
}

func printLaterPayments(w io.Writer, payments []backup.LaterPayment) {
	if len(payments) > 0 {
		_, _ = fmt.Fprintln(w, "To repeat the later deposits and reversals, start the restored node and run these commands in this order:")
	}

	for _, p := range payments {
		note := ""
		if p.MissingAccount != nil {
			note = "  # " + cli.SanitizeForTerminal(describeMissingAccount(*p.MissingAccount))
		}
		_, _ = fmt.Fprintf(w, "  %s%s\n", cli.PaymentCommand(p), note)
	}
}

func describeMissingAccount(a backup.MissingAccount) string {
	owner := ""
	switch {
	case a.Email != "":
		owner = " of " + a.Email
	case a.UnverifiedEmail != "":
		owner = " of " + a.UnverifiedEmail + " (not verified)"
	case a.Name != "":
		owner = fmt.Sprintf(" of %q", a.Name)
	}

	if a.Deleted {
		return "this account" + owner + " was created and deleted later: omit this command, unless you create the account again"
	}
	return "this account" + owner + " was created later: create it again, and use its new ID"
}

func printBackupWarnings(w io.Writer, warnings []string) {
	for _, text := range warnings {
		_, _ = fmt.Fprintln(w, "warning  ", text)
	}
}
