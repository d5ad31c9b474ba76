package release_test

import (
	"bytes"
	cryptorand "crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/wait"
)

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
	wait.Until(t, time.Minute, "shards instead of replicas", func() string {
		s, err := p.Status(0)
		if c := s.Coding; err != nil || c == nil || c.ReplicaBytes > 0 || c.ShardBytes != int64(len(data))*3/2 {
			return fmt.Sprintf("%+v: %v", c, err)
		}
		return ""
	})
	p.Check() // reads the content through each node, after fsck and a restart
	t.Logf("content that %s stored is coded and readable after the upgrade", releasedName)
}

// checkCodingIsRefused asks an upgraded node for coding while the last member still runs the release.
func checkCodingIsRefused(t *testing.T, p *testcluster.Processes, through int) {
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
func takeDownShardKey(t *testing.T, p *testcluster.Processes, cid storage.CID, data []byte, through int) {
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
