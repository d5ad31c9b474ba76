package meta

import (
	"fmt"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/table"
)

// Undo brings back data, but no access that was withdrawn.

// BucketRestrictions are the restrictions that return with a deleted bucket.
type BucketRestrictions struct {
	Denies       *access.Document // for its old name
	KnowsDenies  bool             // false if it was deleted below Level8, whose records have no policy
	Block        PublicBlock
	DisablesACLs bool
	Encryption   BucketEncryption
}

func (d displacedBucket) restrictions() BucketRestrictions {
	return BucketRestrictions{Denies: d.Denies, KnowsDenies: d.KnowsDenies, Block: d.Block, DisablesACLs: d.DisablesACLs, Encryption: d.Encryption}
}

// BlockFlags returns the flags of the public access block.
func (r BucketRestrictions) BlockFlags() BlockFlags { return r.Block.flags() }

// deniesOf returns the Deny statements of a bucket with the text of its whole policy, or nil if it has none.
func deniesOf(r table.Reader, b Bucket) *access.Document {
	denies := b.Policy.Denies()
	if len(denies) == 0 {
		return nil
	}
	text := bucketTexts.MustGet(r, BucketText{Number: b.Number, Kind: TextPolicy}.id())
	return &access.Document{Text: text.Text, Statements: denies}
}

// restoreDenies gives a restored bucket the Deny statements that the proposer has rewritten for its name.
func (t *tx) restoreDenies(h Header, b Bucket, had, denies *access.Document) Bucket {
	if had == nil {
		return b
	}
	isComplete := denies != nil && denies.Statements.OnlyDenies() && len(denies.Statements) == len(had.Statements)
	refuseInvalidIf(!isComplete, "denies", "those of the deleted bucket")

	b.Undo.Returned = t.now.Date
	t.putBucket(b)
	t.setBucketText(h, SetBucketText{Bucket: b.Name, Kind: TextPolicy, Text: denies.Text, Policy: denies.Statements})
	return buckets.MustGet(t, b.Name)
}

// isRefilling reports whether the owner in person restores a row from before its bucket returned. The Deny statements that
// have returned with the bucket must not keep it empty, and its owner could remove them anyway.
func (c *Client) isRefilling(b *Bucket, row rowOrder) bool {
	return c.InPerson && c.Account == b.Account && b.Undo.Returned != 0 && row.time <= b.Undo.Returned
}

// CodeEscapesDeny is the error code for a bucket that would return under a name which the Deny of a key does not cover.
const CodeEscapesDeny = "escapes_deny"

// CheckDeniesFollow returns KindConflict ([CodeEscapesDeny]) if the key could do in the bucket `to` what its own policy
// denies it in the bucket `from`.
func (k Key) CheckDeniesFollow(from, to string) error {
	own, inherited := k.Policy.Parsed(), k.Imported.ParentPolicy()
	isInBucket := func(scope string) bool { return scope == to || strings.HasPrefix(scope, to+"/") }
	inScope := len(k.Buckets) == 0 || slices.ContainsFunc(k.Buckets, isInBucket)
	if !inScope || !own.MayReach(to) || !inherited.MayReach(to) {
		return nil
	}

	both := slices.Concat(own, inherited)
	if both.FirstUncovered(from, both, to) == 0 {
		return nil
	}
	const form = `The policy of key %[1]s has a Deny for bucket %[2]s that would not cover %[3]s. ` +
		`Add that name to the Deny with "ringbin key policy %[1]s", or revoke the key, and try again`
	return &storage.Error{Op: "meta.CheckDeniesFollow", Kind: storage.KindConflict, Code: CodeEscapesDeny, Text: fmt.Sprintf(form, k.ID, from, to)}
}

// keepLaterPrivacy marks the objects of a page whose names were private in a later state that has been displaced too. It
// reads the changes of all authors, also those after the selected period.
func (s *selector) keepLaterPrivacy(page []Restoration, after string) {
	open := map[string]*Restoration{}
	for i, p := range page {
		if p.Prospect == Restorable && !p.Replaces && !p.wasPrivate {
			open[p.Name] = &page[i]
		}
	}
	if s.Kind != InBucket || len(open) == 0 {
		return
	}

	b := *s.known[s.only]
	last := page[len(page)-1].Name
	byAllAuthors := s.Selection
	byAllAuthors.Until, byAllAuthors.By = 0, nil
	later, _ := newSelector(s.r, clientOfAccount(b.Account), byAllAuthors)
	later.eachGroup(nil, func(g changeGroup, it *table.Iterator) bool {
		visit := func(name []byte, _ rowOrder) bool {
			p := open[string(name)]
			if p != nil && table.Decode[displaced](it.Key(), it.Value()).Object.wasPrivateSince(s.r, b, p.Name, p.modified) {
				p.StaysPrivate = true
			}
			return string(name) <= last
		}
		later.eachStoredRow(g, it, after, visit)
		return true
	})
}

// wasPrivateSince reports whether the object was private, and was written no earlier than a date.
func (d displacedObject) wasPrivateSince(r table.Reader, b Bucket, name string, date int64) bool {
	if d.Was.Modified < date {
		return false
	}
	o := d.object(r, b, name)
	return o != nil && o.Properties.Access == AccessPrivate
}

// object returns nil if the record points to a version that was deleted.
func (d displacedObject) object(r table.Reader, b Bucket, name string) *Object {
	if d.IsVersion {
		return d.version(r, b, name)
	}
	return &d.Was
}

// NamePrivacy is what the displaced records of a name show about its ACL. Its values are part of the API.
type NamePrivacy string

// The values of NamePrivacy.
const (
	PrivacyUnknown    NamePrivacy = ""
	WasPrivate        NamePrivacy = "was_private"         // one of the objects had a private ACL
	DeletedNotPrivate NamePrivacy = "deleted_not_private" // none had, and the last one was deleted
)

// PrivacyOfName reads all records of the one object that q selects, also those that undo does not offer.
func (f *FSM) PrivacyOfName(c Client, q Selection) (privacy NamePrivacy, err error) {
	if q.Kind != InBucket || !q.Exact {
		return PrivacyUnknown, nil
	}
	err = f.viewSnapshot("PrivacyOfName", func(r table.Reader) {
		s, found := newSelector(r, c, q)
		if found && c.mayRestore(s.known[s.only], []byte(q.Prefix)) {
			privacy = s.privacyOfName()
		}
	})
	return privacy, err
}

func (s *selector) privacyOfName() NamePrivacy {
	var wasPrivate, endsDeleted bool
	var latest uint64
	s.eachGroup(nil, func(g changeGroup, it *table.Iterator) bool {
		s.eachStoredRow(g, it, "", func(name []byte, row rowOrder) bool {
			o := table.Decode[displaced](it.Key(), it.Value()).Object.object(s.r, *s.known[s.only], string(name))
			if row.sequence >= latest {
				latest, endsDeleted = row.sequence, o != nil && row.what != wasOverwritten
			}
			wasPrivate = o != nil && o.Properties.Access == AccessPrivate
			return !wasPrivate
		})
		return !wasPrivate
	})

	switch {
	case wasPrivate:
		return WasPrivate
	case endsDeleted:
		return DeletedNotPrivate
	}
	return PrivacyUnknown
}

func (c RestoreObject) requiredLevel() Level { return level8IfRestricted(c.Private) }
func (c RestorePart) requiredLevel() Level   { return level8IfRestricted(c.Private) }
func (c RestoreBucket) requiredLevel() Level { return level8IfRestricted(c.Denies != nil) }

func level8IfRestricted(isRestricted bool) Level {
	if isRestricted {
		return Level8
	}
	return LevelReleased
}
