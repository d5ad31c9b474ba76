package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// A node adopts the drives of another member only after the cluster has removed that member, and the cluster keeps a
// member whose shards are needed. Only a takeover ends this wait without a loss, so it precedes all other advice.

// StrandedDrive is a drive that a running member has listed but cannot use, because it belongs to a member that is down.
type StrandedDrive struct {
	Node string `json:"node"` // name of the running member
	Path string `json:"path"`
}

// FindStrandedDrives returns the stranded drives of a member, given the statuses of the members that respond.
func FindStrandedDrives(owner storage.NodeID, statuses map[storage.NodeID]peer.Status) (found []StrandedDrive) {
	if _, responds := statuses[owner]; responds {
		return nil
	}
	for id, st := range statuses {
		for _, d := range st.Drives {
			// All versions report the owner of a foreign drive only in the reason.
			if isForeign("")(d) && !d.Unlisted && strings.Contains(d.Reason, "node "+string(owner)+" ") {
				found = append(found, StrandedDrive{cmp.Or(st.Name, string(id)), d.Path})
			}
		}
	}
	slices.SortFunc(found, func(a, b StrandedDrive) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Path, b.Path)) })
	return found
}

// TakeOverAdvice says how to make the content on the member's stranded drives available, or returns "" if it has none.
func (m DownMember) TakeOverAdvice() string {
	if len(m.StrandedDrives) == 0 {
		return ""
	}
	named := make([]string, len(m.StrandedDrives))
	for i, d := range m.StrandedDrives {
		named[i] = d.Path + " on " + d.Node
	}
	return fmt.Sprintf("If %s (%s) has lost its data directory, take over its drives to make their content available: "+
		"run \"ringbin drive add PATH --take-over\" for %s, and then \"ringbin drive list\". "+
		"Otherwise give them back to that member, and start it.", m.Name, m.ID, strings.Join(named, ", "))
}

// TakeOverAdvice returns the advice for the stranded drives of all members that are down, or "" if there are none.
func TakeOverAdvice(down []DownMember) string {
	var sentences []string
	for _, m := range down {
		if advice := m.TakeOverAdvice(); advice != "" {
			sentences = append(sentences, advice)
		}
	}
	return strings.Join(sentences, " ")
}

// adviseTakeOver puts the takeover of stranded drives in place of advice that would give up their content, and before
// advice that it would otherwise follow.
func adviseTakeOver(f *Finding, s situation) {
	i := slices.IndexFunc(s, func(r Reason) bool { return r.Code == CodeNodeDown })
	if i < 0 {
		return
	}
	down := s[i].Members
	advice := TakeOverAdvice(down)
	if advice == "" {
		return
	}
	switch f.Code {
	case CodeNodeDown:
		if slices.ContainsFunc(down, func(m DownMember) bool { return len(m.StrandedDrives) == 0 }) {
			advice += " Start the other members that are down."
		}
		f.Do = advice
	case CodeNoMargin, CodeLost:
		f.Do = advice
	case CodeDriveOut, CodeDriveForeign:
		f.Do = advice + " The rest is for other drives. " + f.Do
	}
}

// takeOverAdvice is [DownMember.TakeOverAdvice] for a member of the ring.
func (c Coding) takeOverAdvice(id storage.NodeID) string {
	return DownMember{ID: string(id), Name: c.name(id), StrandedDrives: FindStrandedDrives(id, c.Statuses)}.TakeOverAdvice()
}
