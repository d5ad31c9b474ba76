package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// SiteHandover is a planned switch to a standby. While it exists, the cluster changes none of its clients' data, so a standby
// that has applied Index has every acknowledged write. The log orders a cancellation and a promotion: only the first of
// them succeeds. The zero value means that there is none. From Level6 on.
type SiteHandover struct {
	Name      string `cbor:"1,keyasint"`
	Log       string `cbor:"2,keyasint"` // identifies the standby, as in its reports
	Index     uint64 `cbor:"3,keyasint"`
	Date      int64  `cbor:"4,keyasint"`
	Successor string `cbor:"5,keyasint,omitempty"` // id of the standby's new cluster, once it may accept writes
	Copy      string `cbor:"6,keyasint,omitempty"`
	Forced    bool   `cbor:"7,keyasint,omitempty"` // the successor may lack the last writes
}

// BeginHandover stops the clients' writes for the standby with this name. Applying it returns nothing.
type BeginHandover struct {
	Name string `cbor:"1,keyasint"`
}

// CancelHandover allows writes again. After [CompleteHandover] it needs Force. Applying it returns nothing.
type CancelHandover struct {
	Force bool `cbor:"1,keyasint,omitempty"`
}

// CompleteHandover is a standby's request to become the primary. Applying it returns nothing.
type CompleteHandover struct {
	Log       string `cbor:"1,keyasint"`
	Applied   uint64 `cbor:"2,keyasint"`
	Successor string `cbor:"3,keyasint"`
	Copy      string `cbor:"4,keyasint,omitempty"` // tells a repeated request from that of a copy of the standby's directory
	Forced    bool   `cbor:"5,keyasint,omitempty"` // accepts any Applied
}

const singleHandover = "handover"

func (t *tx) beginHandover(_ Header, c BeginHandover) none {
	all := readFollowers(t)
	at := slices.IndexFunc(all, func(f Follower) bool { return f.Last.Standby && f.Last.Name == c.Name })
	refuseMissingIf(at < 0)
	if was := t.cache.handover; was.Index != 0 {
		refuseIf(was.Log != all[at].Last.Log, storage.KindConflict, errcode.Conflict)
		return none{}
	}
	return t.putHandover(SiteHandover{Name: c.Name, Log: all[at].Last.Log, Index: t.index, Date: t.now.Date})
}

func (t *tx) cancelHandover(_ Header, c CancelHandover) none {
	refuseIf(t.cache.handover.Successor != "" && !c.Force, storage.KindConflict, errcode.Conflict)
	t.Del(singletonKey(singleHandover))
	t.reloadCache()
	return none{}
}

func (t *tx) completeHandover(_ Header, c CompleteHandover) none {
	refuseInvalidIf(c.Successor == "" || len(c.Successor)+len(c.Copy) > formerBytesMax, "cluster_id", "the id of a cluster")
	h := t.cache.handover
	isChosen := h.Index != 0 && h.Log == c.Log
	refuseIf(!isChosen, storage.KindConflict, errcode.Conflict)
	lacksWrites := c.Applied < h.Index
	refuseIf(lacksWrites && !c.Forced, storage.KindConflict, errcode.Conflict)
	isRepeated := h.Successor == c.Successor && h.Copy == c.Copy
	refuseIf(h.Successor != "" && !isRepeated, storage.KindConflict, errcode.Conflict)
	h.Successor, h.Copy, h.Forced = c.Successor, c.Copy, c.Forced
	return t.putHandover(h)
}

func (t *tx) putHandover(h SiteHandover) none {
	table.Put(t, singletonKey(singleHandover), h)
	t.reloadCache()
	return none{}
}

// checkNotHandedOver refuses every command that the successor would miss.
func (t *tx) checkNotHandedOver(s *spec) {
	if t.cache.handover.Index != 0 && s.duringHandover != yes {
		table.AbortOnError(setRefusalOp(opAdmit, refusalError(storage.KindUnavailable, errcode.HandedOver, nil)))
	}
}

// Handover returns the planned switch to a standby, or the zero value.
func (f *FSM) Handover() SiteHandover { return f.state.Load().handover }
