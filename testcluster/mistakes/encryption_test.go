package mistakes_test

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
)

// This file has the steps of encrypted S3 objects, and of the cluster secret, which is the key to some of them.

const (
	bucketPath = "/vault"
	blobsMax   = 1000 // of a sequence
	// retirementWait is a little more than the time that the manual gives the leader to encrypt the stored secrets again.
	retirementWait = 11 * time.Minute
)

// encryption is the way in which an object is encrypted.
type encryption string

const (
	sseS3 encryption = "SSE-S3"
	sseC  encryption = "SSE-C"
)

// bucketKey is the S3 key of the bucket's owner.
type bucketKey struct{ ID, Key string }

func (k bucketKey) client(like *testcluster.Client) *testcluster.Client {
	cl := as(like, k.Key)
	cl.KeyID = k.ID
	return cl
}

// request uploads, reads or deletes the object of a blob.
func (k bucketKey) request(cl *testcluster.Client, method string, b *blob) (testcluster.Answer, error) {
	const prefix = "X-Amz-Server-Side-Encryption"
	header := map[string]string{}
	var body io.Reader
	if method == http.MethodPut {
		body = bytes.NewReader(b.content)
	}
	switch {
	case b.sse == sseS3 && method == http.MethodPut:
		header[prefix] = "AES256"
	case b.sse == sseC && method != http.MethodDelete:
		key := fmt.Appendf(nil, "%32s", b.name)
		digest := md5.Sum(key)
		header[prefix+"-Customer-Algorithm"] = "AES256"
		header[prefix+"-Customer-Key"] = base64.StdEncoding.EncodeToString(key)
		header[prefix+"-Customer-Key-Md5"] = base64.StdEncoding.EncodeToString(digest[:])
	}
	return k.client(cl).Do(method, bucketPath+"/"+b.name, header, body)
}

func (s *sequence) setUpEncryption() {
	s.Configure(`{"s3":{"encryption":"requested"}}`)
	s.mustSend(s.Operator(0), http.MethodPost, "/api/admin/accounts/"+s.real.account+"/apikeys", `{"name":"s3","api":"s3"}`, &s.real.bucket)
	s.mustSend(s.real.bucket.client(s.Client(0, "")), http.MethodPut, bucketPath, "", nil)
	for _, sse := range []encryption{sseS3, sseC} {
		if !s.uploadObject(sse) {
			s.t.Fatal("invariant 3: an encrypted upload fails although no mistake is in effect")
		}
	}
}

func (s *sequence) uploadEncrypted() {
	s.uploadObject(pick(s, []encryption{sseS3, sseC}))
	s.awaitStamp()
}

// uploadObject reports whether the upload has succeeded. Each object has its own size, which identifies its ciphertext.
func (s *sequence) uploadObject(sse encryption) bool {
	i, cid := s.anyNode(), s.newContent(pick(s, s.blobSizes)+len(s.blobs))
	b := s.blobs[cid]
	b.sse = sse
	s.note("encrypt with "+string(sse), "%s", b.name)
	err := failureOf(s.real.bucket.request(s.Client(i, ""), http.MethodPut, b))
	if err == nil {
		s.await(func() string { return s.learnCiphertext(i, b) })
	}
	s.recordUpload(s.real, cid, err)
	return err == nil
}

// learnCiphertext fetches what the nodes store for a new object, as a backup does. Only a node can know these bytes,
// because it draws the key. From then on, the invariants rely on the files alone.
func (s *sequence) learnCiphertext(i int, b *blob) (problem string) {
	packages := (len(b.content) + meta.PackageBytes - 1) / meta.PackageBytes
	names, err := s.Node(i).Catalogued(nil, blobsMax)
	k := slices.IndexFunc(names, func(name storage.CID) bool {
		return name.ContentSize() == int64(len(b.content)+packages*meta.PackageOverhead)
	})
	if k < 0 {
		return fmt.Sprintf("invariant 2: node %d does not list the ciphertext of %s: %v", i, b.name, err)
	}
	f, err := s.Node(i).Form(names[k]) // the name is that of a shard if the object is coded already
	var a testcluster.Answer
	if err == nil {
		a, err = s.Operator(i).Do(http.MethodGet, backupPath+"blobs/"+f.Content.String(), nil, nil)
	}
	if err = failureOf(a, err); err != nil || storage.SumCID(a.Body) != f.Content {
		return fmt.Sprintf("invariant 2: node %d does not serve the ciphertext of %s: %v", i, b.name, err)
	}
	s.addForms(b, f.Content, a.Body)
	return ""
}

// secretFile is what the operator knows about the cluster secret.
type secretFile struct {
	lines   []string // of the file on all machines
	retired []string // kept for backups
	pending string   // a new secret that is not yet the first line
}

// rotateSecret does the next one to three rolling restarts of "Rotate the cluster secret" in the manual.
func (s *sequence) rotateSecret() {
	f := &s.secrets
	for range 1 + s.rng.IntN(3) {
		switch {
		case f.pending != "":
			s.note("rotation: use the new secret", "")
			f.lines, f.pending = slices.Insert(without(f.lines, f.pending), 0, f.pending), ""
		case len(f.lines) > 1:
			s.awaitWithin(retirementWait, func() string {
				if i := slices.IndexFunc(s.members(), func(i int) bool { return !s.reports(i, health.CodeSecretRetired) }); i >= 0 {
					return fmt.Sprintf("invariant 3: node %d does not report that the old secret is retired", i)
				}
				return ""
			})
			s.note("rotation: remove the old secret", "")
			f.lines, f.retired = f.lines[:1], append(f.retired, f.lines[1:]...)
		default:
			s.note("rotation: add a secret", "")
			f.pending = fmt.Sprintf("%d%s", len(f.retired)+2, strings.TrimPrefix(cluster.NewSecret(), "1"))
			f.lines = append(f.lines, f.pending)
		}
		for _, i := range s.rng.Perm(s.Len()) {
			s.restartWith(i, s.secrets.install)
		}
		s.UseSecret(f.lines[0])
	}
}

func (f *secretFile) install(cfg *node.Config) { cfg.Secret = []byte(strings.Join(f.lines, "\n")) }

// addRetiredSecrets prepares the machines for metadata from before a rotation. All members must be down.
func (s *sequence) addRetiredSecrets() {
	s.secrets.lines, s.secrets.retired = slices.Concat(s.secrets.lines, s.secrets.retired), nil
	for i := range s.Len() {
		s.Reconfigure(i, s.secrets.install)
	}
}
