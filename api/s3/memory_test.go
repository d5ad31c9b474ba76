package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// memory keeps buckets in memory. Its rules are those of package objects. It keeps no versions, locks or
// tags: dialogues about them run only with nodes.
type memory struct {
	PropertyService // nil
	mu              sync.Mutex
	clock           int64 // milliseconds; each write takes one
	buckets         map[string]*memoryBucket
	uploads         map[string]*memoryUpload
}

type memoryBucket struct {
	owner   string
	created int64
	public  bool
	rules   []meta.ExpiryRule
	texts   map[string][]byte // by their kinds
	objects map[string]memoryObject
	grants  []meta.Grant
	block   meta.PublicBlock
}

// record returns the bucket as the metadata has it, which decides about rights.
func (b *memoryBucket) record(name string) meta.Bucket {
	return meta.Bucket{Name: name, Account: b.owner, Public: b.public, Rules: b.rules, Grants: b.grants, Block: b.block}
}

type memoryObject struct {
	objects.Object
	bytes      []byte
	sizes      []int64 // of its parts; nil: it was not uploaded in parts
	properties meta.ObjectProperties
	parts      []objects.Part
}

type memoryUpload struct {
	meta.Upload
	parts map[int]memoryPart
}

type memoryPart struct {
	objects.Part
	bytes []byte
}

func newMemory() *memory {
	return &memory{
		clock: time.Date(2026, 3, 1, 8, 0, 0, 0, time.UTC).UnixMilli(), buckets: map[string]*memoryBucket{}, uploads: map[string]*memoryUpload{},
	}
}

func memoryError(kind storage.Kind, code string) error {
	return &storage.Error{Op: "memory", Kind: kind, Code: code}
}

var errNoKey = memoryError(storage.KindNotFound, "no_such_key")

func (m *memory) tick() int64 {
	m.clock++
	return m.clock
}

// bucket returns a bucket of the caller. The caller of this function holds m.mu.
func (m *memory) bucket(c accounts.Caller, name string) (*memoryBucket, error) {
	b := m.buckets[name]
	switch {
	case b == nil:
		return nil, memoryError(storage.KindNotFound, "no_such_bucket")
	case b.owner != c.Account:
		return nil, memoryError(storage.KindForbidden, "access_denied")
	}
	return b, nil
}

// shared returns a bucket in which the caller may do one of the actions with a name.
func (m *memory) shared(c accounts.Caller, name string, actions meta.Actions, key string) (*memoryBucket, error) {
	b := m.buckets[name]
	switch {
	case b == nil && c.Account != "":
		return nil, memoryError(storage.KindNotFound, "no_such_bucket")
	case b == nil || !b.record(name).Allows(c.Account, actions, key):
		return nil, memoryError(storage.KindForbidden, "access_denied")
	}
	return b, nil
}

func (m *memory) Owner(_ context.Context, c accounts.Caller, name string) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.buckets[name]
	switch {
	case b == nil && c.Account != "":
		return "", memoryError(storage.KindNotFound, "no_such_bucket")
	case b == nil || !b.record(name).IsSharedWith(c.Account):
		return "", memoryError(storage.KindForbidden, "access_denied")
	}
	return b.owner, nil
}

func (m *memory) SetPolicy(_ context.Context, c accounts.Caller, name string, text []byte, grants []meta.Grant) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.bucket(c, name)
	switch {
	case err != nil:
		return err
	case b.block == meta.BlockPublic && objects.HasPublicGrant(grants):
		return memoryError(storage.KindForbidden, "public_blocked")
	case slices.ContainsFunc(grants, func(g meta.Grant) bool { return !slices.Contains([]string{"", "owner", "other"}, g.Account) }):
		return memoryError(storage.KindInvalid, "invalid_grants")
	}
	b.texts[meta.TextPolicy], b.grants = slices.Clone(text), grants
	return nil
}

func (m *memory) SetPublicBlock(_ context.Context, c accounts.Caller, name string, block meta.PublicBlock) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.bucket(c, name)
	if err == nil {
		b.block = block
	}
	return err
}

func (m *memory) BucketSummaries(_ context.Context, c accounts.Caller) ([]meta.Bucket, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []meta.Bucket
	for _, name := range slices.Sorted(maps.Keys(m.buckets)) {
		if m.buckets[name].owner == c.Account {
			all = append(all, meta.Bucket{Name: name, Created: m.buckets[name].created})
		}
	}
	return all, nil
}

func (m *memory) Authorize(ctx context.Context, c accounts.Caller, p objects.Permission, name, _ string) (err error) {
	switch p.On {
	case objects.OnBucket:
		_, err = m.Bucket(ctx, c, name)
	case objects.OnObject, objects.OnSomeObjects:
		err = m.HasBucket(ctx, c, name)
	case objects.OnKey: // its keys have all scopes
	}
	return err
}

func (m *memory) HasBucket(ctx context.Context, c accounts.Caller, name string) error {
	_, err := m.Owner(ctx, c, name)
	return err
}

func (m *memory) Bucket(_ context.Context, c accounts.Caller, name string) (meta.Bucket, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.bucket(c, name)
	if err != nil {
		return meta.Bucket{}, err
	}
	return b.record(name), nil
}

func (m *memory) SetPublic(_ context.Context, c accounts.Caller, name string, public bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.bucket(c, name)
	if err == nil && public && b.block == meta.BlockPublic {
		err = memoryError(storage.KindForbidden, "public_blocked")
	}
	if err == nil {
		b.public = public
	}
	return err
}

// Configure changes only the lifecycle rules.
func (m *memory) Configure(_ context.Context, c accounts.Caller, cmd meta.UpdateBucket) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.bucket(c, cmd.Name)
	if err == nil && cmd.Rules != nil {
		b.rules = *cmd.Rules
	}
	return err
}

func (m *memory) Text(_ context.Context, c accounts.Caller, name, kind string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.bucket(c, name)
	if err != nil {
		return nil, err
	}
	return b.texts[kind], nil
}

func (m *memory) SetText(_ context.Context, c accounts.Caller, name, kind string, text []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.bucket(c, name)
	if err == nil {
		b.texts[kind] = text
	}
	return err
}

// SetEvents knows only the target thumbs.
func (m *memory) SetEvents(ctx context.Context, c accounts.Caller, name string, text []byte, rules []meta.EventRule) error {
	if slices.ContainsFunc(rules, func(r meta.EventRule) bool { return r.Target != "thumbs" }) {
		return memoryError(storage.KindInvalid, codeUnknownWebhook)
	}
	return m.SetText(ctx, c, name, meta.TextEvents, text)
}

func (m *memory) CORS(name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if b := m.buckets[name]; b != nil {
		return b.texts[meta.TextCORS], nil
	}
	return nil, nil
}

func (m *memory) LatestCORS(_ context.Context, name string) ([]byte, error) { return m.CORS(name) }

func (m *memory) CreateBucket(_ context.Context, c accounts.Caller, b objects.NewBucket) (meta.Bucket, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	name := b.Name
	switch b := m.buckets[name]; {
	case !isBucketName(name):
		return meta.Bucket{}, memoryError(storage.KindInvalid, "invalid_bucket_name")
	case b == nil:
	case b.owner == c.Account:
		return meta.Bucket{}, memoryError(storage.KindConflict, "bucket_owned")
	default:
		return meta.Bucket{}, memoryError(storage.KindConflict, "bucket_exists")
	}
	m.buckets[name] = &memoryBucket{owner: c.Account, created: m.tick(), objects: map[string]memoryObject{}, texts: map[string][]byte{meta.TextTags: b.Tags}, public: b.Public}
	return meta.Bucket{Name: name}, nil
}

func (m *memory) DeleteBucket(_ context.Context, c accounts.Caller, name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.bucket(c, name)
	if err == nil && len(b.objects) > 0 {
		err = memoryError(storage.KindConflict, "bucket_not_empty")
	}
	if err == nil {
		delete(m.buckets, name)
	}
	return err
}

func (m *memory) List(_ context.Context, c accounts.Caller, l objects.List) (objects.Listing, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.shared(c, l.Bucket, meta.ActionList, l.Prefix)
	if err != nil {
		return objects.Listing{}, err
	}
	page := objects.Listing{Owner: b.owner}
	for _, key := range slices.Sorted(maps.Keys(b.objects)) {
		common := commonPrefix(key, l.Prefix, l.Delimiter)
		name := key
		if common != "" {
			name = common
		}
		if !strings.HasPrefix(key, l.Prefix) || name <= l.After || name == page.Last {
			continue
		}
		if len(page.Objects)+len(page.Prefixes) == l.Limit {
			page.More = l.Limit > 0
			break
		}
		if page.Last = name; common != "" {
			page.Prefixes = append(page.Prefixes, common)
		} else {
			page.Objects = append(page.Objects, b.objects[key].Object)
		}
	}
	return page, nil
}

func (m *memory) object(c accounts.Caller, bucket, key string) (memoryObject, error) {
	b := m.buckets[bucket]
	if b == nil {
		_, err := m.shared(c, bucket, meta.ActionGet, key)
		return memoryObject{}, err
	}
	o, ok := b.objects[key]
	wanted, record := meta.Object{Key: key, Traits: o.properties}, b.record(bucket)
	switch {
	case !record.Shows(c.Account, wanted, ""):
		return memoryObject{}, memoryError(storage.KindForbidden, "access_denied")
	case !ok:
		return o, errNoKey
	}
	o.Public = record.IsPublic(wanted)
	return b.withExpiry(o), nil
}

func (b *memoryBucket) withExpiry(o memoryObject) memoryObject {
	for _, r := range b.rules {
		if r.Days > 0 && !r.Disabled && strings.HasPrefix(o.Key, r.Prefix) {
			const day = 24 * 60 * 60 * 1000
			o.Expires, o.Rule = (o.Modified/day+r.Days+1)*day, r.ID
		}
	}
	return o
}

func (m *memory) Object(_ context.Context, c accounts.Caller, n objects.Name) (objects.Object, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o, err := m.object(c, n.Bucket, n.Key)
	return o.Object, err
}

func (m *memory) ObjectParts(_ context.Context, c accounts.Caller, n objects.Name, after, limit int) (objects.Object, []objects.Part, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o, err := m.object(c, n.Bucket, n.Key)
	all := o.parts[min(after, len(o.parts)):]
	return o.Object, all[:min(limit, len(all))], len(all) > limit, err
}

type memoryContent struct{ *bytes.Reader }

// memoryParts is the content of an object that was uploaded in parts.
type memoryParts struct {
	memoryContent

	sizes []int64
}

func (m memoryParts) Part(number int) (offset, length int64, found bool) {
	if number > len(m.sizes) {
		return 0, 0, false
	}
	for _, size := range m.sizes[:number-1] {
		offset += size
	}
	return offset, m.sizes[number-1], true
}

func (memoryContent) Prepare() error { return nil }
func (memoryContent) Close() error   { return nil }

func (m *memory) Open(_ context.Context, c accounts.Caller, n objects.Name) (objects.Object, objects.Content, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o, err := m.object(c, n.Bucket, n.Key)
	if err != nil {
		return o.Object, nil, err
	}
	content := memoryContent{bytes.NewReader(o.bytes)}
	if o.sizes != nil {
		return o.Object, memoryParts{content, o.sizes}, nil
	}
	return o.Object, content, nil
}

func (b *memoryBucket) check(key string, cond objects.Condition) error {
	o, found := b.objects[key]
	return cond.Match().Check(meta.ObjectState{Object: meta.Object{ETag: o.ETag, Size: o.Size, Modified: o.Modified}, Found: found})
}

// putMax is the largest body in bytes.
const putMax = 64 << 20

func (m *memory) Check(_ context.Context, c accounts.Caller, w objects.Write, size int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.shared(c, w.Bucket, meta.ActionAdd, w.Key)
	switch {
	case err != nil:
		return err
	case len(w.Key) > 1024:
		return memoryError(storage.KindInvalid, "key_too_long")
	case size > putMax:
		return memoryError(storage.KindTooLarge, "payload_too_large")
	case w.Traits.Access == meta.AccessPublic && b.block == meta.BlockPublic:
		return memoryError(storage.KindForbidden, "public_blocked")
	}
	return b.check(w.Key, w.Condition)
}

// set stores an object. The caller holds m.mu.
func (m *memory) set(c accounts.Caller, w objects.Write, o memoryObject) (objects.Object, error) {
	b, err := m.shared(c, w.Bucket, meta.ActionAdd, w.Key)
	if err != nil {
		return objects.Object{}, err
	}
	if err := b.check(w.Key, w.Condition); err != nil {
		return objects.Object{}, err
	}
	o.Bucket, o.Key, o.Header, o.Modified, o.Size, o.properties = w.Bucket, w.Key, w.Header, m.tick(), int64(len(o.bytes)), w.Traits
	b.objects[w.Key] = o
	return b.withExpiry(o).Object, nil
}

func (m *memory) Put(_ context.Context, c accounts.Caller, w objects.Write, _ int64, body io.Reader, finish Finish) (objects.Object, error) {
	all, err := io.ReadAll(body)
	if err != nil {
		return objects.Object{}, fmt.Errorf("memory: %w", err)
	}
	etag, sum, err := finish()
	if err != nil {
		return objects.Object{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.set(c, w, memoryObject{Object: objects.Object{ETag: etag, Checksum: sum}, bytes: all})
}

func (m *memory) source(c accounts.Caller, from objects.Source) (memoryObject, error) {
	o, err := m.object(c, from.Bucket, from.Key)
	if err == nil {
		err = from.Check(meta.Object{ETag: o.ETag, Modified: o.Modified})
	}
	return o, err
}

func (m *memory) Copy(_ context.Context, c accounts.Caller, from objects.Source, to objects.Write, replaceHeader bool) (objects.Object, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o, err := m.source(c, from)
	switch {
	case err != nil:
		return objects.Object{}, err
	case replaceHeader:
	case from.Bucket == to.Bucket && from.Key == to.Key && !to.Renew:
		return objects.Object{}, memoryError(storage.KindInvalid, "copy_onto_itself")
	default:
		to.Header = o.Header
	}
	if algorithm := to.Sums.Algorithm; algorithm != "" && algorithm != o.Checksum.Algorithm {
		o.Checksum = memorySum(algorithm, o.bytes)
	}
	return m.set(c, to, o)
}

func memorySum(algorithm string, b []byte) meta.ObjectChecksum {
	if algorithm == "" {
		return meta.ObjectChecksum{}
	}
	sum := objects.Hashes[algorithm]()
	_, _ = sum.Write(b)
	return meta.ObjectChecksum{Algorithm: algorithm, Value: base64.StdEncoding.EncodeToString(sum.Sum(nil))}
}

func (m *memory) Delete(_ context.Context, c accounts.Caller, n objects.Name, cond objects.Condition) (objects.Deleted, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.shared(c, n.Bucket, meta.ActionDelete, n.Key)
	if err != nil {
		return objects.Deleted{}, err
	}
	if _, found := b.objects[n.Key]; !found && cond.If != nil && cond.If.Exists {
		return objects.Deleted{}, &storage.Error{Kind: storage.KindPrecondition, Code: "precondition_failed"}
	}
	if err = b.check(n.Key, cond); err == nil && (n.Version == "" || n.Version == "null") {
		delete(b.objects, n.Key)
	}
	return objects.Deleted{Key: n.Key}, err
}

func (m *memory) DeleteMany(ctx context.Context, c accounts.Caller, bucket string, all []meta.ObjectDeletion, _ objects.Condition) ([]objects.Deleted, error) {
	if _, err := m.Owner(ctx, c, bucket); err != nil {
		return nil, err
	}
	var done []objects.Deleted
	for _, one := range all {
		_, err := m.Delete(ctx, c, objects.Name{Bucket: bucket, Key: one.Key, Version: one.Version}, objects.Condition{ETag: one.ETag, If: one.If})
		done = append(done, objects.Deleted{Key: one.Key, Err: err})
	}
	return done, nil
}

func (m *memory) Versions(ctx context.Context, c accounts.Caller, l objects.VersionList) (objects.VersionListing, error) {
	page, err := m.List(ctx, c, objects.List{Bucket: l.Bucket, Prefix: l.Prefix, Delimiter: l.Delimiter, After: l.AfterKey, Limit: l.Limit})
	out := objects.VersionListing{Prefixes: page.Prefixes, More: page.More, LastKey: page.Last, Owner: page.Owner}
	for _, o := range page.Objects {
		if o.Version = "null"; o.Key == page.Last {
			out.Last = o.Version
		}
		out.Versions = append(out.Versions, objects.Version{Object: o, Latest: true})
	}
	return out, err
}

func (m *memory) Begin(_ context.Context, c accounts.Caller, w objects.Write) (meta.Upload, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.shared(c, w.Bucket, meta.ActionAdd, w.Key)
	if err != nil {
		return meta.Upload{}, err
	}
	u := meta.Upload{Account: b.owner, ID: fmt.Sprintf("upload%d", len(m.uploads)), Bucket: w.Bucket, Key: w.Key, Begun: m.tick(), Header: w.Header, Traits: w.Traits, Sums: w.Sums}
	m.uploads[u.ID] = &memoryUpload{Upload: u, parts: map[int]memoryPart{}}
	return u, nil
}

func (m *memory) upload(c accounts.Caller, bucket, key, id string) (*memoryUpload, error) {
	if _, err := m.shared(c, bucket, meta.ActionAdd, key); err != nil {
		return nil, err
	}
	u := m.uploads[id]
	if u == nil || u.Bucket != bucket || u.Key != key {
		return nil, memoryError(storage.KindNotFound, "no_such_upload")
	}
	return u, nil
}

func (m *memory) Sums(_ context.Context, c accounts.Caller, bucket, key, upload string) (meta.UploadSums, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	u, err := m.upload(c, bucket, key, upload)
	if err != nil {
		return meta.UploadSums{}, err
	}
	return u.Sums, nil
}

//nolint:revive // the arguments are those of package objects
func (m *memory) UploadPart(
	_ context.Context, c accounts.Caller, to objects.UploadName, number int, _ int64, body io.Reader, finish Finish,
) (objects.Part, error) {
	bucket, key, upload := to.Bucket, to.Key, to.ID
	all, err := io.ReadAll(body)
	etag, sum, bad := finish()
	if err := errors.Join(err, bad); err != nil {
		return objects.Part{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.setPart(c, bucket, key, upload, memoryPart{objects.Part{Number: number, ETag: etag, Checksum: sum}, all})
}

func (m *memory) setPart(c accounts.Caller, bucket, key, upload string, p memoryPart) (objects.Part, error) {
	u, err := m.upload(c, bucket, key, upload)
	if err != nil {
		return objects.Part{}, err
	}
	p.Size, p.Modified = int64(len(p.bytes)), m.tick()
	u.parts[p.Number] = p
	return p.Part, nil
}

func (m *memory) UploadPartCopy(_ context.Context, c accounts.Caller, to objects.UploadName, number int, from objects.Source) (objects.Part, error) {
	bucket, key, upload := to.Bucket, to.Key, to.ID
	m.mu.Lock()
	defer m.mu.Unlock()
	o, err := m.source(c, from)
	if err != nil {
		return objects.Part{}, err
	}
	if from.Length == 0 {
		from.Length = o.Size
	}
	if from.Offset+from.Length > o.Size {
		return objects.Part{}, memoryError(storage.KindRange, "")
	}
	slice := o.bytes[from.Offset:][:from.Length]
	sum := md5.Sum(slice)
	checksum := meta.ObjectChecksum{}
	if u := m.uploads[upload]; u != nil {
		checksum = memorySum(u.Sums.Algorithm, slice)
	}
	return m.setPart(c, bucket, key, upload, memoryPart{objects.Part{Number: number, ETag: hex.EncodeToString(sum[:]), Checksum: checksum}, slice})
}

func (m *memory) ListParts(
	_ context.Context, c accounts.Caller, n objects.UploadName, after, limit int,
) (meta.Upload, []objects.Part, bool, error) {
	bucket, key, upload := n.Bucket, n.Key, n.ID
	m.mu.Lock()
	defer m.mu.Unlock()
	u, err := m.upload(c, bucket, key, upload)
	if err != nil {
		return meta.Upload{}, nil, false, err
	}
	var page []objects.Part
	for _, number := range slices.Sorted(maps.Keys(u.parts)) {
		if number <= after {
			continue
		}
		if len(page) == limit {
			return u.Upload, page, true, nil
		}
		page = append(page, u.parts[number].Part)
	}
	return u.Upload, page, false, nil
}

func (m *memory) ListUploads(_ context.Context, c accounts.Caller, l meta.UploadList) (page []meta.Upload, more bool, err error) {
	bucket, prefix, afterKey, afterID, limit := l.Bucket, l.Prefix, l.AfterKey, l.AfterID, l.Limit
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := m.shared(c, bucket, meta.ActionListUploads, prefix); err != nil {
		return nil, false, err
	}
	all := slices.SortedFunc(maps.Values(m.uploads), func(a, b *memoryUpload) int {
		return strings.Compare(a.Key+"\x00"+a.ID, b.Key+"\x00"+b.ID)
	})
	for _, u := range all {
		if u.Bucket != bucket || !strings.HasPrefix(u.Key, prefix) || u.Key < afterKey || u.Key == afterKey && (afterID == "" || u.ID <= afterID) {
			continue
		}
		if len(page) == limit {
			return page, true, nil
		}
		page = append(page, u.Upload)
	}
	return page, false, nil
}

func (m *memory) CompleteUpload(
	_ context.Context, c accounts.Caller, n objects.UploadName, parts []objects.Part, cond objects.Condition,
) (objects.Object, error) {
	bucket, key, upload := n.Bucket, n.Key, n.ID
	m.mu.Lock()
	defer m.mu.Unlock()
	u, err := m.upload(c, bucket, key, upload)
	if err != nil {
		return objects.Object{}, err
	}
	if !slices.IsSortedFunc(parts, func(a, b objects.Part) int { return a.Number - b.Number }) {
		return objects.Object{}, memoryError(storage.KindInvalid, "invalid_part_order")
	}
	var all, sums []byte
	var sizes []int64
	var kept []objects.Part
	for i, wanted := range parts {
		p, ok := u.parts[wanted.Number]
		switch {
		case !ok || p.ETag != wanted.ETag || wanted.Checksum.Algorithm == p.Checksum.Algorithm && wanted.Checksum != p.Checksum:
			return objects.Object{}, memoryError(storage.KindInvalid, "invalid_part")
		case i < len(parts)-1 && p.Size < 5<<20:
			return objects.Object{}, memoryError(storage.KindInvalid, "part_too_small")
		}
		sum, _ := hex.DecodeString(p.ETag)
		sizes = append(sizes, p.Size)
		all, sums = append(all, p.bytes...), append(sums, sum...)
		kept = append(kept, p.Part)
		kept[i].Number = i + 1
	}
	if cond.Size != nil && *cond.Size != int64(len(all)) {
		return objects.Object{}, memoryError(storage.KindInvalid, "size_mismatch")
	}
	checksum, err := objects.MultipartChecksum(u.Sums, cond.Checksum, kept)
	if err != nil {
		return objects.Object{}, err
	}
	etag := fmt.Sprintf("%x-%d", md5.Sum(sums), len(parts))
	o, err := m.set(c, objects.Write{Bucket: bucket, Key: key, Header: u.Header, Condition: cond, Traits: u.Traits},
		memoryObject{Object: objects.Object{ETag: etag, Parts: len(parts), Checksum: checksum}, bytes: all, sizes: sizes, parts: kept})
	if err == nil {
		delete(m.uploads, upload)
	}
	return o, err
}

func (m *memory) Abort(_ context.Context, c accounts.Caller, bucket, key, upload string, _ *int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, err := m.upload(c, bucket, key, upload)
	if err == nil {
		delete(m.uploads, upload)
	}
	return err
}

func (*memory) CheckImports(context.Context) error { return nil }

func (*memory) Encrypts(context.Context) (bool, error) { return false, nil }

func (*memory) HasMasterKey() bool { return false }

func (m *memory) EncryptionOf(ctx context.Context, c accounts.Caller, bucket string) (meta.BucketEncryption, error) {
	return meta.BucketEncryption{}, m.HasBucket(ctx, c, bucket)
}
