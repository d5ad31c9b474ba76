//go:build !quick

package release_test

import (
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/internal/simnet"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// makeKilled writes the archive "data" of three released nodes that are killed under load.
func (f *fixture) makeKilled(t *testing.T) {
	t.Helper()
	const contents = 40 // few, to keep the archive small
	root := t.TempDir()
	p := processes.Start(t, releasedBin, clusterSize, processes.Options{
		DataDir: func(i int) string {
			dir, _ := memberPaths(root, i)
			return dir
		},
		Args: func(i int) []string {
			_, drives := memberPaths(root, i)
			return []string{
				"--raft-log", raftLogs[i%len(raftLogs)], "--ballast-bytes", "0",
				"--drive", addReleasedDrive(t, drives[0]), "--drive", addReleasedDrive(t, drives[1]),
			}
		},
	})
	f.Secret, f.Level = string(p.Secret()), waitForLevel(p)
	p.WaitFor("three voters", p.Converged)
	f.keepMembers(t, p)

	leader := p.WaitLeader()
	l := startLoad(t, p)
	p.WaitFor("load", func() bool { return len(l.record().Contents) >= contents })
	p.KillAll(0, 1, 2)
	writeArchive(t, root, f.archive("data"))
	f.Kill = l.record()
	f.Kill.Leader = leader
	f.Kill.Unapplied = countUnapplied(t, extractArchive(t, f.archive("data")))
	f.save(t)

	// The released program itself must find everything.
	for i := range p.Len() {
		p.Start(i)
	}
	if err := l.finish(); err != nil {
		t.Fatal(err)
	}
	p.WaitReady()
	if lost, wrong := l.audit(); lost+wrong > 0 {
		t.Errorf("%d things are lost, and %d balances are wrong: %q", lost, wrong, l.failed)
	}
}

// record returns what the cluster has acknowledged so far.
func (l *load) record() *killRecord {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &killRecord{Balances: map[string]int64{}}
	for _, k := range l.kept {
		r.Contents = append(r.Contents, acknowledged{Path: k.path, CID: k.cid.String(), S3ID: k.s3.ID, S3Key: k.s3.Key})
	}
	for key, spent := range l.spent {
		r.Balances[key] = openingCents - spent
	}
	for path, write := range l.bins {
		r.Bin.Path, r.Bin.MasterKey = path, write.header["X-Master-Key"]
		_, _ = fmt.Sscanf(write.body, binRecord, &r.Bin.N) // it was printed in that format
	}
	return r
}

// countUnapplied returns how far the metadata of each node is behind its log. The test fails if one is not behind.
func countUnapplied(t *testing.T, root string) (unapplied []uint64) {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	for i := range clusterSize {
		dir, _ := memberPaths(root, i)
		fsm, err := meta.Open(filepath.Join(dir, datadir.Meta), meta.Options{Logger: logger})
		if err != nil {
			t.Fatal(err)
		}
		log, err := cluster.OpenOfflineLog(filepath.Join(dir, datadir.Raft), logger)
		if err != nil {
			t.Fatal(err)
		}

		before := fsm.AppliedIndex()
		_, err = log.Replay(fsm, before)
		behind := fsm.AppliedIndex() - before
		if err := errors.Join(err, log.Close(), fsm.Close()); err != nil {
			t.Fatal(err)
		}
		if behind == 0 {
			t.Fatalf("node %d has applied its whole log: run make fixtures again", i)
		}
		unapplied = append(unapplied, behind)
	}
	return unapplied
}

// TestFixtureKilledClusters opens the clusters that were killed under load. The two followers must have all that was
// acknowledged, and accept writes. The former leader must then catch up.
func TestFixtureKilledClusters(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range loadFixtures(t, "testdata/*/killed/*.json") {
		t.Run(name, func(t *testing.T) {
			root := extractArchive(t, f.archive("data"))
			t.Run("open", func(t *testing.T) { f.checkKilled(t, root) })
			for i := range clusterSize {
				dir, _ := memberPaths(root, i)
				fsck(t, dir)
			}
		})
	}
}

func (f *fixture) checkKilled(t *testing.T, root string) {
	t.Helper()
	began, network := time.Now(), simnet.New(testenv.Rand(t))
	configure := func(c *node.Config) {
		c.Secret = []byte(f.Secret)
		c.Clock = func() time.Time { return f.Time.Add(time.Since(began)) }
		if _, err := os.Stat(c.Drives[0]); err != nil { // the release has no drives
			c.Drives = nil
		}
	}
	told := f.Kill

	nodes := f.openMembersIn(t, network, root, []int{(told.Leader + 1) % clusterSize, (told.Leader + 2) % clusterSize}, configure)
	told.check(t, nodes[0])
	told.upload(t, nodes[1])

	nodes = append(nodes, f.openMembersIn(t, network, root, []int{told.Leader}, configure)...)
	wait.For(t, time.Minute, "the newest cluster level", func() bool {
		var s operations.ClusterStatus
		err := getJSON("http://"+nodes[2].Addresses().HTTP+"/api/admin/cluster", nodes[2].AdminToken(), &s)
		return err == nil && s.Level == uint64(meta.LevelNewest)
	})
	told.upload(t, nodes[2])
	for _, n := range nodes {
		told.check(t, n)
	}
	for _, n := range nodes {
		wait.For(t, time.Minute, "all copies", n.Settled)
	}
}

// check reads everything through one node.
func (r *killRecord) check(t *testing.T, n *node.Node) {
	t.Helper()
	rig := attachNode(n)
	get := func(q dialogue.Request) []byte {
		t.Helper()
		a := rig.Send(t, q)
		if a.Status != http.StatusOK {
			t.Fatalf("%s: %d %s", q.Target, a.Status, a.Body)
		}
		return a.Body
	}

	for _, c := range r.Contents {
		q := dialogue.Request{Method: http.MethodGet, Target: c.Path}
		if c.S3ID != "" {
			q.SignS3(c.S3ID, c.S3Key)
		}
		if got := storage.SumCID(get(q)).String(); got != c.CID {
			t.Errorf("%s has the content %s, want %s", c.Path, got, c.CID)
		}
	}

	for key, told := range r.Balances {
		body := get(dialogue.Request{Method: http.MethodGet, Target: "/api/balance", Header: []string{"Authorization: Bearer " + key}})
		if got := cents(testcluster.Answer{Body: body}); got != told && got != told-uploadCents {
			t.Errorf("a balance is %d cents, want %d or one upload less", got, told)
		}
	}

	bin := string(get(dialogue.Request{Method: http.MethodGet, Target: r.Bin.Path + "/latest?meta=false", Header: []string{"X-Master-Key: " + r.Bin.MasterKey}}))
	if bin != fmt.Sprintf(binRecord, r.Bin.N) && bin != fmt.Sprintf(binRecord, r.Bin.N+1) {
		t.Errorf("the bin is %s, want %d or the next number", bin, r.Bin.N)
	}
}

// uploadCents is the price of each upload of a load.
const uploadCents = 1

// upload stores new content with each key, and adds it to the record.
func (r *killRecord) upload(t *testing.T, n *node.Node) {
	t.Helper()
	for key := range r.Balances {
		content := strings.Repeat(cryptorand.Text(), 10)
		attachNode(n).Call(t, http.MethodPost, "/api/content?retention_months=1", key, content)
		cid := storage.SumCID([]byte(content)).String()
		r.Contents = append(r.Contents, acknowledged{Path: "/api/content/" + cid, CID: cid})
		r.Balances[key] -= uploadCents
	}
}
