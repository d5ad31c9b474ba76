//go:build !quick

package release_test

import (
	"bytes"
	cryptorand "crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/wait"
)

// releaseHasCoding reports whether the released program has erasure coding, and with it encryption.
func releaseHasCoding() bool {
	_, err := os.Stat(filepath.Join(releasedSource, "storage", "erasure"))
	return err == nil
}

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

// codingAfterUpgrade uploads large content to released nodes, and replaces them one by one. Coding must be refused until
// the last one is replaced, and must then include that content.
func codingAfterUpgrade(t *testing.T, old, now string) {
	t.Helper()
	p, _ := startReleased(t, old)
	data := make([]byte, 5<<20)
	_, _ = cryptorand.Read(data) // never fails
	upload, err := p.PutUntil(t.Context(), 0, p.Account(openingCents), data, 30)
	if err != nil {
		t.Fatal(err)
	}
	for i := range p.Len() {
		p.Replace(i, now)
		p.WaitFor("the new node is ready", func() bool { return p.Ready(i) })
		if i < p.Len()-1 {
			checkCodingIsRefused(t, p, i)
			takeDownShardKey(t, p, upload.CID, data, i)
		}
	}
	p.WaitFor("the newest cluster level", func() bool { return level(p, 0) == uint64(meta.LevelNewest) })
	p.Clients().Configure(0, `{"erasure_coding":"4+2","deletion_grace_seconds":2}`)
	waitCoded(t, p, storage.Scheme42, 1)
	p.Check() // reads the content through each node, after fsck and a restart
	t.Logf("content that %s stored is coded and readable after the upgrade", releasedName)
}

// checkCodingIsRefused asks an upgraded node for coding while the last member still runs the release.
func checkCodingIsRefused(t *testing.T, p *processes.Cluster, through int) {
	t.Helper()
	wait.Until(t, time.Minute, "refusal that asks for an upgrade", func() string {
		a, err := p.Clients().Operator(through).Do(http.MethodPatch, "/api/admin/settings", nil, strings.NewReader(`{"erasure_coding":"4+2"}`))
		switch {
		case a.Status >= http.StatusBadRequest && bytes.Contains(bytes.ToLower(a.Body), []byte("upgrade")):
			t.Logf("erasure_coding through node %d: %d %s", through, a.Status, a.Body)
			return ""
		case a.Status != http.StatusServiceUnavailable: // the node may not have a leader yet
			t.Fatalf("want a refusal that asks for an upgrade: %v, %d %s", err, a.Status, a.Body)
		}
		return string(a.Body)
	})
}

// takeDownShardKey takes down the valid CID whose binary form is the key of one of the content's future shards. Both
// versions must treat it as any other CID. The nodes after the one numbered `through` run the release.
func takeDownShardKey(t *testing.T, p *processes.Cluster, cid storage.CID, data []byte, through int) {
	t.Helper()
	size := int(storage.Scheme42.ShardSize(cid.Size()))
	hash := sha256.Sum256(data[through*size:][:size])
	key := base64.RawURLEncoding.EncodeToString(cid.Shard(storage.Scheme42, through, hash[:]).AppendKey(nil))
	once := map[string]string{"Idempotency-Key": cryptorand.Text()}
	wait.Until(t, time.Minute, "takedown of "+key, func() string {
		a, err := p.Clients().Operator(through).Do(http.MethodPost, "/api/admin/takedowns", once, strings.NewReader(fmt.Sprintf(`{"link":"/%s","reason":"test"}`, key)))
		if a.Status == http.StatusServiceUnavailable {
			return string(a.Body)
		}
		if err != nil || a.Status != http.StatusOK {
			t.Fatalf("takedown of %s: %v, %d %s", key, err, a.Status, a.Body)
		}
		return ""
	})
	after, err := p.Status(through)
	if err != nil {
		t.Fatal(err)
	}
	wait.Until(t, time.Minute, "equal state hashes", func() string {
		s, err := p.Status(through)
		if err != nil || len(s.Nodes) != p.Len() || slices.ContainsFunc(s.Nodes, func(m node.MemberStatus) bool {
			return m.StateIndex < after.Applied || m.StateIndex != s.Nodes[0].StateIndex || m.StateHash != s.Nodes[0].StateHash
		}) {
			return fmt.Sprintf("%+v: %v", s.Nodes, err)
		}
		return ""
	})
}
