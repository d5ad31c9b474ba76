package meta

import (
	"slices"
	"strings"

	"ringbin/storage/table"
)

// ObjectItem returns the [Item] that identifies an S3 object in abuse reports. `version` is "" for the current version.
func ObjectItem(bucket, key, version string) Item {
	return Item{Kind: ItemObject, ID: bucket + "/" + version + "/" + key}
}

// Object returns the arguments of [ObjectItem] for an item of the kind ItemObject.
func (i Item) Object() (bucket, key, version string) {
	bucket, rest, _ := strings.Cut(i.ID, "/")
	version, key, _ = strings.Cut(rest, "/")
	return bucket, key, version
}

// objectDetails describes an S3 object. The content of a multipart object is its first part, because a takedown of
// that part blocks the whole object.
func objectDetails(r table.Reader, i Item, now int64) (ItemDetails, bool) {
	bucket, key, version := i.Object()
	if !IsBucketName(bucket) || key == "" || len(key) > ObjectKeyMax || strings.Contains(key, "\x00") || version != "" && !IsVersionID(version) {
		return ItemDetails{}, false
	}
	o := readObjectState(r, bucket, key, version, now)
	if !o.Found {
		return ItemDetails{}, false
	}
	s := ItemDetails{
		Item: i, CID: o.Object.CID, Name: key, Account: o.Bucket.Account, Created: o.Object.Modified,
		Private: !o.Bucket.Shows("", o.Object, version), Blocked: o.Blocked,
		HasOwnKey: o.Object.Encryption.Mode != Unencrypted, HasParts: o.Object.Parts > 1,
	}
	if o.Object.Upload != "" {
		if parts, _, blocked := readParts(r, o.Object.Upload, 0, 1); len(parts) > 0 {
			s.CID, s.Blocked = parts[0].CID, s.Blocked || blocked
		}
	}
	return s, true
}

func (i Item) isObject() bool { return i.Kind == ItemObject }

func (c AddReport) requiredLevel() Level {
	return DismissReports{Items: []Item{c.Item}}.requiredLevel()
}

func (c DismissReports) requiredLevel() Level {
	if c.Reason != "" {
		return Level8
	}
	if slices.ContainsFunc(c.Items, Item.isObject) {
		return Level5
	}
	return LevelReleased
}

// IsObjectHidden is [FSM.IsHidden] for an S3 object. Reports of its current version also hide it from requests that
// name a version, which would otherwise be a way around them.
func (f *FSM) IsObjectHidden(bucket, key, version string) (bool, error) {
	if f.state.Load().counts.Hidden == 0 { // every read of a public object comes here
		return false, nil
	}
	hidden, err := f.IsHidden(ObjectItem(bucket, key, ""))
	if hidden || err != nil || version == "" {
		return hidden, err
	}
	return f.IsHidden(ObjectItem(bucket, key, version))
}
