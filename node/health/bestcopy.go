package health

import (
	"strings"

	"ringbin/storage/meta"
)

// standbyAdvice has the reasons for which a standby may have a better copy than any member.
var standbyAdvice = map[string]string{
	CodeLost: `Run "ringbin backup refill DATA-DIR --cluster-secret-file FILE" on its machine, with its data directory. ` +
		"Delete nothing before that, because a standby repeats deletions.",
	CodeNoLeader: adviceCompareStandby,
	CodeDiverged: adviceCompareStandby,
}

const adviceCompareStandby = `Before any recovery, compare it with the members: "ringbin standby promote --data-dir DIR --dry-run" shows its index. ` +
	"If that is higher, or the members lack content, stop them and promote it instead."

// NameStandbys adds the standbys that have a copy to the reasons whose advice depends on them.
func NameStandbys(reasons []Reason, followers []meta.Follower) {
	var names []string
	for _, f := range followers {
		if f.Last.Standby && f.Last.Reaches != 0 {
			names = append(names, f.Last.Name+", with the writes before "+formatDate(f.Last.Reaches))
		}
	}

	for i, r := range reasons {
		if standbyAdvice[r.Code] != "" {
			reasons[i].Standbys = names
		}
	}
}

// adviseStandby points to the standbys' copies. For lost content they come first, because the last resort erases them.
func adviseStandby(f *Finding, standbys []string) {
	if len(standbys) == 0 || standbyAdvice[f.Code] == "" {
		return
	}

	advice := "A standby has a copy (" + strings.Join(standbys, "; ") + "). " + standbyAdvice[f.Code]
	if f.Code == CodeLost {
		f.Do = advice + " If content is still lost: " + f.Do
		return
	}
	f.Do += " " + advice
}
