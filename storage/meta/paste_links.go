package meta

import (
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Link is the record of a short link, which redirects to its Destination.
type Link struct {
	ID          string   `cbor:"1,keyasint"`
	Destination string   `cbor:"2,keyasint"`
	Title       string   `cbor:"3,keyasint"`
	Account     string   `cbor:"4,keyasint"` // id of the account that owns the link
	Created     int64    `cbor:"5,keyasint"`
	Expires     int64    `cbor:"6,keyasint,omitempty"` // 0: never
	DeleteKey   [32]byte `cbor:"7,keyasint"`           // SHA-256 of the delete key
	Clicks      int64    `cbor:"8,keyasint,omitempty"`
	LastClick   int64    `cbor:"9,keyasint,omitempty"`  // 0: none yet
	Index       uint64   `cbor:"10,keyasint,omitempty"` // log index of the entry that made the link; 0 below Level2
	// References is the amount that the link adds to its account's Usage.References, which quotas limit. It is 0 for
	// links created before the cluster reached the feature level Level3.
	References int64 `cbor:"11,keyasint,omitempty"`
}

// CreateLink makes a short link; applying it returns a [Link].
type CreateLink struct {
	ID          string   `cbor:"1,keyasint"`
	Account     string   `cbor:"2,keyasint"`
	Destination string   `cbor:"3,keyasint"`
	Title       string   `cbor:"4,keyasint"`
	Created     int64    `cbor:"5,keyasint"`
	Expires     int64    `cbor:"6,keyasint"` // 0: never
	DeleteKey   [32]byte `cbor:"7,keyasint"`
	Chosen      bool     `cbor:"8,keyasint,omitempty"` // the owner chose the id; from Level3 on
	Imported    bool     `cbor:"9,keyasint,omitempty"` // the id is from another host
}

func (c CreateLink) requiredLevel() Level { return level3If(c.Chosen || c.Imported) }

// UpdateLink changes the fields of a short link that are not nil; applying it returns the [Link]. The target can't be
// changed while an abuse report about the link awaits the operator's decision.
type UpdateLink struct {
	ID          string  `cbor:"1,keyasint"`
	Destination *string `cbor:"2,keyasint,omitempty"`
	Title       *string `cbor:"3,keyasint,omitempty"`
}

// DeleteLink removes a short link; applying it returns the removed [Link].
type DeleteLink struct {
	ID string `cbor:"1,keyasint"`
}

// SetLinkExpiry changes when a short link expires, to an earlier or a later time;
// applying it returns the [Link].
type SetLinkExpiry struct {
	ID      string `cbor:"1,keyasint"`
	Expires int64  `cbor:"2,keyasint"` // 0: never
}

func linkKey(id string) []byte { return key(tableLinks).str(id) }

var links = declareTable(records[Link]{
	Table: table.Table[Link]{
		Name: "short link", Letter: tableLinks, Key: linkKey, ID: func(l Link) string { return l.ID },
		Rows: func(l Link) []table.Row {
			return []table.Row{{Key: key(tableLinksOf).str(l.Account).timeDesc(l.Created).str(l.ID)}}
		},
		Indexes: map[byte]string{tableLinksOf: "short links by account"},
	},
	count:   func(c *Counts) *int64 { return &c.Links },
	removal: dueLink, expiry: func(l Link) int64 { return l.Expires },
	removed: func(t *tx, l Link) {
		t.adjustLinkCount(l, -1)
		// The click counters can have too many rows for one command, so [Sweep] commands remove them later.
		if l.Clicks != 0 {
			t.scheduleRemoval(t.now.Settled, dueClicks, []byte(l.ID))
		}
	},
	extraCheck: func(c *check, l Link) {
		c.expectRow(key(tableIssued).str(l.ID), nil, "the id of short link %s among those issued", l.ID)
		c.checkOwnerExists(l.Account, "short link "+l.ID)
	},
})

// adjustLinkCount adds a link to its account's counters if n is 1, and subtracts it if n is -1.
func (t *tx) adjustLinkCount(l Link, n int64) {
	a := t.mustGetOwner(l.Account)
	a.Links += n
	a.Free.References += n * l.References
	t.putAccount(a)
}

// isLive reports whether the link has not expired at the time now.
func (l Link) isLive(now int64) bool { return l.Expires == 0 || l.Expires > now }

func (t *tx) createLink(h Header, c CreateLink) Link {
	requireOwnAccount(h, c.Account)
	requireOperatorImport(h, c.Account, c.Imported)
	t.requireIDNeverIssued(c.ID)
	t.requireFutureExpiry(c.Expires)
	a := t.requireLiveAccount(c.Account)
	refuseIf(isDestinationBlocked(t, c.Destination), storage.KindForbidden, errcode.ContentBlocked)
	requireBelowItemLimit(a.Links)
	l := Link{
		ID: c.ID, Destination: c.Destination, Title: c.Title, Account: c.Account, Created: c.Created, Expires: c.Expires, DeleteKey: c.DeleteKey, Index: t.logIndexForNewRecord(),
	}
	if t.level() >= Level3 {
		l.References = quotaCostOfText(len(l.Destination) + len(l.Title))
		t.requireWithinQuotas(a, 0, l.References, true)
	}
	t.adjustLinkCount(l, 1)
	t.markIDIssued(l.ID)
	links.put(t, l)
	return l
}

// findLiveLink returns a short link that has not expired, even if its destination is taken down.
func (t *tx) findLiveLink(id string) (Link, bool) {
	l, ok := links.Get(t, id)
	return l, ok && l.isLive(t.now.Date)
}

func (t *tx) deleteLink(_ Header, c DeleteLink) Link {
	l, ok := t.findLiveLink(c.ID)
	refuseMissingIf(!ok)
	t.requireOwnerNotDeleted(l.Account)
	links.remove(t, l.ID)
	return l
}

func (t *tx) updateLink(_ Header, c UpdateLink) Link {
	l, ok := t.findLiveLink(c.ID)
	refuseMissingIf(!ok || isDestinationBlocked(t, l.Destination))
	t.requireOwnerNotDeleted(l.Account)
	t.adjustLinkCount(l, -1)
	if c.Destination != nil && *c.Destination != l.Destination {
		refuseIf(isDestinationBlocked(t, *c.Destination), storage.KindForbidden, errcode.ContentBlocked)
		// The target can't change while abuse reports are pending. If the operator dismissed earlier reports, forget
		// that decision: it was about the old target.
		reported := Item{Kind: ItemLink, ID: l.ID}.reportKey()
		r, _ := table.Get[Reported](t, reported)
		refuseIf(len(r.Reports) > 0, storage.KindConflict, errcode.LinkReported)
		if r.Dismissed != 0 {
			t.Del(reported)
		}
		l.Destination = *c.Destination
	}
	if c.Title != nil {
		l.Title = *c.Title
	}
	a := t.mustGetOwner(l.Account)
	l.References = quotaCostOfText(len(l.Destination) + len(l.Title))
	t.requireWithinQuotas(a, 0, l.References, true)
	t.adjustLinkCount(l, 1)
	links.put(t, l)
	return l
}

func (t *tx) setLinkExpiry(_ Header, c SetLinkExpiry) Link {
	l, ok := t.findLiveLink(c.ID)
	refuseMissingIf(!ok || isDestinationBlocked(t, l.Destination))
	t.requireOwnerNotDeleted(l.Account)
	t.requireFutureExpiry(c.Expires)
	l.Expires = c.Expires
	links.put(t, l)
	return l
}

// Link returns a short link that has not expired at the time now, in Unix milliseconds,
// and whose target is not taken down.
func (f *FSM) Link(id string, now int64) (l Link, found bool, err error) {
	err = f.view("Link", func(r table.Reader) {
		l, found = readLink(r, id, now)
	})
	return l, found, err
}

func readLink(r table.Reader, id string, now int64) (Link, bool) {
	l, ok := links.Get(r, id)
	if !ok || !l.isLive(now) || isDestinationBlocked(r, l.Destination) {
		return Link{}, false
	}
	return l, true
}
