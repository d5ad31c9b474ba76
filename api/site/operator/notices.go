package operator

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/node/health"
)

// notice is a finding as the cluster page shows it. Its advice comes from package health.
type notice struct {
	Class   string // CSS class: "", "warn" or "bad"
	What    string // one sentence
	Detail  string // the reason's text; not made a sentence, because it may begin with a name or end in a command
	Meaning string
	Do      string
	Page    taskPage
}

// taskPage is a page where the operator can act on a finding. It is empty if there is none.
type taskPage struct{ Path, Button string }

var taskPages = map[string]taskPage{
	health.CodeReports:   {takedownsPath, "Review"},
	health.CodeUnlimited: {site.OperatorPath + "/settings", "Settings"},
}

// arrangeNotices puts each finding into one of three places, and keeps their order. The verdict is the most severe
// one, unless that is only informational.
func arrangeNotices(findings []health.Finding, now int64) (verdict notice, waiting, others []notice) {
	verdict = notice{What: "The cluster is healthy.", Meaning: "All nodes are reachable, and no replicas are missing."}
	for i, f := range findings {
		switch n := newNotice(f, now); {
		case i == 0 && f.Severity != health.SeverityInfo:
			verdict = n
		case f.ByItself:
			others = append(others, n)
		default:
			waiting = append(waiting, n)
		}
	}
	return verdict, waiting, others
}

// forOutputOnly matches what only the output of commands needs: references to other findings by their codes, which the
// page does not show, and the ids after the names of members.
var forOutputOnly = regexp.MustCompile(`[,;] see [a-z]+(?:_[a-z]+)+|(\()id [^,() ]+, `)

func forPage(text string) string { return forOutputOnly.ReplaceAllString(text, "$1") }

func newNotice(f health.Finding, now int64) notice {
	what, meaning, _ := strings.Cut(f.Meaning, ". ")
	n := notice{Class: "warn", What: toSentence(what), Detail: forPage(f.Text), Meaning: meaning, Do: forPage(f.Do), Page: taskPages[f.Code]}
	if f.Severity.Critical() {
		n.Class = "bad"
	}
	if len(f.Members) > 0 {
		n.What = describeOutage(f.Members, now)
	}
	return n
}

// describeOutage names the members that are down, and says for how long the first of them has been.
func describeOutage(down []health.DownMember, now int64) string {
	names, since := make([]string, len(down)), now
	for i, m := range down {
		names[i], since = m.Name, min(since, m.Since.UnixMilli())
	}
	verb := "has"
	if len(names) > 1 {
		verb = "have"
	}
	length := "less than a minute"
	if now-since >= time.Minute.Milliseconds() {
		length = site.FormatDuration(now - since)
	}
	return fmt.Sprintf("%s %s been unreachable for %s.", strings.Join(names, ", "), verb, length)
}

func toSentence(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + strings.TrimSuffix(text[1:], ".") + "."
}
