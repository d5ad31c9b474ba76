package meta

import (
	"slices"
	"strings"

	"ringbin/storage/table"
)

// ObjectList is a request for one page of the object names in a bucket.
type ObjectList struct {
	Bucket, Prefix string
	Delimiter      string // as in S3: names are grouped up to the first Delimiter after Prefix; empty: no grouping
	After          string // begin after this name or common prefix
	Limit          int    // number of names and common prefixes together
	Now            int64  // in Unix milliseconds; objects that have expired by then are left out
	SkipsMax       int    // the page may end after so many of those; 0: no limit. See [ExpiredSkipsMax]
	Detail         ListDetail
	Budget         Budget
}

// ObjectPage is one page of a bucket's object listing, sorted bytewise by name.
type ObjectPage struct {
	Bucket   Bucket // zero if there is no such bucket
	Objects  []Object
	Prefixes []string
	More     bool
	Last     string // After of the next page
}

// Objects returns one page of a bucket's object listing. Names that l.Delimiter groups into one common prefix are
// skipped with a single seek, however many there are.
func (f *FSM) Objects(l ObjectList) (page ObjectPage, err error) {
	err = f.viewSnapshot("Objects", func(r table.Reader) {
		b, ok := buckets.Get(r, l.Bucket)
		if !ok {
			return
		}
		page.Bucket = b
		names := bucketObjectsPrefix(b.Number).raw([]byte(l.Prefix))
		it := table.Iterate(r, names, table.PrefixEnd(names))
		defer it.Close()
		page.fill(it, l, f.newListPosition(b, l), f.objectFilter(r, b, l.Detail, l.Budget))
	})
	return page, err
}

// fill reads the page with an iterator over the names that begin with l.Prefix.
func (p *ObjectPage) fill(it *table.Iterator, l ObjectList, at listPosition, accept func(*Object) bool) {
	rows := slices.Clip(bucketObjectsPrefix(p.Bucket.Number)) // so that appending makes a copy
	from := rows.raw([]byte(l.Prefix))
	if at.after != "" {
		from = table.PrefixEnd(rows.str(at.after))
	}
	for ok := it.SeekGE(from); ok && l.Limit > 0; {
		name := string(it.Key()[len(rows) : len(it.Key())-1])
		folded := commonPrefix(name, l)
		var o Object
		if folded == "" || len(p.Bucket.Rules) > 0 {
			o = table.Decode[Object](it.Key(), it.Value())
			o.Key = name
		}
		switch {
		case at.hasListed(folded):
		case p.Bucket.isObjectExpired(o, l.Now):
			if marker, ends := at.skipExpired(name, folded); ends {
				p.Last, p.More = marker, true
				return
			}
			ok = it.Next()
			continue
		case len(p.Objects)+len(p.Prefixes) == l.Limit, folded == "" && !accept(&o), folded != "" && !l.Budget.accepts(len(folded)):
			p.More = true
			return
		case folded != "":
			p.Prefixes, p.Last = append(p.Prefixes, folded), folded
		default:
			p.Objects, p.Last = append(p.Objects, o), name
			ok = it.Next()
			continue
		}
		ok = it.SeekGE(table.PrefixEnd(rows.raw([]byte(folded))))
	}
}

// commonPrefix returns the S3 common prefix under which a name is listed: the name up to and including the
// first delimiter after l.Prefix. It returns "" if there is no such delimiter.
func commonPrefix(name string, l ObjectList) string {
	if l.Delimiter == "" {
		return ""
	}
	i := strings.Index(name[len(l.Prefix):], l.Delimiter)
	if i < 0 {
		return ""
	}
	return name[:len(l.Prefix)+i+len(l.Delimiter)]
}

// UploadList is a request for one page of a bucket's unfinished multipart uploads.
type UploadList struct {
	Bucket, Prefix string
	AfterKey       string // begin after all uploads with this key, or after AfterID if that is set
	AfterID        string
	Limit          int
	Detail         ListDetail
	Budget         Budget
}

// Uploads returns the unfinished uploads of a bucket, sorted by key and id. more reports
// whether further ones follow.
func (f *FSM) Uploads(l UploadList) (b Bucket, uploads []Upload, more bool, err error) {
	now := f.Now()
	err = f.viewSnapshot("Uploads", func(r table.Reader) {
		var ok bool
		if b, ok = buckets.Get(r, l.Bucket); !ok {
			return
		}
		rows := slices.Clip(key(tableUploadsOf).u64(uint64(b.Number)))
		from := []byte(rows.raw([]byte(l.Prefix)))
		to := table.PrefixEnd(from)
		if l.AfterKey != "" {
			after := rows.str(l.AfterKey)
			if l.AfterID != "" {
				after = after.str(l.AfterID)
			}
			from = slices.MaxFunc([][]byte{from, table.PrefixEnd(after)}, slices.Compare)
		}
		table.ScanRange(r, from, to, func(k, _ []byte) bool {
			u, ok := table.Get[Upload](r, uploadKey(uploadIDFromListKey(k)))
			abortDamagedIf(!ok, "list of an upload that is not there")
			if u.Expires <= now {
				return true
			}
			if l.Detail == DetailBrief {
				u.Header, u.Properties.Tags = ObjectHeader{}, nil
			}
			if more = len(uploads) == l.Limit || !l.Budget.accepts(len(u.Key)+len(u.Origin)+MetadataBytes(u.Header, u.Properties.Tags)); !more {
				uploads = append(uploads, u)
			}
			return !more
		})
	})
	return b, uploads, more, err
}
