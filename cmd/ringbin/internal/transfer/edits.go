package transfer

import (
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // the checksum of S3
	"errors"
	"io"

	"ringbin/api/web/fields"
	"ringbin/api/web/rawjson"
	"ringbin/node/service/transfer"
	"ringbin/storage"
)

// explainedMax is the size of the largest invalid JSON file that is read into memory to find the cause.
const explainedMax = 16 << 20

// reindexEditedFiles updates the entries whose files differ from the index, so that the import stores the files as they
// are now. The index on disk is not changed.
func (im *importer) reindexEditedFiles(ctx context.Context, entries []entry) error {
	for i, e := range entries {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		sum := md5.New() //nolint:gosec // the checksum of S3
		cid, err := im.dir.hashFile(e.Path, sum)
		if err != nil || cid == e.CID { // verify reports a file that can't be read
			continue
		}
		if e.Checksum != nil {
			im.addRemark("%s loses its checksum, because it was edited", e.Path)
		}
		e.CID, e.Size, e.ETag, e.Checksum, e.PartSizes = cid, cid.Size(), etagOf(sum.Sum(nil)), nil, nil
		if e.Kind == transfer.Bin || e.Kind == transfer.Schema {
			e.compactCID, e.invalid = im.dir.cidOfCompactedJSON(e.Path)
		}
		if e.invalid == nil {
			im.addRemark("%s differs from the export, and is used as it is now", e.Path)
		}
		entries[i] = e
	}
	return nil
}

// cidOfCompactedJSON returns the CID that a JSON file has once it is stored: in UTF-8 and without white space.
func (d *directory) cidOfCompactedJSON(name string) (storage.CID, error) {
	f, err := d.root.Open(name)
	if err != nil {
		return storage.CID{}, skipItemError("%w", err)
	}
	defer func() { _ = f.Close() }() // it was only read
	sum := storage.NewHasher()
	_, invalid := io.Copy(sum, rawjson.NewReader(fields.JSONToUTF8(f, "")))
	if invalid == nil {
		return sum.CID()
	}
	if text, err := io.ReadAll(io.NewSectionReader(f, 0, explainedMax)); err == nil && len(text) < explainedMax {
		invalid = errors.New(rawjson.Explain(fields.StripBOM(text)))
	}
	return storage.CID{}, skipItemError("%s is not valid JSON: %w", name, invalid)
}

// matchesExistingItem reports whether `had`, an item of the account, has the content and schema that e would get.
func (e entry) matchesExistingItem(had entry) bool {
	e.CID = cmp.Or(e.compactCID, e.CID)
	return had.Same(e.Item) && had.Schema == e.Schema
}
