package localview

import "ringbin/storage/meta"

// Raft and the member's own record must work before the cluster reaches [meta.LevelFloor]. Their rules for the levels
// below it are here. They apply to a new cluster, which begins at level 0, and to the data of earlier releases.

// HasReachedFloor reports whether this node has applied the level that all other work assumes.
func (v *View) HasReachedFloor() bool { return v.FSM.Level() >= meta.LevelFloor }

// LevelForMemberRecord returns the feature level to store in a member's replicated record. Normally that is `knows`,
// the highest level that the member supports. At level 0, Apply refuses a record with this field.
func (v *View) LevelForMemberRecord(knows meta.Level) meta.Level {
	if v.FSM.Level() >= meta.LevelMembers {
		return knows
	}
	return 0
}

// EntriesHaveDate reports whether a log entry has a date beside its running time. Before that, Apply takes the running
// time for the date, and never sets it back.
func (v *View) EntriesHaveDate() bool { return v.FSM.Level() >= meta.Level3 }

// ProtectsReplicas reports whether Apply refuses to take away the capacity of a member whose replicas are needed.
func (v *View) ProtectsReplicas() bool { return v.FSM.Level() >= meta.Level4 }

// MayArchiveLog reports whether every version that can open this data directory knows the log's archive. The operator
// can still go back to the version that wrote it, whose followers may need the archived entries.
func (v *View) MayArchiveLog() bool { return v.FSM.Level() >= meta.Level6 }
