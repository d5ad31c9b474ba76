package meta

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"strconv"

	"ringbin/storage"
	"ringbin/storage/table"
)

// UseKind is the kind of record that uses content. The values are part of the admin API.
type UseKind string

// The kinds of [ContentUse].
const (
	UseContent    UseKind = "content"    // an account's upload through HashBin
	UsePaste      UseKind = "paste"      // a paste of Paste69
	UseNote       UseKind = "note"       // a paste of PasteWizard
	UseBin        UseKind = "bin"        // one version of a bin; 0 is the base
	UseSchema     UseKind = "schema"     // a schema doc
	UseObject     UseKind = "object"     // the current version of an S3 object
	UseNoncurrent UseKind = "noncurrent" // an older version of an S3 object
	UseMultipart  UseKind = "multipart"  // an unfinished multipart or resumable upload
)

// ContentUser identifies a record that uses content, in the terms of its own API.
type ContentUser struct {
	Kind    UseKind `json:"kind"`
	ID      string  `json:"id,omitempty"` // empty for objects; the CID for UseContent
	Bucket  string  `json:"bucket,omitempty"`
	Key     string  `json:"key,omitempty"`
	Version string  `json:"version,omitempty"` // of a bin, or of an object in a bucket with versioning
	Account string  `json:"account,omitempty"` // empty: anonymous
	Size    int64   `json:"size"`              // of the whole content; 0 for UseMultipart
}

// ContentUse says that a record needs a stored blob. An object that has parts has one use for each.
type ContentUse struct {
	ContentUser

	CID  storage.CID `json:"cid"`
	Part int64       `json:"part,omitempty"` // 0: the blob is the whole content
}

// ContentUses returns the next uses of stored blobs that have not expired at the time now. Objects are sorted by bucket
// and key, and the parts of an object are adjacent. It reads about `limit` rows and returns at most that many uses, so a
// page may be empty although next is not "".
//
// It walks the records and not the references, because the copies of a multipart object have no references.
func (f *FSM) ContentUses(cursor string, limit int, now int64) (uses []ContentUse, next string, err error) {
	w := &useWalk{now: now, left: limit}
	if cursor != "" {
		b, err := base64.RawURLEncoding.DecodeString(cursor)
		if err != nil || table.Unmarshal(b, &w.resume) != nil || len(w.resume) == 0 || len(w.resume) > useDepthMax {
			return nil, "", unknownCursorError()
		}
	}
	err = f.viewSnapshot("ContentUses", func(r table.Reader) {
		w.r = r
		w.scan(0, []byte{tableRefsOf}, w.addUpload)
		w.scan(0, []byte{tablePastes}, w.addPaste)
		w.scan(0, []byte{tableBins}, w.addBin)
		w.scan(0, []byte{tableSchemaDocs}, w.addSchemaDoc)
		w.scan(0, []byte{tableNotes}, w.addNote)
		w.scan(0, []byte{tableBuckets}, w.addBucket)
		w.scan(0, allResumablesPrefix(), w.addResumable)
		if w.next != nil {
			b, err := table.Marshal(w.next)
			table.AbortOnError(err)
			next = encodeCursor(b)
		}
	})
	return w.uses, next, err
}

// useDepthMax is the depth of the deepest rows of a useWalk: a bucket has objects, which have parts.
const useDepthMax = 3

// useWalk reads one page of a tree of rows. A position in that tree is a path of keys, one for each depth.
type useWalk struct {
	r    table.Reader
	now  int64
	left int // rows that the page may still read

	resume [][]byte // the first row of this page; nil once the walk has passed it
	path   [][]byte // the current row
	next   [][]byte // the first row of the next page; nil until this page is full
	uses   []ContentUse
}

// scan visits the rows that have a prefix. The scans below one row must have ascending prefixes.
func (w *useWalk) scan(depth int, prefix []byte, visit func(k, v []byte)) {
	from, to := prefix, table.PrefixEnd(prefix)
	if len(w.resume) > depth && bytes.Compare(w.resume[depth], from) > 0 {
		from = w.resume[depth]
	}
	if w.next != nil || bytes.Compare(from, to) >= 0 {
		return
	}
	table.ScanRange(w.r, from, to, func(k, v []byte) bool {
		if len(w.resume) > depth && !bytes.Equal(k, w.resume[depth]) {
			w.resume = nil
		}
		w.path = append(w.path[:depth], bytes.Clone(k))
		if w.left <= 0 {
			w.next = w.path
			return false
		}
		if !w.wasVisited(depth) {
			w.left--
		}
		visit(k, v)
		return w.next == nil
	})
}

// wasVisited reports whether the previous page has read the current row at this depth, and ended below it.
func (w *useWalk) wasVisited(depth int) bool { return len(w.resume) > depth+1 }

// add adds a use, unless it needs no blob. The content of a record that was taken down for good is erased.
func (w *useWalk) add(u ContentUse, erased bool) {
	if !erased && !u.CID.Inline() {
		w.uses = append(w.uses, u)
	}
}

func (w *useWalk) addWhole(user ContentUser, cid storage.CID, erased bool) {
	user.Size = cid.Size()
	w.add(ContentUse{ContentUser: user, CID: cid}, erased)
}

func (w *useWalk) addUpload(k, _ []byte) {
	account, rest, _ := bytes.Cut(k[1:], []byte{0})
	abortDamagedIf(len(rest) < 1+8, "short key in the uploads of an account")
	cid := cidFromKey(rest[1+8:])
	b, _ := readBlobRecord(w.r, cid)
	if ref, ok := b.findReference(w.r, uploadRef(cid, string(account))); ok && (ref.Expires > w.now || ref.Renewal.keepsReference()) {
		w.addWhole(ContentUser{Kind: UseContent, ID: cid.String(), Account: string(account)}, cid, false)
	}
}

func (w *useWalk) addPaste(k, v []byte) {
	if p := table.Decode[Paste](k, v); p.isLive(w.now) {
		w.addWhole(ContentUser{Kind: UsePaste, ID: p.ID, Account: p.Account}, p.CID, false)
	}
}

func (w *useWalk) addNote(k, v []byte) {
	if n := table.Decode[Note](k, v); !n.Expired(w.now) {
		w.addWhole(ContentUser{Kind: UseNote, ID: n.Hash, Account: n.Account}, n.CID, !n.HasContent())
	}
}

func (w *useWalk) addSchemaDoc(k, v []byte) {
	d := table.Decode[SchemaDoc](k, v)
	w.addWhole(ContentUser{Kind: UseSchema, ID: d.ID, Account: d.Account}, d.CID, d.TakenDown)
}

func (w *useWalk) addBin(k, v []byte) {
	b := table.Decode[Bin](k, v)
	version := func(n int64) ContentUser {
		return ContentUser{Kind: UseBin, ID: b.ID, Version: strconv.FormatInt(n, 10), Account: b.Account}
	}
	if !w.wasVisited(0) {
		w.addWhole(version(0), b.Base, b.BaseTakenDown)
	}
	w.scan(1, binVersionsPrefix(b.ID, b.Clearings), func(k, v []byte) {
		r := table.Decode[versionRecord](k, v)
		w.addWhole(version(splitVersionKey(k).n), r.CID, r.TakenDown)
	})
}

func (w *useWalk) addBucket(k, v []byte) {
	b := table.Decode[Bucket](k, v)
	objects := bucketObjectsPrefix(b.Number)
	w.scan(1, objects, func(k, v []byte) {
		o := table.Decode[Object](k, v)
		o.Key = string(k[len(objects) : len(k)-1])
		w.addObject(UseObject, b, o)
	})
	w.scan(1, key(tableUploadsOf).u64(uint64(b.Number)), func(k, _ []byte) {
		if u, ok := table.Get[Upload](w.r, uploadKey(uploadIDFromListKey(k))); ok && u.Expires > w.now {
			w.addParts(2, ContentUser{Kind: UseMultipart, ID: u.ID, Bucket: b.Name, Key: u.Key, Account: u.Account}, u.ID)
		}
	})
	w.scan(1, noncurrentVersionsPrefix(b.Number), func(k, v []byte) {
		w.addObject(UseNoncurrent, b, *decodeNoncurrentVersion(k, v))
	})
}

func (w *useWalk) addObject(kind UseKind, b Bucket, o Object) {
	user := ContentUser{Kind: kind, Bucket: b.Name, Key: o.Key, Version: b.VersionID(o), Account: b.Account, Size: o.Size}
	if o.Upload != "" {
		w.addParts(2, user, o.Upload)
		return
	}
	w.add(ContentUse{ContentUser: user, CID: o.CID}, o.TakenDown || o.Marker) // the CID of an encrypted object has another size
}

func (w *useWalk) addResumable(k, _ []byte) {
	if u := listedUpload(w.r, k); u.Expires > w.now {
		w.addParts(1, ContentUser{Kind: UseMultipart, ID: u.ID, Account: u.Account}, u.ID)
	}
}

func (w *useWalk) addParts(depth int, user ContentUser, upload string) {
	prefix := uploadPartsPrefix(upload)
	w.scan(depth, prefix, func(k, v []byte) {
		p := table.Decode[Part](k, v)
		w.add(ContentUse{ContentUser: user, CID: p.CID, Part: int64(binary.BigEndian.Uint64(k[len(prefix):]))}, p.TakenDown)
	})
}
