package testcluster_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/backup"
	nodehealth "ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
)

const vaultBucket = "vault"

// vaultObject is an encrypted object as its owner knows it.
type vaultObject struct {
	sse   encrypt.ServerSide
	bytes []byte
}

// vault is a cluster with s3.encryption=requested, and a bucket of encrypted objects.
type vault struct {
	*codedRig

	s3      bucketKey
	objects map[string]vaultObject
}

func startVault(t *testing.T) (v *vault, drives []string) {
	t.Helper()
	c, drives := startCodedOnDisk(t, 0)
	c.Configure(`{"s3":{"encryption":"requested"}}`)
	v = &vault{codedRig: c, s3: newBucketKey(t, c.Cluster), objects: map[string]vaultObject{}}
	v.succeed(v.s3.client(t, c.Cluster, 0, "").MakeBucket(t.Context(), vaultBucket, minio.MakeBucketOptions{}))
	return v, drives
}

func (v *vault) succeed(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

// put uploads an object. One of more than 5 MiB has two parts.
func (v *vault) put(through int, name string, sse encrypt.ServerSide, size int) error {
	b := content(uint64(len(v.objects)), size)
	o := minio.PutObjectOptions{ServerSideEncryption: sse, PartSize: 5 << 20, DisableContentSha256: true}
	_, err := v.s3.client(v.t, v.Cluster, through, "").Client.PutObject(v.t.Context(), vaultBucket, name, bytes.NewReader(b), int64(size), o)
	if err == nil {
		v.objects[name] = vaultObject{sse, b}
	}
	return err
}

func (v *vault) get(through int, name string) error {
	o := v.objects[name]
	body, _, _, err := v.s3.client(v.t, v.Cluster, through, "").GetObject(v.t.Context(), vaultBucket, name, minio.GetObjectOptions{ServerSideEncryption: o.sse})
	if err != nil {
		return err
	}
	got, err := io.ReadAll(body)
	if err = errors.Join(err, body.Close()); err == nil && !bytes.Equal(got, o.bytes) {
		err = errors.New("other bytes")
	}
	return err
}

// readObjects reads each object through one of the running nodes.
func (v *vault) readObjects() {
	v.t.Helper()
	running := v.running()
	for i, name := range slices.Sorted(maps.Keys(v.objects)) {
		if err := v.get(running[i%len(running)], name); err != nil {
			v.t.Fatalf("read %s: %v", name, err)
		}
	}
}

// records returns the master keys, and the stored record of each object.
func (v *vault) records() ([]meta.MasterKey, map[string]meta.ObjectState) {
	v.t.Helper()
	snapshot, _, err := (&source{c: v.Cluster, nodes: 1}).Snapshot(v.t.Context())
	v.succeed(err)
	fsm, err := meta.Open(v.t.TempDir(), meta.Options{Logger: slog.New(slog.DiscardHandler)})
	v.succeed(err)
	defer func() { v.succeed(fsm.Close()) }()
	v.succeed(fsm.Restore(snapshot))
	states := map[string]meta.ObjectState{}
	for name := range v.objects {
		s, err := fsm.ObjectParts(vaultBucket, name, "", 0)
		if err != nil || !s.Found {
			v.t.Fatalf("record of %s: %+v, %v", name, s, err)
		}
		states[name] = s
	}
	return fsm.MasterKeys(), states
}

func numberedSecret(number int, secret string) string {
	_, text, _ := strings.Cut(secret, ":")
	return fmt.Sprint(number, ":", text)
}

func setSecrets(lines []string) func(*node.Config) {
	return func(c *node.Config) { c.Secret = []byte(strings.Join(lines, "\n")) }
}

func (c *codedRig) restartWith(i int, change func(*node.Config)) {
	c.t.Helper()
	c.Stop(i)
	c.Reconfigure(i, change)
	c.Restart(i)
	c.WaitReady()
}

// roll restarts the nodes one at a time with a secret file.
func (v *vault) roll(lines ...string) {
	v.t.Helper()
	for _, i := range v.running() {
		v.restartWith(i, setSecrets(lines))
	}
	v.UseSecret(lines[0])
}

// replaceSecrets stops all nodes, and starts them with a secret file.
func (v *vault) replaceSecrets(lines ...string) {
	v.t.Helper()
	running := v.running()
	for _, i := range running {
		v.Stop(i)
		v.Reconfigure(i, setSecrets(lines))
	}
	for _, i := range running {
		v.Restart(i)
	}
	v.UseSecret(lines[0])
	v.WaitReady()
}

func (v *vault) reports(i int, code string) bool {
	return slices.ContainsFunc(v.Node(i).Service().Health().Reasons, func(r nodehealth.Reason) bool { return r.Code == code })
}

func (v *vault) waitAllReport(code string) {
	v.t.Helper()
	for _, i := range v.running() {
		v.WaitFor(code, func() bool { return v.reports(i, code) })
	}
}

func isBlobFile(name string) bool {
	_, err := storage.ParseCID(name)
	return err == nil && len(name) > 64 || strings.Contains(name, ".shard") // short names pass for inline CIDs
}

// describeFiles returns the size and time of the files and directories below `dirs` whose names match.
func describeFiles(t *testing.T, matches func(name string) bool, dirs ...string) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil || !matches(e.Name()) {
				return err
			}
			info, err := e.Info()
			if err == nil {
				files[path] = fmt.Sprint(info.Size(), info.ModTime())
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// rotate follows "Rotate the cluster secret" in the manual. It must add a master key, and touch no record or blob.
func (v *vault) rotate(old, next string, drives []string) {
	v.t.Helper()
	masters, records := v.records()
	files := describeFiles(v.t, isBlobFile, drives...)
	v.roll(old, next)
	v.roll(next, old)
	v.waitAllReport(nodehealth.CodeSecretRetired)
	v.roll(next)
	v.WaitConverged()
	mastersNow, recordsNow := v.records()
	if len(mastersNow) <= len(masters) {
		v.t.Errorf("%d master keys after the rotation, and %d before", len(mastersNow), len(masters))
	}
	if !reflect.DeepEqual(recordsNow, records) {
		v.t.Errorf("the rotation has changed the records %+v to %+v", records, recordsNow)
	}
	if now := describeFiles(v.t, isBlobFile, drives...); len(files) == 0 || !maps.Equal(now, files) {
		v.t.Errorf("the rotation has changed the files %v to %v", files, now)
	}
}

// period is the time of one cluster secret.
type period struct {
	secret, backup string
	objects        map[string]vaultObject
}

// restore starts a new cluster from a backup. Without the backup's secret, the restore must leave its target untouched.
func (v *vault) restore(p period, wrong ...string) *vault {
	v.t.Helper()
	target := v.t.TempDir()
	o := backup.RestoreOptions{Dir: p.backup, DataDir: filepath.Join(target, "data"), Drives: []string{filepath.Join(target, "drive")}}
	v.succeed(os.Mkdir(o.Drives[0], 0o700))
	addDrive(v.t, o.Drives[0], false)
	// The metadata is unpacked in the data directory, whose creation and removal change the time of its parent.
	everything := func(name string) bool { return name != filepath.Base(target) }
	before := describeFiles(v.t, everything, target)
	number, _, _ := strings.Cut(p.secret, ":")
	for _, secret := range wrong {
		o.Secret = []byte(secret)
		if _, err := backup.Restore(v.t.Context(), o); err == nil || !strings.Contains(backup.ErrorMessage(err), "need cluster secret number "+number+",") {
			v.t.Fatalf("restore without secret %s: %v", number, err)
		}
		if after := describeFiles(v.t, everything, target); !maps.Equal(before, after) {
			v.t.Fatalf("a refused restore has changed %v to %v", before, after)
		}
	}
	o.Secret = []byte(p.secret)
	_, err := backup.Restore(v.t.Context(), o)
	v.succeed(err)
	c := testcluster.Start(v.t, 1, testcluster.Options{Secret: o.Secret, Configure: func(_ int, cfg *node.Config) { cfg.DataDir, cfg.Drives = o.DataDir, o.Drives }})
	return &vault{codedRig: &codedRig{driveRig: &driveRig{Cluster: c, t: v.t}}, s3: v.s3, objects: p.objects}
}

// fill uploads a small, a large and a multipart object in each mode, which must use the newest master key and the scheme.
func (v *vault) fill(prefix string, scheme storage.Scheme) {
	v.t.Helper()
	clientKey, err := encrypt.NewSSEC(content(1000, 32))
	v.succeed(err)
	for mode, sse := range map[string]encrypt.ServerSide{"s3": encrypt.NewSSE(), "c": clientKey} {
		for i, size := range []int{100, codedBytes, 5<<20 + 1000} {
			v.succeed(v.put(i, fmt.Sprint(prefix, mode, i), sse, size))
		}
	}
	if v.WaitConverged(); scheme.IsCoded() {
		v.Code(scheme)
	}
	masters, records := v.records()
	for mode, want := range map[string]int{"s3": len(masters), "c": 0} {
		whole, multipart := records[prefix+mode+"1"].Object, records[prefix+mode+"2"]
		if e := multipart.Object.Encryption; len(multipart.Parts) != 2 || len(e.Wrapped) == 0 || e.Master != int64(want) || whole.Encryption.Master != e.Master {
			v.t.Fatalf("want master key %d in %+v and %+v", want, whole, multipart)
		}
		if (v.Shards(whole.CID) != nil) != scheme.IsCoded() || (v.Shards(multipart.Parts[0]) != nil) != scheme.IsCoded() {
			v.t.Fatalf("the objects are not stored as %v", scheme)
		}
	}
}

// TestBackupsOutliveTwoRotations rotates the secret twice, and restores a backup from each period with that period's secret.
func TestBackupsOutliveTwoRotations(t *testing.T) {
	testcluster.Parallel(t)
	for name, scheme := range map[string]storage.Scheme{"replicated": storage.Replicated, "coded": storage.Scheme42} {
		t.Run(name, func(t *testing.T) {
			v, drives := startVault(t)
			var periods []period
			for i, secret := range []string{string(v.Config(0).Secret), numberedSecret(2, cluster.NewSecret()), numberedSecret(3, cluster.NewSecret())} {
				if i > 0 {
					v.rotate(periods[i-1].secret, secret, drives)
				}
				v.fill(fmt.Sprint(i, "-"), scheme)
				p := period{secret, t.TempDir(), maps.Clone(v.objects)}
				if r := makeBackup(t, p.backup, &source{c: v.Cluster}); !slices.Equal(r.Secrets, backup.SecretNumbers{uint32(i + 1)}) {
					t.Errorf("backup %d needs %v", i, r.Secrets)
				}
				periods = append(periods, p)
			}
			v.readObjects()
			for i, p := range periods {
				v.restore(p, "", periods[(i+1)%len(periods)].secret, numberedSecret(i+1, cluster.NewSecret())).readObjects()
			}
		})
	}
}

// wantLocked checks that SSE-S3 is unavailable under a wrong secret, which leaves the master keys as they were.
func (v *vault) wantLocked(masters []meta.MasterKey) {
	v.t.Helper()
	v.waitAllReport(nodehealth.CodeUnreadable)
	var made struct{ ID, Key string } // the account's old S3 key is unreadable too
	call(v.t, v.Operator(0), http.MethodPost, "/api/admin/accounts/"+v.s3.Account+"/apikeys", `{"name":"new","api":"s3"}`, &made)
	v.s3.ID, v.s3.Secret = made.ID, made.Key
	for _, i := range v.running() {
		for _, err := range []error{v.get(i, "first"), v.put(i, "refused", encrypt.NewSSE(), 100)} {
			if minio.ToErrorResponse(err).StatusCode != http.StatusServiceUnavailable {
				v.t.Errorf("node %d: %v", i, err)
			}
		}
	}
	v.Configure(`{"s3":{"encryption":"off"}}`)
	v.succeed(v.put(0, "plain", nil, 100))
	v.setEncryption("requested", http.StatusConflict, "restore the previous secret file")
	if now, _ := v.records(); !reflect.DeepEqual(now, masters) {
		v.t.Errorf("the master keys %v became %v", masters, now)
	}
}

// TestWrongSecretLosesNoObject replaces the secret by one with the same number, and later removes one too early.
func TestWrongSecretLosesNoObject(t *testing.T) {
	v, _ := startVault(t)
	right, wrong, next := string(v.Config(0).Secret), cluster.NewSecret(), numberedSecret(2, cluster.NewSecret())
	v.succeed(v.put(0, "first", encrypt.NewSSE(), 1000))
	for _, c := range []struct{ mistake, repair []string }{
		{[]string{wrong}, []string{right, numberedSecret(0, wrong)}},
		{[]string{next}, []string{next, right}},
	} {
		masters, _ := v.records()
		v.replaceSecrets(c.mistake...)
		v.wantLocked(masters)
		v.replaceSecrets(c.repair...)
		v.waitAllReport(nodehealth.CodeSecretRetired)
		v.replaceSecrets(c.repair[0])
		v.setEncryption("requested", http.StatusOK)
		v.succeed(v.put(0, fmt.Sprint("after", len(v.objects)), encrypt.NewSSE(), 1000))
		v.readObjects()
	}
}

// TestMasterKeysOutliveLeadersAndRecoveries lets leaders with both orders of two secrets take turns, and then recovers
// the cluster, restores it, and restores the restored one.
func TestMasterKeysOutliveLeadersAndRecoveries(t *testing.T) {
	v, _ := startVault(t)
	old, next := string(v.Config(0).Secret), numberedSecret(2, cluster.NewSecret())
	v.replaceSecrets(old, next)
	v.succeed(v.put(0, "first", encrypt.NewSSE(), 1000))
	orders := [][]string{{next, old}, {old, next}}
	for turn := range 3 {
		// No node can be chosen as the next leader, so both candidates get the order that should lead.
		former := v.WaitLeader()
		oldFirst := []int{former, (former + 1) % 3}[turn%2]
		v.restartWith((former+1)%3, setSecrets(orders[turn%2]))
		v.restartWith((former+2)%3, setSecrets(orders[turn%2]))
		v.restartWith(former, setSecrets(orders[(turn+1)%2]))
		v.succeed(v.put(turn%3, fmt.Sprint("turn", turn), encrypt.NewSSE(), 1000))
		v.readObjects()
		if v.reports(oldFirst, nodehealth.CodeSecretRetired) {
			t.Error("a node that still encrypts with the old secret reports that it is retired")
		}
	}
	v.roll(next, old)
	v.waitAllReport(nodehealth.CodeSecretRetired)
	v.replaceSecrets(next)
	v.WaitConverged()
	v.recoverFrom(0)
	v.Restart(0)
	v.WaitReady()
	for range 2 {
		v.readObjects()
		p := period{next, t.TempDir(), v.objects}
		makeBackup(t, p.backup, &source{c: v.Cluster, nodes: 1})
		v = v.restore(p, old)
	}
	v.readObjects()
}
