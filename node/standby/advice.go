package standby

import (
	"errors"
	"fmt"
	"time"

	"ringbin/node/datadir"
)

// A standby cannot tell a wrong option from a primary that was reinstalled, so no advice may assume another copy.
const onlyCopyAdvice = `If the primary has lost its data, this standby may have the only copy: ` +
	`keep its directory and drives, stop the node at that URL and the standby, ` +
	`and run "ringbin standby promote --force"`

// tokenError is an error of a [Source] that may be about its token.
type tokenError interface {
	error
	Unauthorized() bool
}

func isTokenRefused(err error) bool {
	e, ok := errors.AsType[tokenError](err)
	return ok && e.Unauthorized()
}

// describeFailure explains a failed request of the standby with this record.
func describeFailure(r datadir.Standby, err error) string {
	if isTokenRefused(err) && r.State.Exists() {
		return "the primary refuses the token. " + onlyCopyAdvice +
			`. If only its secret has changed, put the output of "ringbin backup token" into the --admin-token-file`
	}
	return describe(err)
}

// describeRetirement returns "" unless the standby follows a primary that has completed a handover.
func describeRetirement(id datadir.Identity) string {
	successor := id.Standby.State.Successor
	switch {
	case successor == "", id.Standby.Resync:
		return ""
	case successor == id.Cluster:
		return `the primary has completed a handover to this standby: ` +
			`unless a copy of its directory was promoted, stop it and repeat "ringbin standby promote"`
	}
	return fmt.Sprintf("the primary was handed over to cluster %s, whose writes this standby lacks: "+
		"restart the standby with the URL of that cluster", successor)
}

func describeFormer(r datadir.Standby) string {
	if !r.Former.Exists() {
		return ""
	}
	return fmt.Sprintf(`this directory keeps the state of %s, `+
		`which may have the only copy of writes that the primary lacks: `+
		`"ringbin standby reclaim" lists them, and gives them up if you confirm`,
		toTime(r.Former.Reaches).Format(time.RFC3339))
}
