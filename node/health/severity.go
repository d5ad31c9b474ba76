package health

import (
	"cmp"
	"slices"
)

// Severity says how serious a problem is.
type Severity string

// The severities, from the highest to the lowest.
const (
	SeverityDataLoss Severity = "data_loss" // content has no good replica
	SeverityOutage   Severity = "outage"    // the node is not ready, or a kind of request fails
	SeverityFailure  Severity = "failure"   // a part has failed, and the others do its work
	SeverityWarning  Severity = "warning"   // a safety margin or a setting needs attention
	SeverityInfo     Severity = "info"      // the health status stays "ok"
)

var severities = []Severity{SeverityDataLoss, SeverityOutage, SeverityFailure, SeverityWarning, SeverityInfo}

// rank is 0 for the highest severity.
func (s Severity) rank() int { return slices.Index(severities, s) }

// Critical reports whether content is lost or requests fail.
func (s Severity) Critical() bool { return s == SeverityDataLoss || s == SeverityOutage }

// Degrades reports whether the reason makes the health status of a node that is ready "degraded".
func (r Reason) Degrades() bool {
	info, _ := lookUp(r.Code)
	return info.severity != SeverityInfo
}

// SortReasons sorts reasons, the most severe first.
func SortReasons(reasons []Reason) {
	slices.SortStableFunc(reasons, func(a, b Reason) int {
		_, first := lookUp(a.Code)
		_, second := lookUp(b.Code)
		return cmp.Compare(first, second)
	})
}

// SortFindings sorts findings, the most severe first. It keeps their order within a severity.
func SortFindings(findings []Finding) {
	slices.SortStableFunc(findings, func(a, b Finding) int { return cmp.Compare(a.Severity.rank(), b.Severity.rank()) })
}
