package site

import (
	"cmp"
	"fmt"
	"strings"

	"ringbin/node/health"
	"ringbin/node/service/operations"
)

// EventWords describes an event in the cluster for people.
type EventWords struct {
	What  string // one sentence
	More  string // such as a reason; may be empty
	Class string // how bad it is: "", "warn" or "bad"
}

// problemWords maps a health code to two messages: for when the problem begins, and for when it is solved.
var problemWords = map[string][2]string{
	health.CodeCopies:  {"Replicas are missing", "All replicas are complete again"},
	health.CodeCorrupt: {"Damaged replicas were found", "All damaged replicas have been replaced"},
	health.CodeLost:    {"Content has no good replica", "All content has good replicas again"},
	health.CodeDisk:    {"A disk is full", "All disks have enough free space again"},
	health.CodeNoRoom:  {"Uploads are rejected, because too few disks have enough free space", "Uploads are accepted again"},
}

// DescribeEvent describes an entry of the cluster's event log. The web pages and the command line both use it.
func DescribeEvent(e operations.Event) EventWords {
	about := func(format string) string { return fmt.Sprintf(format, e.Subject) }
	if e.Subject == "" && e.Kind == "leader" { // older versions record the first leader after a restore without a name
		e.Subject = "A new node"
	}
	problem, known := problemWords[e.Subject]
	if !known {
		problem = [2]string{about("Health reports %s"), about("Health no longer reports %s")}
	}
	switch e.Kind {
	case "node_away":
		return EventWords{about("%s stopped answering"), "", "bad"}
	case "node_back":
		return EventWords{about("%s is back"), "was down for " + FormatDuration(e.Amount), ""}
	case "node_joined":
		return EventWords{about("%s joined the cluster"), "", ""}
	case "node_removed":
		return EventWords{about("%s was removed from the cluster"), "", "warn"}
	case "drive_out":
		return EventWords{about("A drive of %s is out of service"), e.Text, "bad"}
	case "drive_back":
		return EventWords{about("A drive of %s is in service again"), e.Text, ""}
	case "leader":
		return EventWords{about("%s leads the cluster now"), "", ""}
	case "problem":
		return EventWords{problem[0], "", "bad"}
	case "problem_solved":
		return EventWords{problem[1], "after " + FormatDuration(e.Amount), ""}
	case "reported":
		return EventWords{about("%s was reported as abuse"), "", "warn"}
	case "report_dismissed":
		return EventWords{about("%s stays online"), strings.TrimSuffix("reports dismissed: "+e.Text, ": "), ""}
	case "takedown":
		return EventWords{about("%s was taken down"), e.Text, ""}
	case "allowed_again":
		return EventWords{about("%s was allowed again"), e.Text, ""}
	case "deposit", "deposit_reversal":
		return describePaymentEvent(e)
	case "account_deleting", "account_restored", "account_deleted":
		return describeAccountEvent(e)
	}
	return describeOperatorEvent(e)
}

func describePaymentEvent(e operations.Event) EventWords {
	more := e.Text
	if e.Token != "" {
		more += ", with the payment token " + e.Token
	}
	if e.Kind == "deposit_reversal" {
		return EventWords{FormatMoney(e.Amount) + " of a deposit reversed for " + e.AccountName(e.Subject), more, "warn"}
	}
	return EventWords{FormatMoney(e.Amount) + " deposited for " + e.AccountName(e.Subject), more, ""}
}

func describeOperatorEvent(e operations.Event) EventWords {
	switch e.Kind {
	case "settings":
		if len(e.Edits) > 0 { // they name the settings
			return EventWords{"Settings were changed", "", ""}
		}
		return EventWords{"Settings were changed", e.Text, ""}
	case "account_changed":
		return EventWords{"The account " + cmp.Or(e.Text, e.Subject) + " was changed", "", ""}
	case "key_changed":
		return EventWords{"The key “" + e.Text + "” of " + cmp.Or(e.AccountName(e.Owner), "an unknown account") + " was changed", "", ""}
	case "bucket_changed":
		return EventWords{"The bucket " + e.Subject + " was changed", "", ""}
	case "node_changed":
		return EventWords{"The node " + e.Subject + " was changed", "", ""}
	case "event_target_changed":
		return EventWords{"The event target " + e.Subject + " was set", "", ""}
	case "backup":
		if e.Text != "" {
			return EventWords{"A backup was finished", "through " + e.Subject + ", in " + e.Text, ""}
		}
		return EventWords{"A backup was finished", "through " + e.Subject, ""}
	case "operator_change":
		if e.By.Account != "" {
			return EventWords{"An administrator made a change", e.Text, ""}
		}
		return EventWords{"The operator made a change", e.Text, ""}
	case "operator_login":
		if e.Text != "" {
			return EventWords{"The operator logged in", e.Text + " on " + e.Subject, ""}
		}
		return EventWords{"The operator logged in", "on " + e.Subject, ""}
	}
	return EventWords{strings.ReplaceAll(e.Kind, "_", " "), e.Subject, ""} // written by a newer version
}

func describeAccountEvent(e operations.Event) EventWords {
	name := cmp.Or(e.Text, e.Subject)
	switch e.Kind {
	case "account_deleting":
		return EventWords{"The account " + name + " was scheduled for deletion", e.Subject, "warn"}
	case "account_restored":
		return EventWords{"The deletion of the account " + name + " was undone", e.Subject, ""}
	}
	return EventWords{"The account " + name + " was deleted", e.Subject + ", with a balance of " + FormatMoney(e.Amount), ""}
}
