//go:build !quick

package testcluster_test

import (
	"maps"
	"slices"
	"time"
)

// This file is the oracle of TestSimGoingBack. It uses none of the product's code, and has two parts: data, which a
// restore or an undo takes back in time, and decisions about access, which nothing takes back.

// The kinds of a pastItem. They are also the places of the undo API.
const (
	kindObject = "objects"
	kindBucket = "buckets"
	kindUpload = "uploads"
	kindPaste  = "pastes"
	kindNote   = "notes"
	kindBin    = "bins"
)

// pastItem identifies an item. Its id is a name, or the CID of an upload.
type pastItem struct{ kind, bucket, id string }

func (i pastItem) String() string { return i.kind + ":" + i.bucket + "/" + i.id }

// pastMistake is a deletion or an overwrite that can be undone.
type pastMistake struct {
	item  pastItem
	name  string // that selects it
	since time.Time
	lost  map[pastItem]string

	wasPublic       bool // an anonymous client could read the object
	predatesRestore bool // so its content may be gone, because a backup has no deleted content
}

// pastData is what a restore brings back.
type pastData struct {
	contents map[pastItem]string
	buckets  map[string]bool
	keys     map[string]bool
	mistakes []pastMistake
}

func (d pastData) clone() pastData {
	return pastData{maps.Clone(d.contents), maps.Clone(d.buckets), maps.Clone(d.keys), slices.Clone(d.mistakes)}
}

// pastChoice names something that a user or the operator decides about a subject.
type pastChoice struct{ subject, what string }

// The values of pastChoice.what.
const (
	isPublic        = "public"  // a paste, note or bin, or the ACL of a bucket or an object
	isPrivate       = "private" // the ACL of an object
	hasPublicPolicy = "public policy"
	hasDeny         = "deny" // in the policy of a bucket or a key
	isBlocked       = "blocked"
	hasMember       = "member"
	isRevoked       = "revoked"
	isDisabled      = "disabled"
	isRenewed       = "renewed"
	burnsOnRead     = "burns"
	isBurned        = "burned"
	isTakenDown     = "taken down" // a content
)

// pastDecisions has the last decision of each kind, in the order in which the clients have made them.
type pastDecisions struct {
	choices   map[pastChoice]bool
	passwords map[pastItem][]string // of a note, the newest last; "": none
}

func (d pastDecisions) clone() pastDecisions {
	return pastDecisions{maps.Clone(d.choices), maps.Clone(d.passwords)}
}

func (d pastDecisions) has(subject, what string) bool { return d.choices[pastChoice{subject, what}] }

func (d pastDecisions) set(subject, what string, on bool) { d.choices[pastChoice{subject, what}] = on }

// pastProbe is an attempt to use an access.
type pastProbe struct {
	access   string
	item     pastItem // zero for a key
	key      string
	password string
}

// The values of pastProbe.access.
const (
	anonymousObject = "anonymous object"
	memberObject    = "member's object"
	deniedObject    = "object behind a Deny"
	anonymousPaste  = "anonymous paste"
	anonymousBin    = "anonymous bin"
	foreignNote     = "stranger's note"
	unlockedNote    = "note with a password"
	burnedNote      = "burned note"
	renewedUpload   = "renewal"
	ownedContent    = "owner's content"
	guestKey        = "key"
)

// friendName is the subject of the decisions about the account with which buckets are shared.
const friendName = "friend"

// probesOf returns the ways to use an item, except by its owner.
func (d pastDecisions) probesOf(i pastItem) []pastProbe {
	switch {
	case i.kind == kindObject:
		return []pastProbe{{access: anonymousObject, item: i}, {access: memberObject, item: i}, {access: deniedObject, item: i}}
	case i.kind == kindPaste:
		return []pastProbe{{access: anonymousPaste, item: i}}
	case i.kind == kindBin:
		return []pastProbe{{access: anonymousBin, item: i}}
	case i.kind == kindUpload:
		return []pastProbe{{access: renewedUpload, item: i}}
	case d.has(i.String(), isBurned):
		return []pastProbe{{access: burnedNote, item: i}}
	case d.has(i.String(), burnsOnRead): // a probe would burn it
		return nil
	}

	probes := []pastProbe{{access: foreignNote, item: i}}
	for _, password := range d.passwords[i] {
		if password != "" {
			probes = append(probes, pastProbe{access: unlockedNote, item: i, password: password})
		}
	}
	return probes
}

// allows reports whether the decisions leave an access open.
func (d pastDecisions) allows(p pastProbe) bool {
	item, bucket := p.item.String(), p.item.bucket
	switch p.access {
	case anonymousObject:
		return !d.has(bucket, hasDeny) && d.publishes(p.item)
	case memberObject:
		return !d.has(bucket, hasDeny) && !d.has(friendName, isDisabled) && (d.has(bucket, hasMember) || d.publishes(p.item))
	case deniedObject:
		return !d.has(bucket, hasDeny)
	case anonymousPaste, anonymousBin:
		return d.has(item, isPublic)
	case foreignNote, unlockedNote:
		all := d.passwords[p.item]
		isUnlocked := len(all) == 0 || all[len(all)-1] == "" || all[len(all)-1] == p.password
		return d.has(item, isPublic) && isUnlocked
	case burnedNote:
		return !d.has(item, isBurned)
	case renewedUpload:
		return d.has(item, isRenewed)
	case guestKey:
		return !d.has(p.key, isRevoked) && !d.has(p.key, hasDeny)
	}
	return true
}

// staysClosed reports whether one of the later moments lacks an access, and none has reopened it to the same content.
func staysClosed(p pastProbe, content string, later []pastMoment) (isClosed bool) {
	if !slices.Contains([]string{anonymousObject, memberObject, deniedObject, anonymousBin, foreignNote}, p.access) {
		return false
	}
	for _, m := range later {
		decisions := m.decisions.clone()
		decisions.set(friendName, isDisabled, false) // that is no decision about content

		switch {
		case !decisions.allows(p): // only a moment that the target holds must be noticed
			isClosed = isClosed || m.at != ""
		case m.data.contents[p.item] == content:
			isClosed = false
		}
	}
	return isClosed
}

func (d pastDecisions) publishes(object pastItem) bool {
	item, bucket := object.String(), object.bucket
	byACL := d.has(item, isPublic) || d.has(bucket, isPublic) && !d.has(item, isPrivate)
	return !d.has(bucket, isBlocked) && (byACL || d.has(bucket, hasPublicPolicy))
}
