package health

import (
	"fmt"
	"slices"
	"strings"
)

// successorAdvice says what to do about a member whose replacement is running, or returns "" if it has none. It uses the
// member's id, because the replacement usually has the same name.
func (m DownMember) successorAdvice() string {
	if m.ReplacedBy == "" {
		return ""
	}
	advice := fmt.Sprintf("The replacement of %s (%s) is running, and the cluster removes the old member automatically", m.Name, m.ID)
	return advice + " once no content needs its replicas or shards. If that does not happen, bring back the members and drives that still exist, " +
		fmt.Sprintf("or accept the loss with \"ringbin cluster remove %s --force\", and then refill from a standby or a backup.", m.ID)
}

// adviseSuccessors keeps a finding from asking for replacements that are already running.
func adviseSuccessors(f *Finding, s situation) {
	if f.Code != CodeNodeDown || s.has(CodeNoLeader) || s.has(CodeOtherSecret) {
		return
	}
	var advice []string
	for _, m := range f.Members {
		if m.ReplacedBy != "" && len(advice) < namedMax {
			advice = append(advice, m.successorAdvice())
		}
	}
	if len(advice) == 0 {
		return
	}
	if slices.ContainsFunc(f.Members, func(m DownMember) bool { return m.ReplacedBy == "" }) {
		advice = append(advice, "The rest is for the other members.", f.Do)
	}
	f.Do = strings.Join(advice, " ")
}
