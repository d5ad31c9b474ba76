package node_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/service/accounts"
	"ringbin/node/service/bins"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

var binKeyForm = regexp.MustCompile(`^\$2b\$10\$[./A-Za-z0-9]{53}$`)

// TestAuthenticateBin checks that a master key and an access key each authenticate
// alone. When both are given, only the master key counts.
func TestAuthenticateBin(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	ctx, s, owner := t.Context(), r.s(0), r.caller(0)
	k := must(s.Accounts.CreateAccessKey(ctx, owner, "k", []string{meta.ScopeRead, meta.ScopeCreate}))(t)
	if !binKeyForm.MatchString(k.Key) || !binKeyForm.MatchString(r.master) {
		t.Errorf("keys of a strange form")
	}
	c := must(s.Accounts.AuthenticateBin(ctx, "", k.Key))(t)
	if c.Account != r.account || c.Master || !c.CanBins(meta.ScopeRead) || !c.CanBins(meta.ScopeCreate) || c.CanBins(meta.ScopeUpdate) || c.CanBins(meta.ScopeDelete) {
		t.Errorf("the access key stands for %+v", c)
	}
	if !owner.Master || !owner.CanBins(meta.ScopeDelete) {
		t.Errorf("the master key stands for %+v", owner)
	}
	for name, c := range map[string]struct{ master, access, code string }{
		"none":                      {"", "", "auth_missing"},
		"unknown master":            {"x", "", "master_invalid"},
		"unknown access":            {"", "x", "access_invalid"},
		"wrong master, good access": {"x", k.Key, "master_invalid"},
		"swapped":                   {k.Key, r.master, "master_invalid"},
		"master as access":          {"", r.master, "access_invalid"},
		"not trimmed":               {r.master + " ", "", "master_invalid"},
	} {
		_, err := s.Accounts.AuthenticateBin(ctx, c.master, c.access)
		wantCode(t, name, err, storage.KindUnauthenticated, c.code)
	}
	must(s.Accounts.AuthenticateBin(ctx, r.master, "x"))(t)
	_, err := s.Accounts.Authenticate(ctx, accounts.APIHashBin, r.master)
	wantCode(t, "in another dialect", err, storage.KindUnauthenticated, "auth_invalid")
	if _, err := s.Accounts.UpdateAccount(ctx, r.op, r.account, accounts.AccountPatch{Disabled: new(true)}); err != nil {
		t.Fatal(err)
	}
	_, err = s.Accounts.AuthenticateBin(ctx, "", k.Key)
	wantCode(t, "of a disabled account", err, storage.KindUnauthenticated, "access_invalid")
}

// TestRotationKillsTheOldKey checks that every node refuses a rotated master key
// within 5 s, also for requests under way. Access keys stay valid.
func TestRotationKillsTheOldKey(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	ctx, old, caller := t.Context(), r.master, r.caller(0)
	k := must(r.s(0).Accounts.CreateAccessKey(ctx, caller, "k", []string{meta.ScopeRead}))(t)
	for i := range r.nodes {
		r.caller(i)
	}
	r.master = must(r.s(1).Accounts.RotateMasterKey(ctx, r.caller(1), ""))(t)
	bound := time.Now().Add(testenv.Scale(5 * time.Second))
	for i := range r.nodes {
		for {
			_, err := r.s(i).Accounts.AuthenticateBin(ctx, old, "")
			if storage.CodeOf(err) == "master_invalid" {
				break
			}
			if err != nil || time.Now().After(bound) {
				t.Fatalf("node %d takes the old key: %v", i, err)
			}
		}
		r.caller(i)
		must(r.s(i).Accounts.AuthenticateBin(ctx, "", k.Key))(t)
	}
	_, err := r.s(2).Bins.CreateBin(ctx, caller, bins.NewBin{Record: []byte(`[1]`)})
	wantCode(t, "a command under the old key", err, storage.KindUnauthenticated, "master_invalid")
	_, again, err := r.s(2).Accounts.CreateKey(ctx, r.op, r.account, accounts.NewKey{API: accounts.APIJSONBin})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.s(2).Accounts.AuthenticateBin(ctx, r.master, ""); storage.CodeOf(err) != "master_invalid" {
		t.Errorf("the operator's new key leaves the old one: %v", err)
	}
	must(r.s(2).Accounts.AuthenticateBin(ctx, again, ""))(t)
}

// TestAccessKeyLimit creates keys through all nodes at once. The account must not
// get more than its limit.
func TestAccessKeyLimit(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	ctx := t.Context()
	var made atomic.Int64
	var wg sync.WaitGroup
	for i := range 12 {
		c := r.caller(i)
		wg.Go(func() {
			_, err := r.s(i).Accounts.CreateAccessKey(ctx, c, fmt.Sprint(i), nil)
			if err == nil {
				made.Add(1)
				return
			}
			wantCode(t, "one more", err, storage.KindForbidden, "access_key_limit")
		})
	}
	wg.Wait()
	keys := must(r.s(1).Accounts.AccessKeys(ctx, r.caller(1)))(t)
	if made.Load() != 3 || len(keys) != 3 {
		t.Fatalf("%d keys were made, %d are there", made.Load(), len(keys))
	}
	for i, k := range keys {
		if i > 0 && keys[i-1].ID >= k.ID {
			t.Error("not oldest first")
		}
	}
	gone := must(r.s(2).Accounts.DeleteAccessKey(ctx, r.caller(2), keys[0].ID))(t)
	if gone.Name != keys[0].Name || gone.Key != "" {
		t.Errorf("deleted %+v", gone)
	}
	_, err := r.s(0).Accounts.AccessKey(ctx, r.caller(0), keys[0].ID)
	wantCode(t, "a deleted key", err, storage.KindNotFound, "key_not_found")
	changed := must(r.s(0).Accounts.UpdateAccessKey(ctx, r.caller(0), keys[1].ID, []string{meta.ScopeDelete}, new("new")))(t)
	if changed.Key != keys[1].Key || changed.Name != "new" || fmt.Sprint(changed.Rights) != "[delete]" {
		t.Error("an update changed more or less than it was to")
	}
	bare := must(r.s(1).Accounts.UpdateAccessKey(ctx, r.caller(1), keys[1].ID, nil, nil))(t)
	c := must(r.s(1).Accounts.AuthenticateBin(ctx, "", keys[1].Key))(t)
	if len(bare.Rights) != 0 || c.CanBins(meta.ScopeDelete) {
		t.Error("a key that was left no right has one")
	}
}

// openIn opens a lone node in a directory. edit changes its configuration, and may
// be nil.
func openIn(t *testing.T, dir, secret string, edit func(*node.Config)) *node.Node {
	t.Helper()
	cfg := node.Config{
		DataDir: dir, Name: "n", Secret: []byte(secret),
		HTTP: "127.0.0.1:0", RPC: freeAddr(t), Gossip: freeAddr(t), Admin: "127.0.0.1:0",
		FreeFloorBytes: -1, CacheBytes: 8 << 20, Logger: testLogger(0),
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}
	if edit != nil {
		edit(&cfg)
	}
	n, err := node.Open(t.Context(), cfg, plain)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	return n
}

func closeNode(t *testing.T, n *node.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(20*time.Second))
	defer cancel()
	if err := n.Close(ctx); err != nil {
		t.Error(err)
	}
}

// rigOf returns a rig for one node that is open already.
func rigOf(t *testing.T, n *node.Node) *binRig {
	t.Helper()
	r := &binRig{t: t, nodes: []*node.Node{n}, op: must(n.Service().Accounts.AuthenticateOperator(t.Context(), n.AdminToken()))(t)}
	r.account, r.master = r.newAccount("a@example.com")
	return r
}

// TestSealedKeysOutliveASecret checks that keys can be listed after a restart and
// while the cluster secret changes. Once the leader has sealed them again, the old
// secret is not needed.
func TestSealedKeysOutliveASecret(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	first := cluster.NewSecret()
	_, text, _ := strings.Cut(cluster.NewSecret(), ":")
	second := "2:" + text
	start := func(lines ...string) *node.Node {
		t.Helper()
		return openIn(t, filepath.Join(dir, "n"), strings.Join(lines, "\n"), nil)
	}
	stop := func(n *node.Node) {
		t.Helper()
		closeNode(t, n)
	}
	n := start(first)
	r := rigOf(t, n)
	want := []accounts.AccessKey{must(r.s(0).Accounts.CreateAccessKey(t.Context(), r.caller(0), "one", []string{meta.ScopeRead}))(t)}
	s3 := newObjectKey(t, r)
	if err := r.s(0).Operations.SetWebhook(t.Context(), r.op, "thumbs", "https://example.org", "the token", operations.WebhookOptions{Accounts: &[]string{}}); err != nil {
		t.Fatal(err)
	}
	stop(n)
	for _, lines := range [][]string{{first}, {first, second}, {second, first}} {
		n = start(lines...)
		r.nodes[0] = n
		if got := must(r.s(0).Accounts.AccessKeys(t.Context(), r.caller(0)))(t); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("with %d secrets %d keys are listed, not those that were made", len(lines), len(got))
		}
		s3.caller(t, r.s(0))
		if len(lines) == 2 {
			want = append(want, must(r.s(0).Accounts.CreateAccessKey(t.Context(), r.caller(0), "more", nil))(t))
		}
		if lines[0] == second {
			if err := n.WaitSealed(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		stop(n)
	}
	n = start(second)
	r.nodes[0] = n
	if got := must(r.s(0).Accounts.AccessKeys(t.Context(), r.caller(0)))(t); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("without the old secret %d keys are listed, not those that were made", len(got))
	}
	s3.caller(t, r.s(0))
	if token := must(node.EventToken(n, "thumbs"))(t); token != "the token" {
		t.Errorf("without the old secret, the token of a target is %q", token)
	}
	stop(n)
	_, third, _ := strings.Cut(cluster.NewSecret(), ":")
	n = start("3:" + third)
	r.nodes[0] = n
	_, err := r.s(0).Accounts.AccessKeys(t.Context(), r.caller(0))
	if storage.KindOf(err) != storage.KindInternal || strings.Contains(err.Error(), want[0].Key) {
		t.Errorf("listed under a stranger's secret: %v", err)
	}
	must(r.s(0).Accounts.AuthenticateBin(t.Context(), "", want[0].Key))(t)
	stop(n)
}

// backupOf makes a lone node the source of a backup.
type backupOf struct{ r *binRig }

func (b backupOf) Snapshot(ctx context.Context) (io.ReadCloser, string, error) {
	s, err := b.r.s(0).Operations.Snapshot(ctx, b.r.op)
	if err != nil {
		return nil, "", err
	}
	defer s.Close()
	var buf bytes.Buffer
	return io.NopCloser(&buf), s.Cluster, s.Write(&buf)
}

func (b backupOf) Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error) {
	return b.r.s(0).Operations.StoredBlob(ctx, b.r.op, cid)
}

// TestSealedKeysOutliveARestore restores a cluster from a backup, and another one
// from that. Each has a new id, and must still list the keys that were sealed under
// an old one. Bins keep their records.
func TestSealedKeysOutliveARestore(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir, secret := t.TempDir(), cluster.NewSecret()
	n := openIn(t, filepath.Join(dir, "0"), secret, nil)
	r := rigOf(t, n)
	want := must(r.s(0).Accounts.CreateAccessKey(t.Context(), r.caller(0), "one", []string{meta.ScopeRead}))(t)
	record := recordOf(1000, "restored")
	b := r.bin(0, bins.NewBin{Record: record})
	s3 := newObjectKey(t, r)
	large := s3.fill(t, r.s(0))
	for _, generation := range []string{"1", "2"} {
		saved := filepath.Join(dir, "backup"+generation)
		if _, err := backup.Create(t.Context(), backup.CreateOptions{Dir: saved, Source: backupOf{r}}); err != nil {
			t.Fatal(err)
		}
		closeNode(t, n)
		data := filepath.Join(dir, generation)
		if _, err := backup.Restore(t.Context(), backup.RestoreOptions{Dir: saved, DataDir: data, Secret: []byte(secret)}); err != nil {
			t.Fatal(err)
		}
		n = openIn(t, data, secret, nil)
		r.nodes[0] = n
		got := must(r.s(0).Accounts.AccessKeys(t.Context(), r.caller(0)))(t)
		if len(got) != 1 || fmt.Sprint(got[0]) != fmt.Sprint(want) {
			t.Errorf("restored %s: %d keys are listed, not the one that was made", generation, len(got))
		}
		if got, _ := r.record(0, b.ID, meta.Latest); got != string(record) {
			t.Errorf("restored %s: another record", generation)
		}
		if got := s3.read(t, r.s(0), "large"); !bytes.Equal(got, large) {
			t.Errorf("restored %s: an object of %d bytes, not %d", generation, len(got), len(large))
		}
		if err := n.WaitSealed(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	closeNode(t, n)
}
