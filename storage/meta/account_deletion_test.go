package meta

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/testcluster/testenv"
)

// fillAccount gives an account records of every kind. All accounts get the same content.
func (w *world) fillAccount(id string, n byte) {
	w.t.Helper()
	shared := sized(1000, 1)
	w.must(CreateS3Key{ID: id + "-key", Account: id, Name: "k", Hash: secret(n), Sealed: []byte{1}, Scopes: []string{S3Read, S3Write}})
	w.must(CreateToken{ID: id + "-token", Account: id, Name: "k", Hash: secret(n + 1), Scopes: []string{TokenRead}})
	w.must(OpenSession{Hash: secret(n + 2), Key: id + "-token", Created: w.now, Expires: w.now + 60*minute})
	w.must(SetMasterKey{Account: id, Random: w.random(), Hash: secret(n + 3)})
	w.must(person(id, n, func(c *AdmitIdentity) { c.Email = id + "@example.org" }))
	named := w.upload(id, shared, 30)
	named.Filename = "a.txt"
	w.must(named)
	w.must(w.paste(id+"-paste", id, shared))
	w.must(w.link(id+"-link", id))
	w.must(w.note(id+"-note", id, shared))
	w.must(w.burning(id+"-burned", id, sized(1000, n)))
	w.must(BurnNote{Hash: id + "-burned", Revision: 1})
	doc := mustBe[SchemaDoc](w, CreateSchemaDoc{Account: id, Random: w.random(), Name: "s", CID: shared, Receipts: w.proof(shared)})
	for i := range 2 {
		collection := mustBe[Collection](w, CreateCollection{Account: id, Random: w.random(), Name: "c"})
		for range 3 {
			bin := w.newBin(1)
			bin.Account, bin.Collection, bin.Private = id, collection.ID, false
			w.must(w.update(mustBe[Bin](w, bin).ID, 2))
		}
		w.must(AttachSchema{Account: id, Collection: collection.ID, SchemaDoc: doc.ID})
		if i == 1 {
			w.must(DeleteCollection{Account: id, ID: collection.ID})
		}
	}
	for _, name := range []string{id, id + "-versions"} {
		w.must(CreateBucket{Name: name, Account: id, Public: true, Lock: name != id, Tags: []byte("<tags/>")})
		w.must(SetBucketText{Bucket: name, Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Account: "eve", Actions: ActionAdd}}})
		for _, k := range []string{"a", "a", "a", "a/b", "hidden", "hidden"} {
			w.must(PutObject{Bucket: name, Key: k, CID: shared, ETag: "e", Receipts: w.proof(shared)})
		}
		w.must(DeleteObjects{Bucket: name, Objects: []ObjectDeletion{{Key: "hidden"}}})
		for _, upload := range []string{name + "-open", name + "-done"} {
			w.must(BeginUpload{ID: upload, Bucket: name, Key: "parts"})
			w.must(w.part(upload, 1, 500))
		}
		w.must(CompleteUpload{Upload: name + "-done", Revision: 1, Parts: 1, Size: 500, ETag: "e"})
	}
}

// newDeletionWorld has the full accounts ann and anna, whose id begins with ann's, and the empty account eve.
func newDeletionWorld(t *testing.T) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(Level5))
	w.must(SetSettings{Patch: SettingsPatch{DeletionGraceSeconds: new(int64(60))}})
	w.must(CreateAccount{ID: "anna", Email: "anna@example.org", BalanceCents: 500, EntryID: "opening-anna"})
	w.must(CreateAccount{ID: "eve", Email: "eve@example.org"})
	w.must(CreateS3Key{ID: "eve-key", Account: "eve", Name: "k", Hash: secret(5), Sealed: []byte{1}, Scopes: []string{S3Read, S3Write}})
	w.fillAccount("ann", 10)
	w.fillAccount("anna", 20)
	return w
}

func (w *world) contentsOf(account string) AccountContents {
	w.t.Helper()
	n, err := w.f.AccountContents(context.Background(), account)
	if err != nil {
		w.t.Fatal(err)
	}
	return n
}

var filledAccount = AccountContents{
	Buckets: 2, Objects: 6, OldVersions: 5, Uploads: 1, Pastes: 1, Links: 1, Notes: 1, Bins: 6, Collections: 1, SchemaDocs: 1, Keys: 4,
}

// tablesWithAccount returns the tables with a row that has an account's id as a whole string in its key or value.
func (w *world) tablesWithAccount(id string) []byte {
	found := map[byte]bool{}
	for k, v := range w.content() {
		if strings.HasPrefix(k[1:], id+"\x00") || strings.Contains(v, string(rune(0x60+len(id)))+id) {
			found[k[0]] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

func TestDeletingAnAccountRemovesAllOfItAndNothingElse(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, limit := range []int{1, 7, sweepMax} {
		w := newDeletionWorld(t)
		equal(t, "contents", w.contentsOf("ann"), filledAccount)
		balance := w.account("ann").BalanceCents
		w.must(DeleteAccount{ID: "ann"})
		w.wait(minute)
		for w.f.IsSweepDue(w.now) {
			w.must(Sweep{Limit: limit})
			w.sound(t)
		}
		a := w.account("ann")
		equal(t, "deleted", a.IsDeleted(), true)
		equal(t, "record", []any{a.Email, a.Name, a.UsedBytes, a.Free.References, a.BalanceCents}, []any{"", "", int64(0), int64(0), balance})
		equal(t, "contents", w.contentsOf("ann"), AccountContents{})
		equal(t, "contents of anna", w.contentsOf("anna"), filledAccount)
		// Deleted content stays charged to the account until it is condemned.
		equal(t, "tables that name it", w.tablesWithAccount("ann"), []byte{tableAccounts, tableBlobs, tableEntriesOf, tableDeletedOf, tableBinAccounts, tableActivities})
		listed, _, err := w.f.Accounts("", 10)
		equal(t, "listed accounts", []any{len(listed), err}, []any{2, nil})

		w.must(CreateAccount{ID: "new", Email: "ann@example.org"})
		w.must(CreateBucket{Name: "ann", Account: "new"})
		w.refused(Header{}, CreateAccount{ID: "ann", Email: "x@example.org"}, storage.KindConflict, "id_taken")
		for _, c := range []Command{RestoreAccount{ID: "ann", Partly: true}, UpdateAccount{ID: "ann", Name: new("x")}, Deposit{Account: "ann", AmountCents: 1}} {
			w.refused(Header{}, c, storage.KindConflict, errcode.AccountDeleted)
		}
		w.sound(t)
	}
}

// TestPurgeBesideOtherRemovals makes the removals of a session and a link due in the sweep that purges them.
func TestPurgeBesideOtherRemovals(t *testing.T) {
	t.Parallel()
	w := newDeletionWorld(t)
	w.sweep(sweepMax)
	w.must(DeleteAccount{ID: "ann"})
	w.wait(2 * dayMillis)
	w.sweep(sweepMax)
	equal(t, "deleted", w.account("ann").IsDeleted(), true)
	w.sound(t)
}

func TestPurgeRemovesKeptQuotas(t *testing.T) {
	t.Parallel()
	w := newDeletionWorld(t)
	w.must(w.raise(Level6))
	w.sweep(sweepMax)
	for _, account := range []string{"ann", "anna"} {
		w.must(CreateBucket{Name: "tenant", Account: account})
		w.must(SetBucketQuota{Name: "tenant", Bytes: 1000})
		w.must(DeleteBucket{Name: "tenant"})
	}
	w.must(SetBucketQuota{Name: "ann", Bytes: 1000})
	w.must(DeleteAccount{ID: "ann"})
	w.wait(2 * dayMillis)
	w.sweep(sweepMax)
	equal(t, "deleted", w.account("ann").IsDeleted(), true)
	for account, want := range map[string]bool{"ann": false, "anna": true} {
		equal(t, "a kept quota of "+account, slices.Contains(w.tablesWithAccount(account), tableKeptQuotas), want)
	}
	w.sound(t)
}

func TestPurgeBesideLifecycleRules(t *testing.T) {
	t.Parallel()
	w := newVersioned(t)
	w.putVersions("a", 1)
	w.putVersions("b", 1)
	w.must(UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "r", Days: 1}}})
	w.must(DeleteAccount{ID: "ann"})
	w.atMidnight(1)
	w.must(Sweep{Limit: 1})
	w.must(ExpireObjects{Bucket: "one", Keys: []string{"b"}})
	equal(t, "versions behind the position", w.bucketOne().Versions, int64(2))
	w.sweep(1)
	equal(t, "deleted", w.account("ann").IsDeleted(), true)
	equal(t, "contents", w.contentsOf("ann"), AccountContents{})
}

func TestNothingIsAddedToAnAccountThatIsBeingDeleted(t *testing.T) {
	t.Parallel()
	w := newDeletionWorld(t)
	open := w.newBin(1)
	open.Private = false
	anonymous := w.update(mustBe[Bin](w, open).ID, 3)
	anonymous.Keyless = true
	w.mustAs(by("eve"), BeginUpload{ID: "guest", Bucket: "ann", Key: "guest"})
	w.mustAs(by("eve"), w.part("guest", 1, 100))
	w.refused(by("ann"), DeleteAccount{ID: "ann"}, storage.KindForbidden, errcode.AccessDenied)
	w.must(DeleteAccount{ID: "ann"})

	object := PutObject{Bucket: "ann", Key: "new", CID: sized(1, 1), ETag: "e"}
	w.refused(by("ann"), object, storage.KindUnauthenticated, "account_disabled")
	for _, c := range []Command{object, w.part("guest", 2, 100), CompleteUpload{Upload: "guest", Revision: 1, Parts: 1, Size: 100, ETag: "e"}} {
		w.refused(by("eve"), c, storage.KindConflict, errcode.AccountDeleted)
	}
	for _, c := range []Command{
		anonymous, w.newBin(4), w.paste("new", "ann", sized(5, 1)), w.link("new", "ann"), w.note("new", "ann", sized(5, 1)), w.upload("ann", sized(1000, 1), 60),
		CreateBucket{Name: "new", Account: "ann"},
		CreateCollection{Account: "ann"},
		CreateKey{ID: "new", Account: "ann"},
		SetMasterKey{Account: "ann"},
		Deposit{EntryID: "new", Account: "ann", AmountCents: 1},
		UpdateAccount{ID: "ann", Disabled: new(false)},
	} {
		w.refused(Header{}, c, storage.KindConflict, errcode.AccountDeleted)
	}
}

func TestRestoringAnAccountLeavesNoTrace(t *testing.T) {
	t.Parallel()
	for _, disabled := range []bool{false, true} {
		w := newDeletionWorld(t)
		w.must(UpdateAccount{ID: "ann", Disabled: &disabled})
		w.sweep(sweepMax)
		w.refused(Header{}, RestoreAccount{ID: "ann"}, storage.KindConflict, errcode.NotDeleted)
		before := w.content()
		first := mustBe[Account](w, DeleteAccount{ID: "ann"})
		w.wait(minute - 1)
		equal(t, "a repeated deletion", mustBe[Account](w, DeleteAccount{ID: "ann"}), first)
		w.must(Sweep{Limit: sweepMax})
		w.sound(t)
		w.must(RestoreAccount{ID: "ann"})
		w.wait(minute)
		w.sweep(sweepMax)
		after := w.content()
		for k, v := range before {
			if k[0] != tableSingles && after[k] != v {
				t.Errorf("row %q has changed", k)
			}
		}
		w.sound(t)
	}
}

func TestPurgeKeepsLockedVersions(t *testing.T) {
	t.Parallel()
	w := newDeletionWorld(t)
	until := w.now + 10*minute
	locked := map[string]string{}
	for k, l := range map[string]ObjectLock{
		"compliance": {Mode: LockCompliance, Until: until}, "governance": {Mode: LockGovernance, Until: until}, "hold": {Hold: true},
	} {
		w.must(PutObject{Bucket: "ann-versions", Key: k, CID: sized(1, 1), ETag: "e"})
		put := w.object(k, 1000)
		put.Bucket, put.Properties.Lock = "ann-versions", l
		locked[k] = mustBe[ObjectWritten](w, put).Version
	}
	w.must(PutObject{Bucket: "ann-versions", Key: "compliance", CID: sized(1, 1), ETag: "e"})
	w.must(DeleteObjects{Bucket: "ann-versions", Objects: []ObjectDeletion{{Key: "hold"}}})
	want := Locks{Versions: 3, Holds: 1, Until: until}
	equal(t, "locks in the preview", w.contentsOf("ann").Locked, want)

	w.must(DeleteAccount{ID: "ann"})
	w.wait(minute)
	w.sweep(3)
	equal(t, "locks", w.account("ann").Deletion.Locked, want)
	equal(t, "contents", w.contentsOf("ann"), AccountContents{Buckets: 1, Objects: 2, OldVersions: 2, Locked: want, Keys: 4})
	for k, version := range locked {
		s, err := w.f.Object("ann-versions", k, version, w.now)
		equal(t, k+": found, public, error", []any{s.Found, s.Bucket.Shows("", s.Object, ""), err}, []any{true, false, nil})
	}
	w.sound(t)

	w.wait(9 * minute)
	w.sweep(3)
	w.wait(400 * dayMillis)
	w.sweep(3)
	equal(t, "locks after the retention", w.account("ann").Deletion.Locked, Locks{Versions: 1, Holds: 1})
	w.refused(Header{}, RestoreAccount{ID: "ann"}, storage.KindConflict, errcode.RemovalStarted)
	w.must(RestoreAccount{ID: "ann", Partly: true})
	s, err := w.f.Object("ann-versions", "hold", "", w.now)
	equal(t, "the deleted object is found, error", []any{s.Found, err}, []any{false, nil})
	w.mustAs(by("ann"), PutObject{Bucket: "ann-versions", Key: "again", CID: sized(1, 1), ETag: "e"})
	w.must(CreateS3Key{ID: "lifts", Account: "ann", Name: "k", Hash: secret(6), Sealed: []byte{1}, Scopes: []string{S3Write, S3Bypass}})
	w.mustAs(Header{Actor: Actor{Account: "ann", Key: "lifts"}}, UpdateObject{Bucket: "ann-versions", Key: "hold", Version: locked["hold"], Hold: new(false)})
	w.must(DeleteAccount{ID: "ann"})
	w.wait(minute)
	w.sweep(3)
	equal(t, "deleted", w.account("ann").IsDeleted(), true)
	w.sound(t)
}

func TestGracePeriodOfAnAccountIsNotCutShort(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(*world){
		"restore of a backup": func(w *world) {
			w.must(NewEpoch{Node: testNode("n9", 1), Ring: testRing(9, 1, "n9"), Others: []storage.NodeID{"n1", "n2", "n3"}})
		},
		"downtime": func(w *world) { // the date has passed, and the running time has not
			w.poke(func(x *tx) {
				p := purges.MustGet(x, "ann")
				p.GraceEnd += minute
				purges.put(x, p)
			})
		},
	} {
		w := newDeletionWorld(t)
		w.must(DeleteAccount{ID: "ann"})
		interrupt(w)
		w.wait(minute)
		w.sweep(sweepMax)
		equal(t, name+": contents", w.contentsOf("ann"), filledAccount)
		w.wait(minute)
		w.sweep(sweepMax)
		equal(t, name+": deleted", w.account("ann").IsDeleted(), true)
	}
}

// TestDowntimePostponesAPurge lets the date pass the end of the grace period while the cluster is off. It uses only
// commands, so the logs of a release have this rule.
func TestDowntimePostponesAPurge(t *testing.T) {
	t.Parallel()
	const graceDays = 10 // longer than the cluster takes to trust the new date
	w := newDeletionWorld(t)
	w.must(SetSettings{Patch: SettingsPatch{DeletionGraceSeconds: new(int64(graceDays * dayMillis / 1000))}})
	w.must(DeleteAccount{ID: "ann"})
	w.ahead = 30 * dayMillis
	for day := 1; day <= graceDays; day++ {
		w.wait(dayMillis)
		w.must(Sweep{Limit: sweepMax})
		equal(t, fmt.Sprint("removal started on day ", day), w.account("ann").Deletion.Started, day == graceDays)
	}
}

func TestPurgeStepsAreBounded(t *testing.T) {
	t.Parallel()
	const objects = 400
	w := newVersioned(t)
	for n := range objects / 2 {
		w.putVersions(fmt.Sprint(n%50), 2)
	}
	w.must(DeleteAccount{ID: "ann"})
	w.wait(dayMillis)
	w.costsAtMost(objects*stepsPerRowMax, func() {
		for left := int64(objects); w.f.IsSweepDue(w.now); {
			w.must(Sweep{Limit: sweepMax})
			b := w.bucketOne()
			if removed := left - b.Objects - b.Versions; removed > purgeWorkMax/purgeRemovalCost {
				t.Fatalf("one step removed %d versions", removed)
			}
			left = b.Objects + b.Versions
		}
	})
	equal(t, "deleted", w.account("ann").IsDeleted(), true)
}

// TestPurgeOfRandomStates deletes the accounts in states that the model tests' script has produced.
func TestPurgeOfRandomStates(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		w, done := modelWorld(t, t)
		rng := rand.New(rand.NewPCG(seed, 1))
		s := &script{w: w, pick: rng.IntN}
		for range 400 {
			w.do(s.next())
		}
		w.do(Header{}, w.raise(Level5))
		all, _, err := w.f.Accounts("", 100)
		if err != nil || len(all) == 0 {
			t.Fatal(len(all), err)
		}
		for _, a := range all {
			w.must(DeleteAccount{ID: a.ID})
		}
		w.wait(1000 * w.f.Settings().DeletionGraceSeconds)
		for range 100 { // clients keep trying
			w.do(s.next())
			w.must(Sweep{Limit: 1 + rng.IntN(20)})
		}
		w.sweep(9)
		for _, a := range all {
			equal(t, "contents of "+a.ID, w.contentsOf(a.ID), AccountContents{})
		}
		w.sound(t)
		done()
	}
}

// TestPurgeSurvivesPowerLoss cuts the power after each step. The state that is left must continue to the same result.
func TestPurgeSurvivesPowerLoss(t *testing.T) {
	t.Parallel()
	w := newDeletionWorld(t)
	w.must(DeleteAccount{ID: "ann"})
	first := len(w.log)
	w.wait(minute)
	w.sweep(20)
	disk, rng := newCrashDisk(), rand.New(rand.NewPCG(1, 2))
	f := openTest(t, testOptions(disk))
	for i, l := range w.log {
		f.Apply(l)
		if i < first {
			continue
		}
		durable := rng.IntN(2) == 0
		var snapshot []byte
		if durable {
			snapshot = snapshotOf(t, f)
		}
		restarted := []*FSM{openTest(t, testOptions(disk.losePower(50, rng)))}
		if durable {
			restarted = append(restarted, openTest(t, testOptions(vfs.NewMem())))
			equal(t, "restore", restore(restarted[1], snapshot), nil)
		}
		for _, g := range restarted {
			for _, l := range w.log[g.AppliedIndex():] {
				g.Apply(l)
			}
			equal(t, "state hash", stateHash(t, g), stateHash(t, w.f))
		}
	}
}

func TestCheckFindsAHalfDeletion(t *testing.T) {
	t.Parallel()
	for want, plant := range map[string]func(*tx){
		"the deletion of account ann is missing":          func(x *tx) { purges.remove(x, "ann") },
		"account eve is scheduled, but its deletion":      func(x *tx) { purges.put(x, purge{Account: "eve", Due: never}) },
		"the end of deletion of account ann is missing":   func(x *tx) { x.cancelRemoval(purges.MustGet(x, "ann").Due, duePurge, []byte("ann")) },
		"account ann is deleted and not disabled":         func(x *tx) { modifyRecord(x, key(tableAccounts).str("ann"), func(a *Account) { a.Disabled = false }) },
		"bucket ann counts 1 bytes in unfinished uploads": func(x *tx) { modifyRecord(x, bucketKey("ann"), func(b *Bucket) { b.PartBytes = 1 }) },
	} {
		w := newDeletionWorld(t)
		w.must(DeleteAccount{ID: "ann"})
		w.poke(plant)
		if all := strings.Join(problemsOf(t, w.f), "\n"); !strings.Contains(all, want) {
			t.Errorf("problems:\n%s\nwant %s", all, want)
		}
	}
}

func TestGoldenAccountDeletion(t *testing.T) {
	t.Parallel()
	locks := Locks{Versions: 300, Holds: 2, Until: testStart + dayMillis}
	goldenRecord(t, "Account.Deletion", Account{ID: "acc_1", Deletion: AccountDeletion{
		Requested: testStart, UndoUntil: testStart + minute, Started: true, Finished: testStart + dayMillis, Locked: locks,
	}})
	goldenRecord(t, "purge", purge{
		Account: "acc_1", Due: testStart, GraceEnd: testStart + 1, Epoch: 2, WasDisabled: true, Stage: 3, Bucket: "photos", From: []byte{7, 0}, Locked: locks,
	})
}

// TestUndoDeadline checks that the removal begins neither before the deadline nor long after it.
func TestUndoDeadline(t *testing.T) {
	t.Parallel()
	const step = minute / 4
	for name, c := range map[string]struct {
		restore  bool
		downtime int64
	}{
		"uninterrupted":            {},
		"short downtime":           {false, 3 * minute},
		"long downtime":            {false, dayMillis},
		"restore":                  {true, 0},
		"restore of a new backup":  {true, 3 * minute},
		"restore of an old backup": {true, dayMillis},
	} {
		w := newDeletionWorld(t)
		w.must(SetSettings{Patch: SettingsPatch{ClockProofSeconds: new(int64(600))}})
		w.must(DeleteAccount{ID: "ann"})
		w.wait(step)
		if c.restore {
			w = w.restored(t, "former", time.UnixMilli(w.now+c.downtime))
		}
		w.ahead = c.downtime
		w.wait(step)
		deadline, err := w.f.UndoDeadline(w.account("ann"))
		if left := deadline - w.f.Times().Date; err != nil || left <= 0 || c.restore && left < minute {
			t.Fatalf("%s: %d ms are left: %v", name, left, err)
		}
		for !w.account("ann").Deletion.Started && w.f.Times().Date < deadline+minute {
			w.wait(step)
			w.must(Sweep{Limit: sweepMax})
		}
		if late := w.f.Times().Date - deadline; late < 0 || late >= minute {
			t.Errorf("%s: the removal begins %d ms after the deadline", name, late)
		}
	}
}

func TestNoClientDeletesDuringTheGracePeriod(t *testing.T) {
	t.Parallel()
	w := newDeletionWorld(t)
	w.must(w.raise(Level6))
	w.must(SetBucketText{Bucket: "ann", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Account: "eve", Actions: ActionAdd | ActionDelete | ActionAbort}}})
	changes := []Command{
		DeleteObjects{Bucket: "ann", Objects: []ObjectDeletion{{Key: "a"}}},
		AbortUpload{Upload: "ann-open"},
		SetPasteExpiry{ID: "ann-paste", Expires: w.now + minute},
		DeletePaste{ID: "ann-paste"},
		SetLinkExpiry{ID: "ann-link", Expires: w.now + minute},
		DeleteLink{ID: "ann-link"},
	}
	w.must(DeleteAccount{ID: "ann"})
	for _, c := range changes {
		w.refused(by("eve"), c, storage.KindConflict, errcode.AccountDeleted)
	}
	w.must(RestoreAccount{ID: "ann"})
	equal(t, "contents", w.contentsOf("ann"), filledAccount)
	for _, c := range changes {
		w.mustAs(by("eve"), c)
	}
}
