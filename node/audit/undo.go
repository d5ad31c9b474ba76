package audit

import (
	"ringbin/storage/audited"
	"ringbin/storage/meta"
)

var kindsOfPlaces = map[meta.PlaceKind]audited.Kind{
	meta.InBucket: audited.Object, meta.InBuckets: audited.Bucket, meta.InUploads: audited.Content, meta.InPastes: audited.Paste, meta.InNotes: audited.Note, meta.InBins: audited.Bin,
}

func undoTarget(cmd meta.Command, res meta.Result) audited.Target {
	switch c := cmd.(type) {
	case meta.RestoreObject:
		written, _ := res.Value.(meta.ObjectWritten)
		_, name := c.Record.Item()
		return audited.Target{Action: audited.Write, Kind: audited.Object, Name: audited.Name{c.Bucket, name, written.Version}}
	case meta.RestoreBucket:
		return audited.Target{Action: audited.Create, Kind: audited.Bucket, Name: audited.Name{Bucket: c.Name}}
	case meta.RestoreItem:
		kind, id := c.Record.Item()
		if restored, ok := res.Value.(meta.ItemRestored); ok && kind == meta.InUploads {
			id = restored.CID.String()
		}
		return audited.Target{Action: audited.Create, Kind: kindsOfPlaces[kind], ID: id}
	case meta.SetBucketUndo:
		return audited.Target{Action: audited.Update, Kind: audited.Bucket, Name: audited.Name{Bucket: c.Name}}
	case meta.ForgetDisplaced:
		return forgottenTarget(c)
	}
	return audited.Target{}
}

// forgottenTarget has the prefix in place of a name, or * for all items of a kind.
func forgottenTarget(c meta.ForgetDisplaced) audited.Target {
	name := c.Prefix
	if !c.Exact {
		name += "*"
	}
	target := audited.Target{Action: audited.Delete, Kind: kindsOfPlaces[c.Kind]}
	switch c.Kind { //nolint:exhaustive // the other kinds have ids
	case meta.InBucket:
		target.Name = audited.Name{Bucket: c.Bucket, Key: name}
	case meta.InBuckets:
		target.Bucket = name
	default:
		target.ID = name
	}
	return target
}
