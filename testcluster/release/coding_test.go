//go:build !quick

package release_test

import (
	"bytes"
	"crypto/md5" // S3 identifies a client's key by its MD5
	cryptorand "crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/wait"
)

// waitCoded waits until a cluster stores its large contents only as shards of one scheme.
func waitCoded(t *testing.T, p *processes.Cluster, scheme storage.Scheme, contents int64) {
	t.Helper()
	wait.Until(t, codingWait, "conversion to "+scheme.String(), func() string {
		s, err := p.Status(0)
		if err != nil || s.Coding == nil || len(s.Coding.Schemes) != 1 {
			return fmt.Sprintf("%+v: %v", s.Coding, err)
		}
		coded := s.Coding.Schemes[0]
		padding := s.Coding.ShardBytes - coded.Bytes*storage.ShardCount/int64(scheme.Data())
		if coded.Scheme != scheme.String() || coded.Contents != contents ||
			padding < 0 || padding > contents*storage.ShardCount || s.Coding.ReplicaBytes >= storage.CodedMin {
			return fmt.Sprintf("%+v", s.Coding)
		}
		return ""
	})
}

// codedDuringUpgrade replaces released nodes that have coded and encrypted content. Under each mixture of versions, they
// must serve it while a node is down, accept more, and convert all of it to the other scheme.
func codedDuringUpgrade(t *testing.T, old, now string) {
	t.Helper()
	p, _ := startReleased(t, old)
	waitForLevel(p)
	l := newLoad(t, p)
	if err := l.makeBucket(); err != nil {
		t.Fatal(err)
	}
	p.Clients().Configure(0, `{"rate_limit_ip_per_minute":0,"s3":{"encryption":"requested"}}`)
	convert := func(scheme storage.Scheme) {
		t.Helper()
		l.configure(t, fmt.Sprintf(`{"erasure_coding":%q,"deletion_grace_seconds":4}`, scheme))
		waitCoded(t, p, scheme, int64(len(l.kept)))
		l.configure(t, `{"deletion_grace_seconds":3600}`) // a short one also limits how long an upload may take
	}
	l.putLargeObjects(t, 0)
	convert(storage.Scheme42)
	for i, scheme := range []storage.Scheme{storage.Scheme33, storage.Scheme42, storage.Scheme33} {
		p.Stop(i)
		for _, k := range l.kept {
			l.read(k.read(), k.right)
		}
		p.Replace(i, now)
		p.WaitReady()
		if i == 0 {
			l.putLargeObjects(t, i) // the released nodes must decrypt them, too
		}
		l.audit()
		convert(scheme)
	}
	waitForLevel(p)
	restartAll(t, p)
	lost, _ := l.audit()
	t.Logf("upgrade from %s with %d coded objects (plain, SSE-S3, SSE-C), converted after each node: %d lost, %d reads failed",
		releasedName, len(l.kept), lost, len(l.failed))
	for _, f := range l.failed {
		t.Error(f)
	}
}

// configure changes settings through any node that is available.
func (l *load) configure(t *testing.T, patch string) {
	t.Helper()
	a, err := l.write(request{method: http.MethodPatch, path: "/api/admin/settings", key: l.p.OperatorToken(), body: patch})
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("%s: %v, %d %s", patch, err, a.Status, a.Body)
	}
}

// putLargeObjects stores objects that are large enough for coding: a plain one, one with SSE-S3 and one with SSE-C.
func (l *load) putLargeObjects(t *testing.T, through int) {
	t.Helper()
	for _, mode := range []struct{ write, read map[string]string }{
		{}, {write: map[string]string{encryptionHeader: "AES256"}}, {write: clientKeyHeaders(), read: clientKeyHeaders()},
	} {
		content := make([]byte, storage.CodedMin+1)
		_, _ = cryptorand.Read(content) // never fails
		q := l.objects.put("/"+cryptorand.Text(), string(content))
		q.header = mode.write
		wait.Until(t, time.Minute, "upload of a large object", func() string {
			if a, err := l.once(through, q); err != nil || a.Status != http.StatusOK {
				return fmt.Sprintf("%v, %d %s", err, a.Status, a.Body)
			}
			return ""
		})
		l.keep(kept{path: q.path, cid: storage.SumCID(content), s3: l.objects, header: mode.read})
	}
}

const encryptionHeader = "X-Amz-Server-Side-Encryption"

// clientKeyHeaders returns the headers of a request with SSE-C.
func clientKeyHeaders() map[string]string {
	key := bytes.Repeat([]byte{7}, 32)
	sum := md5.Sum(key)
	return map[string]string{
		encryptionHeader + "-Customer-Algorithm": "AES256",
		encryptionHeader + "-Customer-Key":       base64.StdEncoding.EncodeToString(key),
		encryptionHeader + "-Customer-Key-Md5":   base64.StdEncoding.EncodeToString(sum[:]),
	}
}
