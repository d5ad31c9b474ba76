package node_test

import (
	"bytes"
	"crypto/md5" // ETags are MD5 sums
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// modelSizes lie around the sizes at which a ciphertext gets another package, or no longer fits into its CID.
var modelSizes = func() []int {
	sizes := []int{0, 1, 32, 33, storage.InlineMax, storage.InlineMax + 1}
	for packages := 1; packages <= 9; packages++ {
		sizes = append(sizes, packages*meta.PackageBytes-1, packages*meta.PackageBytes, packages*meta.PackageBytes+1)
	}
	return sizes
}()

// modelObject is what the model knows of an object.
type modelObject struct {
	bytes      []byte
	protection objects.Protection
	edges      []int // where its parts end
}

func (o modelObject) mode() meta.EncryptionMode {
	switch {
	case o.protection.ClientKey != nil:
		return meta.WithClientKey
	case o.protection.Cluster:
		return meta.WithClusterKey
	}
	return meta.Unencrypted
}

// objectModel runs random operations on a bucket, and compares each result with a map.
type objectModel struct {
	t           *testing.T
	r           *binRig
	c           accounts.Caller
	random      *rand.Rand
	source      *rand.ChaCha8
	protections []objects.Protection
	objects     map[string]modelObject
	seen        map[string]bool
}

func choose[T any](m *objectModel, from []T) T { return from[m.random.IntN(len(from))] }

func (m *objectModel) service() *objects.Service { return m.r.s(m.random.IntN(3)).Objects }

func (m *objectModel) newBytes(size int) []byte {
	b := make([]byte, size)
	_, _ = m.source.Read(b)
	return b
}

func (m *objectModel) newWrite() objects.Write {
	return objects.Write{
		Bucket: "one", Key: choose(m, []string{"a", "b", "c", "d"}), Protection: choose(m, m.protections), Renew: true,
		Sums: meta.UploadSums{Algorithm: "crc32", Whole: true},
	}
}

func (m *objectModel) existing() (objects.Name, modelObject) {
	key := choose(m, slices.Sorted(maps.Keys(m.objects)))
	return objects.Name{Bucket: "one", Key: key, ClientKey: m.objects[key].protection.ClientKey}, m.objects[key]
}

func crcOf(b []byte) meta.ObjectChecksum {
	sum := objects.Hashes["crc32"]()
	_, _ = sum.Write(b)
	return meta.ObjectChecksum{Algorithm: "crc32", Value: base64.StdEncoding.EncodeToString(sum.Sum(nil))}
}

func md5Of(b []byte) string {
	sum := md5.Sum(b)
	return hex.EncodeToString(sum[:])
}

func sumsOf(b []byte) func() (string, meta.ObjectChecksum, error) {
	return func() (string, meta.ObjectChecksum, error) { return md5Of(b), crcOf(b), nil }
}

func (m *objectModel) put(w objects.Write, size int) {
	b := m.newBytes(size)
	declared := choose(m, []int64{int64(size), -1})
	m.record(w, must(m.service().Put(m.t.Context(), m.c, w, declared, bytes.NewReader(b), sumsOf(b)))(m.t), modelObject{bytes: b, protection: w.Protection})
}

func (m *objectModel) copy() {
	from, o := m.existing()
	w, was := m.newWrite(), o.mode()
	written := must(m.service().Copy(m.t.Context(), m.c, objects.Source{Name: from}, w, false))(m.t)
	o.protection = objects.Protection{ClientKey: w.Protection.ClientKey, Cluster: w.Protection.Cluster || was == meta.WithClusterKey}
	m.seen[fmt.Sprint("copy ", was, o.mode())] = true
	if was != o.mode() {
		o.edges = nil
	}
	m.record(w, written, o)
}

func (m *objectModel) rename() {
	from, o := m.existing()
	w := m.newWrite()
	w.AsStored, w.Protection, from.ClientKey = true, objects.Protection{}, nil
	must(m.service().Copy(m.t.Context(), m.c, objects.Source{Name: from}, w, false))(m.t)
	m.objects[w.Key] = o
	m.check(w.Key)
}

// multipart uploads a part that is not used, a large one if withLarge is set, and one that is copied or sent twice.
func (m *objectModel) multipart(withLarge bool) {
	ctx, w := m.t.Context(), m.newWrite()
	to := objects.UploadName{Bucket: "one", Key: w.Key, ID: must(m.service().Begin(ctx, m.c, w))(m.t).ID, Protection: w.Protection}
	send := func(number int, b []byte) objects.Part {
		return must(m.service().UploadPart(ctx, m.c, to, number, int64(len(b)), bytes.NewReader(b), sumsOf(b)))(m.t)
	}
	o := modelObject{protection: w.Protection}
	var parts []objects.Part
	add := func(p objects.Part, b []byte) {
		if p.Size != int64(len(b)) || p.Checksum != crcOf(b) {
			m.t.Fatalf("part %+v of %d bytes", p, len(b))
		}
		o.bytes, parts = append(o.bytes, b...), append(parts, p)
		o.edges = append(o.edges, len(o.bytes))
	}
	send(1, m.newBytes(40))
	if withLarge {
		b := m.newBytes(objects.PartBytesMin + m.random.IntN(2))
		add(send(3, b), b)
	}
	if from, source := m.existing(); len(source.bytes) > 0 && m.random.IntN(3) > 0 {
		begin := choose(m, []int{0, m.edge(source) % len(source.bytes)})
		b := source.bytes[begin:choose(m, []int{len(source.bytes), max(m.edge(source), begin+1)})]
		part, err := m.service().UploadPartCopy(ctx, m.c, to, 7, objects.Source{Name: from, Offset: int64(begin), Length: int64(len(b))})
		if wouldDecrypt := source.mode() == meta.WithClusterKey && o.mode() == meta.Unencrypted; wouldDecrypt {
			if storage.CodeOf(err) != objects.CodeUploadUnencrypted {
				m.t.Fatalf("an encrypted part beside a plain one: %v", err)
			}
			part, err = send(7, b), nil
		}
		add(must(part, err)(m.t), b)
		m.seen[fmt.Sprint("part ", source.mode(), o.mode())] = true
	} else {
		b := m.newBytes(choose(m, modelSizes))
		add(send(7, b), b)
		send(7, b)
	}
	for range 2 {
		m.record(w, must(m.service().CompleteUpload(ctx, m.c, to, parts, objects.Condition{Checksum: crcOf(o.bytes)}))(m.t), o)
	}
}

// edge returns an offset in o next to the end of a part or package.
func (m *objectModel) edge(o modelObject) int {
	at := choose(m, append([]int{0}, o.edges...)) + m.random.IntN(10)*meta.PackageBytes + m.random.IntN(3) - 1
	return min(max(at, 0), len(o.bytes))
}

func (m *objectModel) record(w objects.Write, written objects.Object, o modelObject) {
	m.objects[w.Key] = o
	m.checkAttributes(written, o)
	m.check(w.Key)
}

func (m *objectModel) checkAttributes(got objects.Object, o modelObject) {
	m.t.Helper()
	if got.Size != int64(len(o.bytes)) || got.Encryption != o.mode() || got.Checksum != crcOf(o.bytes) || got.Parts != len(o.edges) ||
		got.Parts == 0 && (got.ETag == md5Of(o.bytes)) == (o.mode() == meta.WithClientKey) {
		m.t.Fatalf("%+v, want %d bytes in %d parts with mode %d", got, len(o.bytes), len(o.edges), o.mode())
	}
}

// check reads an object with its key, and tries all other keys.
func (m *objectModel) check(key string) {
	m.t.Helper()
	o := m.objects[key]
	for _, p := range m.protections {
		got, content, err := m.service().Open(m.t.Context(), m.c, objects.Name{Bucket: "one", Key: key, ClientKey: p.ClientKey})
		if p.ClientKey != o.protection.ClientKey {
			if storage.KindOf(err) != storage.KindInvalid {
				m.t.Fatalf("mode %d with another key: %v", o.mode(), err)
			}
			continue
		}
		if err != nil {
			m.t.Fatal(err)
		}
		m.checkAttributes(got, o)
		for _, span := range [][2]int{{0, len(o.bytes)}, {m.edge(o), m.edge(o)}, {m.edge(o), m.edge(o)}} {
			from, to := min(span[0], span[1]), max(span[0], span[1])
			must(content.Seek(int64(from), io.SeekStart))(m.t)
			if b := must(io.ReadAll(io.LimitReader(content, int64(to-from))))(m.t); !bytes.Equal(b, o.bytes[from:to]) {
				m.t.Fatalf("mode %d, parts %v: other bytes from %d to %d of %d", o.mode(), o.edges, from, to, len(o.bytes))
			}
		}
		if err := content.Close(); err != nil {
			m.t.Fatal(err)
		}
	}
}

func setEncryption(t *testing.T, s *node.Service, to meta.EncryptionSetting) {
	t.Helper()
	must(s.Operations.SetSettings(t.Context(), accounts.Caller{Operator: true}, meta.SettingsPatch{S3: &meta.S3Patch{Encryption: &to}}))(t)
}

// TestObjectModel writes, copies and reads objects in all modes of encryption, through three nodes.
func TestObjectModel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	setEncryption(t, r.s(0), meta.EncryptionRequested)
	m := &objectModel{
		t: t, r: r, c: newObjectKey(t, r).caller(t, r.s(0)), random: testenv.Rand(t), source: rand.NewChaCha8([32]byte{}),
		objects: map[string]modelObject{}, seen: map[string]bool{},
		protections: []objects.Protection{{}, {}, {Cluster: true}, {ClientKey: objects.NewClientKey([32]byte{1})}, {ClientKey: objects.NewClientKey([32]byte{2})}},
	}
	must(r.s(0).Objects.CreateBucket(t.Context(), m.c, objects.NewBucket{Name: "one"}))(t)
	for _, size := range modelSizes {
		for _, p := range m.protections[1:4] {
			m.put(objects.Write{Bucket: "one", Key: "a", Protection: p}, size)
		}
	}
	const kinds = 9 + 8 // of copied parts and of copies; none makes an SSE-S3 object plain
	for step := 0; step < 200 || len(m.seen) < kinds; step++ {
		choose(m, []func(){
			func() { m.put(m.newWrite(), choose(m, modelSizes)) }, m.copy, m.copy, m.rename, func() { m.multipart(m.random.IntN(8) == 0) },
		})()
		if step == 5000 {
			t.Fatal("some kinds of copies never happen:", m.seen)
		}
	}
	for _, n := range r.nodes {
		must(n.Audit(t.Context()))(t)
	}
}
