package meta

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringbin/storage"
)

// objectScript makes commands that often affect the same things.
type objectScript struct {
	pick func(n int) int // 0 to n-1
	w    *world
	m    *objectModel
}

var objectKeys = []string{"a", "a/", "a/b", "a/b/c", "a/c", "a0", "b", "locks/1", "ä/\xf0\x9f\x98\x80"}

func (s *objectScript) bucket() string { return []string{"one", "two", "three"}[s.pick(3)] }

func (s *objectScript) key() string { return objectKeys[s.pick(len(objectKeys))] }

func (s *objectScript) cid() storage.CID { return s.blob(s.mode()) }

func (s *objectScript) mode() EncryptionMode {
	if !s.m.keys {
		return Unencrypted
	}
	return EncryptionMode(s.pick(3))
}

// blob returns the CID of some content in a mode. Ciphertexts have sizes around the ends of inline CIDs and of packages.
func (s *objectScript) blob(mode EncryptionMode) storage.CID {
	if mode == Unencrypted {
		return sized(binSizes[s.pick(len(binSizes))], byte(s.pick(2)))
	}
	sizes := []int64{0, 1, 32, 33, PackageBytes - 1, PackageBytes, PackageBytes + 1, 2 * PackageBytes, 2*PackageBytes + 1}
	return sized(mode.StoredSize(sizes[s.pick(len(sizes))]), byte(s.pick(2)))
}

// copyInMode makes c a copy of o in a mode.
func (s *objectScript) copyInMode(c *CopyObject, o Object, mode EncryptionMode) {
	c.FromModified, c.FromEncryption, c.Encryption = o.Modified, o.Encryption, s.w.encryption(mode)
	if mode != o.Encryption.Mode {
		cid := sized(mode.StoredSize(o.Size), byte(s.pick(2)))
		c.Checksum, c.Content = &ObjectChecksum{}, &CopiedContent{CID: cid, ETag: "converted", Receipts: s.w.proof(cid)}
	}
}

// etag returns the ETag of an object, and sometimes another one.
func (s *objectScript) etag(bucket, key string) string {
	if b := s.m.buckets[bucket]; b != nil && b.objects[key] != nil && s.pick(4) > 0 {
		return b.objects[key].ETag
	}
	return "other"
}

func (s *objectScript) match(bucket, key string) ObjectMatch {
	switch s.pick(6) {
	case 0:
		return ObjectMatch{Absent: true}
	case 1:
		return ObjectMatch{ETag: s.etag(bucket, key)}
	}
	return ObjectMatch{}
}

func (s *objectScript) upload() string {
	ids := slices.Sorted(maps.Keys(s.m.uploads))
	if len(ids) == 0 || s.pick(12) == 0 {
		return "none"
	}
	return ids[max(0, len(ids)-1-s.pick(3))]
}

func (s *objectScript) command() (Header, Command) {
	h := Header{Actor: []Actor{{}, {Account: "ann", Key: "ann-writes"}, {Account: "ann", Key: "ann-appends"}, {Account: "bob", Key: "bob-writes"}}[s.pick(4)]}
	bucket, key, mode := s.bucket(), s.key(), s.mode()
	cid := s.blob(mode)
	header := ObjectHeader{ContentType: strings.Repeat("x", []int{0, 10, 1100, 5000}[s.pick(4)])}
	call := Call{}
	if s.pick(3) == 0 {
		call[0] = byte(1 + s.pick(4))
	}
	switch s.pick(24) {
	case 22, 23:
		c := SetBucketText{Bucket: bucket, Kind: TextPolicy}
		if s.m.dates && s.pick(4) > 0 {
			c.Text = []byte("{}")
			c.Grants = []Grant{{Account: []string{"", "ann", "bob"}[s.pick(3)], Actions: ActionsOnObjects, Prefix: []string{"", "a", "a/", "b"}[s.pick(4)]}}
		}
		if s.m.dates {
			return h, c
		}
	case 0, 1, 2:
		return h, CreateBucket{Name: bucket, Account: []string{"ann", "ann", "bob"}[s.pick(3)], Public: s.pick(3) == 0}
	case 20:
		c := UpdateBucket{Name: bucket, Rules: &[]ExpiryRule{}}
		for range s.pick(3) {
			*c.Rules = append(*c.Rules, ExpiryRule{
				ID: fmt.Sprint(s.pick(3)), Prefix: []string{"", "a", "a/", "locks/"}[s.pick(4)], Disabled: s.pick(4) == 0, Days: int64(s.pick(4)),
				UploadDays: int64(s.pick(3)),
			})
		}
		return h, c
	case 21:
		return h, UpdateBucket{Name: bucket, Public: new(s.pick(2) == 0)}
	case 3:
		return h, DeleteBucket{Name: bucket}
	case 4, 5:
		to := s.bucket()
		c := CopyObject{FromBucket: bucket, FromKey: key, FromETag: s.etag(bucket, key), Bucket: to, Key: s.key()}
		if b := s.m.buckets[bucket]; b != nil && b.objects[key] != nil {
			s.copyInMode(&c, b.objects[key].Object, mode)
		}
		if c.Match = s.match(to, c.Key); s.pick(2) == 0 {
			c.Header = &header
		}
		return h, c
	case 6, 7:
		c := DeleteObjects{Bucket: bucket}
		for range 1 + s.pick(3) {
			c.Objects = append(c.Objects, ObjectDeletion{Key: s.key()})
		}
		if s.pick(3) == 0 {
			c.Objects[0].ETag = s.etag(bucket, c.Objects[0].Key)
		}
		return h, c
	case 8, 9:
		return h, BeginUpload{ID: fmt.Sprintf("u%05d", s.w.ids), Bucket: bucket, Key: key, Header: header, Encryption: s.w.encryption(mode)}
	case 10, 11, 12:
		id := s.upload()
		if u := s.m.uploads[id]; u != nil && s.pick(8) > 0 {
			mode, cid = u.encryption.Mode, s.blob(u.encryption.Mode)
		}
		return h, PutPart{Upload: id, Number: int64(1 + s.pick(3)), CID: cid, ETag: fmt.Sprint(s.pick(3)), Receipts: s.w.proof(cid), Mode: mode}
	case 13:
		return h, DropParts{Upload: s.upload(), Numbers: []int64{int64(1 + s.pick(3))}}
	case 14, 15, 16:
		c := CompleteUpload{Upload: s.upload(), ETag: "e-1"}
		if u := s.m.uploads[c.Upload]; u != nil {
			c.Revision = u.rev + uint64(s.pick(8)/7)
			for _, n := range slices.Sorted(maps.Keys(u.parts)) {
				if s.m.dates && s.pick(4) == 0 {
					c.Drop = append(c.Drop, n)
					continue
				}
				c.Parts++
				size := sizeInModel(u.parts[n].CID, u.encryption.Mode)
				c.Size, c.Overhead = c.Size+size, c.Overhead+u.parts[n].CID.Size()-size
			}
			c.Parts = max(1, c.Parts)
			c.Match = s.match(u.name, u.key)
		}
		return h, c
	case 17:
		return h, AbortUpload{Upload: s.upload()}
	}
	return h, PutObject{
		Bucket: bucket, Key: key, CID: cid, ETag: fmt.Sprint("e", s.pick(3)), Header: header, Match: s.match(bucket, key), Call: call, Receipts: s.w.proof(cid),
		Encryption: s.w.encryption(mode),
	}
}

// aside applies a command that is not one of S3's.
func (s *objectScript) aside() {
	w, m := s.w, s.m
	switch s.pick(6) {
	case 5:
		w.must(w.raise(Level3))
		m.dates = true
	case 4:
		s.expire()
	case 0:
		w.now += []int64{1, 1000, minute, dayMillis, 8 * dayMillis}[s.pick(5)]
		w.must(Tick{})
	case 1:
		w.must(Sweep{Limit: 1 + s.pick(4)})
	case 2:
		cid, block := s.cid(), s.pick(2) == 0
		w.must(BlockContent{CID: cid, Block: block})
		if _, was := m.blocked[cid]; block && !was {
			m.blocked[cid] = w.now
		} else if !block {
			delete(m.blocked, cid)
		}
	case 3:
		cid := s.cid()
		w.must(Condemn{CIDs: []storage.CID{cid}})
		if since, blocked := m.blocked[cid]; blocked && w.now-since >= w.f.Settings().deletionGraceMillis() {
			m.take(cid)
		}
	}
}

// expire does what the leader does with the rules of buckets, and predicts the result.
func (s *objectScript) expire() {
	s.w.must(Tick{})
	s.w.expire()
	s.m.time = s.w.now
	for _, b := range s.m.buckets {
		maps.DeleteFunc(b.objects, func(_ string, o *objectInModel) bool { return b.expired(o, s.m.time) })
	}
	for _, u := range s.m.uploads {
		end := u.bucket.expiry(u.key, u.begun, func(r ExpiryRule) int64 { return r.UploadDays })
		if s.m.buckets[u.name] == u.bucket && u.expires > s.m.time && end != 0 && end <= s.m.time {
			u.expires = s.m.time
		}
	}
}

// expire searches all buckets for expired objects, and removes them.
func (w *world) expire() {
	w.t.Helper()
	var s ExpirySearch
	for {
		c, due, err := w.f.ExpiredObjects(&s, w.now)
		if err != nil {
			w.t.Fatal(err)
		}
		if !due {
			return
		}
		if !c.IsEmpty() {
			w.must(c)
		}
	}
}

// take predicts a takedown whose grace is over.
func (m *objectModel) take(cid storage.CID) {
	for _, b := range m.buckets {
		for _, o := range b.objects {
			o.TakenDown = o.TakenDown || o.upload == nil && o.CID == cid
		}
	}
	for _, u := range m.uploads {
		for _, p := range u.parts {
			p.TakenDown = p.TakenDown || p.CID == cid
		}
	}
}

func newObjectScript(w *world, pick func(n int) int) *objectScript {
	w.must(w.raise(Level2))
	for i, id := range []string{"ann", "bob"} {
		w.must(CreateAccount{ID: id, Email: id + "@example.org"})
		w.must(CreateS3Key{ID: id + "-writes", Account: id, Name: "k", Hash: secret(byte(10 + i)), Sealed: []byte{1}, Scopes: []string{S3Read, S3Write}})
	}
	w.must(CreateS3Key{ID: "ann-appends", Account: "ann", Name: "k", Hash: secret(20), Sealed: []byte{1}, Scopes: []string{S3Append}})
	m := newObjectModel()
	if pick(2) == 1 {
		w.must(w.raise(Level5))
		w.must(PutMasterKey{Key: MasterKey{Number: 1, Sealed: []byte{1}}})
		m.dates, m.keys = true, true
	}
	return &objectScript{w: w, m: m, pick: pick}
}
