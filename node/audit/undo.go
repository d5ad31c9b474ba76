package audit

import "ringbin/storage/meta"

var kindsOfPlaces = map[meta.PlaceKind]Kind{
	meta.InBucket: Object, meta.InBuckets: Bucket, meta.InUploads: Content, meta.InPastes: Paste, meta.InNotes: Note, meta.InBins: Bin,
}

func undoTarget(cmd meta.Command, res meta.Result) Target {
	switch c := cmd.(type) {
	case meta.RestoreObject:
		written, _ := res.Value.(meta.ObjectWritten)
		_, name := c.Record.Item()
		return Target{Action: Write, Kind: Object, Name: Name{c.Bucket, name, written.Version}}
	case meta.RestoreBucket:
		return Target{Action: Create, Kind: Bucket, Name: Name{Bucket: c.Name}}
	case meta.RestoreItem:
		kind, id := c.Record.Item()
		if restored, ok := res.Value.(meta.ItemRestored); ok && kind == meta.InUploads {
			id = restored.CID.String()
		}
		return Target{Action: Create, Kind: kindsOfPlaces[kind], ID: id}
	case meta.SetBucketUndo:
		return Target{Action: Update, Kind: Bucket, Name: Name{Bucket: c.Name}}
	case meta.ForgetDisplaced:
		return forgottenTarget(c)
	}
	return Target{}
}

// forgottenTarget has the prefix in place of a name, or * for all items of a kind.
func forgottenTarget(c meta.ForgetDisplaced) Target {
	name := c.Prefix
	if !c.Exact {
		name += "*"
	}
	target := Target{Action: Delete, Kind: kindsOfPlaces[c.Kind]}
	switch c.Kind { //nolint:exhaustive // the other kinds have ids
	case meta.InBucket:
		target.Name = Name{Bucket: c.Bucket, Key: name}
	case meta.InBuckets:
		target.Bucket = name
	default:
		target.ID = name
	}
	return target
}
