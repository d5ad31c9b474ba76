package meta

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/storage"
)

// newLimited returns a world at Level2 with these settings.
func newLimited(t *testing.T, p SettingsPatch) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(Level2))
	w.must(SetSettings{Patch: p})
	return w
}

// free returns a command that stores free content in an account.
func (w *world) free(account string, cid storage.CID) CreatePaste {
	return w.paste(fmt.Sprintf("p%d", w.ids+1), account, cid)
}

// TestQuotaLimits fills each quota in each of its three ways, and checks which
// uploads it refuses then.
func TestQuotaLimits(t *testing.T) {
	t.Parallel()
	quota := new(int64(3000)) // allows three references
	inline := func(i int) storage.CID { return sized(10, byte(i)) }
	stored := func(i int) storage.CID { return sized(1000, byte(i)) }
	for _, c := range []struct {
		name    string
		set     SettingsPatch
		account string
		reason  string
		fill    func(w *world, account string)
		stored  bool // only stored content is refused
	}{
		{"anonymous bytes", SettingsPatch{AnonymousQuotaBytes: quota}, anonymous, "quota", func(w *world, a string) {
			w.must(w.free(a, sized(2001, 1)))
		}, true},
		{"anonymous references", SettingsPatch{AnonymousQuotaBytes: quota}, anonymous, "quota_references", func(w *world, a string) {
			for i := range 3 {
				w.must(w.free(a, inline(i)))
			}
		}, false},
		{"anonymous deleted bytes", SettingsPatch{AnonymousQuotaBytes: quota}, anonymous, "quota_deleted", func(w *world, a string) {
			for i := range byte(2) {
				w.must(DeletePaste{ID: w.mustPaste(w.free(a, sized(3000, i))).ID})
			}
		}, true},
		{"anonymous deleted references", SettingsPatch{AnonymousQuotaBytes: quota}, anonymous, "quota_deleted", func(w *world, a string) {
			for i := range 4 {
				w.must(DeletePaste{ID: w.mustPaste(w.free(a, inline(i))).ID})
			}
		}, false},
		{"free bytes", SettingsPatch{FreeQuotaBytes: quota}, "ann", "free_quota", func(w *world, a string) {
			w.must(w.free(a, sized(2001, 1)))
		}, true},
		{"free references", SettingsPatch{FreeQuotaBytes: quota}, "ann", "free_quota_references", func(w *world, a string) {
			for i := range 3 {
				w.must(w.free(a, inline(i)))
			}
		}, false},
		{"free deleted bytes", SettingsPatch{FreeQuotaBytes: quota}, "ann", "free_quota_deleted", func(w *world, a string) {
			for i := range byte(2) {
				w.must(DeletePaste{ID: w.mustPaste(w.free(a, sized(3000, i))).ID})
			}
		}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newLimited(t, c.set)
			c.fill(w, c.account)
			details := w.refused(Header{}, w.free(c.account, stored(9)), storage.KindFull, "insufficient_storage")
			equal(t, "reason", details["reason"], c.reason)
			claim := Claim{Account: c.account, Size: 1000, Free: true}
			if err := w.f.CheckQuota(claim); storage.KindOf(err) != storage.KindFull {
				t.Errorf("before the bytes are sent: %v", err)
			}
			if c.stored {
				w.must(w.free(c.account, inline(9)))
			} else {
				w.refused(Header{}, w.free(c.account, inline(9)), storage.KindFull, "insufficient_storage")
			}
			w.must(w.upload("ann", stored(8), 30)) // it is paid for
			w.now += dayMillis
			w.must(Condemn{CIDs: w.condemnDue()})
			if c.reason == "quota_deleted" || c.reason == "free_quota_deleted" {
				w.must(w.free(c.account, stored(9)))
			}
			if _, err := w.f.Audit(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestOwnQuotaReplacesTheFreeOne checks that an account with a quota of its own may
// use all of it for free content.
func TestOwnQuotaReplacesTheFreeOne(t *testing.T) {
	t.Parallel()
	w := newLimited(t, SettingsPatch{FreeQuotaBytes: new(int64(1500))})
	w.refused(Header{}, w.free("ann", sized(2000, 1)), storage.KindFull, "insufficient_storage")
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(2500))})
	w.must(w.free("ann", sized(2000, 1)))
	equal(t, "reason", w.refused(Header{}, w.free("ann", sized(501, 2)), storage.KindFull, "insufficient_storage")["reason"], "quota")
}

// TestUploadIsFreeWithoutPrice checks that an upload counts as free when it costs
// nothing, and as paid once it was paid for.
func TestUploadIsFreeWithoutPrice(t *testing.T) {
	t.Parallel()
	w := newLimited(t, SettingsPatch{PriceCentsPerGiB: new(int64(0)), FreeQuotaBytes: new(int64(1500))})
	cid := sized(1000, 1)
	w.must(w.upload("ann", cid, 30))
	equal(t, "free", w.account("ann").Free, Usage{References: 1, Bytes: 1000})
	w.refused(Header{}, w.upload("ann", sized(501, 2), 30), storage.KindFull, "insufficient_storage")
	w.must(SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: new(int64(3))}})
	w.must(Extend{Account: "ann", CID: cid, Days: 30, EntryID: "longer"})
	equal(t, "paid", []Usage{w.account("ann").Free, w.account("ann").Paid}, []Usage{{}, {References: 1, Bytes: 1000}})
}

// TestDeletedCountsWhereTheLastReferenceWas follows content that two accounts have,
// until it is condemned.
func TestDeletedCountsWhereTheLastReferenceWas(t *testing.T) {
	t.Parallel()
	w := newLimited(t, SettingsPatch{})
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
	cid := sized(1000, 1)
	has := Usage{References: 1, Bytes: 1000}
	had := Usage{Deleted: 1, DeletedBytes: 1000}
	for _, step := range []struct {
		what     string
		do       func()
		ann, bob Usage
	}{
		{"both have it", func() { w.must(w.paste("a", "ann", cid)); w.must(w.paste("b", "bob", cid)) }, has, has},
		{"ann deletes it", func() { w.must(DeletePaste{ID: "a"}) }, Usage{}, has},
		{"bob deletes it", func() { w.must(DeletePaste{ID: "b"}) }, Usage{}, had},
		{"ann stores it again", func() { w.must(w.paste("c", "ann", cid)) }, has, Usage{}},
		{"and deletes it", func() { w.must(DeletePaste{ID: "c"}) }, had, Usage{}},
		{"it is condemned", func() { w.now += dayMillis; w.must(Condemn{CIDs: []storage.CID{cid}}) }, Usage{}, Usage{}},
	} {
		step.do()
		equal(t, step.what, []Usage{w.account("ann").Free, w.account("bob").Free}, []Usage{step.ann, step.bob})
		if _, err := w.f.Audit(t.Context()); err != nil {
			t.Errorf("%s: %v", step.what, err)
		}
		if got := problemsOf(t, w.f); len(got) != 0 {
			t.Errorf("%s: problems %q", step.what, got)
		}
	}
}

// TestOldReferencesDoNotCount checks that references from below Level2 count as
// stored bytes only, also when they are dropped after the upgrade.
func TestOldReferencesDoNotCount(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.paste("old", "ann", sized(1000, 1)))
	w.must(w.paste("older", anonymous, sized(1000, 2)))
	w.must(w.raise(Level2))
	w.must(SetPasteExpiry{ID: "old", Expires: w.now + dayMillis})
	w.must(w.paste("new", "ann", sized(1000, 3)))
	equal(t, "ann", []any{w.account("ann").UsedBytes, w.account("ann").Free}, []any{int64(2000), Usage{References: 1, Bytes: 1000}})
	w.must(DeletePaste{ID: "old"})
	w.must(DeletePaste{ID: "older"})
	equal(t, "afterwards", []any{w.account("ann").UsedBytes, w.account("ann").Free}, []any{int64(1000), Usage{References: 1, Bytes: 1000}})
	if _, err := w.f.Audit(t.Context()); err != nil {
		t.Error(err)
	}
	w.poke(func(x *tx) {
		a, _ := x.getAccount("ann")
		a.Free.Deleted++
		x.putAccount(a)
	})
	if _, err := w.f.Audit(t.Context()); storage.KindOf(err) != storage.KindCorrupt {
		t.Errorf("the audit finds %v", err)
	}
}

// TestCheckQuotaKnowsWhatIsReplaced checks the claim of content that takes the place
// of other content, and of uploads that are under way.
func TestCheckQuotaKnowsWhatIsReplaced(t *testing.T) {
	t.Parallel()
	w := newLimited(t, SettingsPatch{FreeQuotaBytes: new(int64(3000))})
	old := sized(2000, 1)
	w.must(w.free("ann", old))
	for _, c := range []struct {
		claim Claim
		full  bool
	}{
		{Claim{Account: "ann", Size: 1000, Free: true}, false},
		{Claim{Account: "ann", Size: 1001, Free: true}, true},
		{Claim{Account: "ann", Size: 1001}, false},
		{Claim{Account: "ann", Size: 3000, Free: true, Replaces: &old}, false},
		{Claim{Account: "ann", Size: 3001, Free: true, Replaces: &old}, true},
		{Claim{Account: "ann", Size: 1000, Free: true, Pending: 1}, true},
		{Claim{Account: "nobody", Size: 5000, Free: true}, false},
	} {
		if err := w.f.CheckQuota(c.claim); (storage.KindOf(err) == storage.KindFull) != c.full {
			t.Errorf("%+v: %v", c.claim, err)
		}
	}
}

// TestRecordsCountAsReferences fills a quota with records whose content takes no room:
// objects, unfinished uploads and short links. Records from below Level3 never
// change the numbers.
func TestRecordsCountAsReferences(t *testing.T) {
	t.Parallel()
	w := newLimited(t, SettingsPatch{FreeQuotaBytes: new(int64(20 << 10))}) // allows 20 references
	long := ObjectHeader{CacheControl: strings.Repeat("x", 4500)}           // counts 5
	begin := func(id string) BeginUpload { return BeginUpload{ID: id, Bucket: "b", Key: "film", Header: long} }
	put := func(key string, h ObjectHeader) PutObject {
		return PutObject{Bucket: "b", Key: key, CID: sized(5, 1), ETag: "e", Header: h}
	}
	link := func(id string, title int) CreateLink {
		return CreateLink{ID: id, Account: "ann", Destination: "https://example.org", Title: strings.Repeat("t", title), Created: w.now}
	}
	counts := func(what string, references, uploads int64) {
		t.Helper()
		free := w.account("ann").Free
		equal(t, what, []int64{free.References, free.Uploads}, []int64{references, uploads})
		if _, err := w.f.Audit(t.Context()); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	w.must(CreateBucket{Name: "b", Account: "ann"})
	w.must(put("old", long))
	w.must(begin("old"))
	w.must(link("old", 2000))
	counts("below the level", 1, 0)
	w.must(w.raise(Level3))
	counts("at the level", 1, 0)

	w.must(begin("new"))
	w.must(begin("other"))
	counts("uploads", 11, 2)
	w.must(put("new", long))
	w.must(link("new", 2000))
	counts("an object and a link", 18, 2)
	for _, c := range []Command{begin("more"), put("more", long), link("more", 3000)} {
		equal(t, "reason", w.refused(Header{}, c, storage.KindFull, "insufficient_storage")["reason"], "free_quota_references")
	}
	w.must(put("old", ObjectHeader{}))
	w.must(put("new", ObjectHeader{}))
	counts("objects with other headers", 14, 2)

	w.must(PutPart{Upload: "new", Number: 1, CID: sized(5, 2), ETag: "e"})
	w.must(CompleteUpload{Upload: "new", Revision: 1, Parts: 1, Size: 5, ETag: "e-1"})
	counts("a completed upload", 14, 1)
	w.must(AbortUpload{Upload: "old"})
	w.must(AbortUpload{Upload: "other"})
	for _, id := range []string{"old", "new"} {
		w.must(DeleteLink{ID: id})
	}
	w.must(DeleteObjects{Bucket: "b", Objects: []ObjectDeletion{{Key: "old"}, {Key: "new"}, {Key: "film"}}})
	w.must(Sweep{Limit: 100})
	counts("afterwards", 0, 0)
}

// TestUploadsOfAccount checks the number of unfinished uploads that an account may have.
func TestUploadsOfAccount(t *testing.T) {
	t.Parallel()
	w := newLimited(t, SettingsPatch{})
	w.must(w.raise(Level3))
	w.must(CreateBucket{Name: "a", Account: "ann"})
	w.must(CreateBucket{Name: "b", Account: "ann"})
	for i := range UploadsMax {
		w.must(BeginUpload{ID: fmt.Sprint(i), Bucket: []string{"a", "b"}[i%2], Key: "k"})
	}
	next := BeginUpload{ID: "next", Bucket: "b", Key: "k"}
	w.refused(Header{}, next, storage.KindForbidden, "too_many_uploads")
	w.must(DeleteBucket{Name: "a"})
	w.sweep(1000)
	w.must(next)
	equal(t, "uploads", w.account("ann").Free.Uploads, int64(UploadsMax/2+1))
}

// TestStoredResultsHaveAQuota checks that an account has no more answers under Idempotency-Keys
// than its quota allows references, until they are dropped.
func TestStoredResultsHaveAQuota(t *testing.T) {
	t.Parallel()
	w := newLimited(t, SettingsPatch{FreeQuotaBytes: new(int64(3000))}) // allows three
	request := func(scope string, n byte) Header { return Header{Idem: &Idempotency{Scope: scope, Key: [32]byte{n}}} }
	w.mustAs(request("ann", 9), Tick{})
	w.must(w.raise(Level3))
	for n := range byte(3) {
		w.mustAs(request("ann", n), Tick{})
	}
	equal(t, "reason", w.refused(request("ann", 3), Tick{}, storage.KindFull, "insufficient_storage")["reason"], "free_quota_answers")
	w.mustAs(request("ann", 0), Tick{}) // gets its first answer
	for n := range byte(5) {
		w.mustAs(request("operator", n), Tick{})
	}
	equal(t, "answers", w.account("ann").Free.Results, int64(3))
	w.now += idemKept
	w.must(Tick{})
	equal(t, "answers after their time", w.account("ann").Free.Results, int64(0))
	w.mustAs(request("ann", 0), Tick{})
	if _, err := w.f.Audit(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestAnonymousClientsLeaveTheQuota updates a public bin without a key until its share of the quota
// is used up. Then such updates replace each other, and the owner still has the quota and
// all of its own records.
func TestAnonymousClientsLeaveTheQuota(t *testing.T) {
	t.Parallel()
	w := newLimited(t, SettingsPatch{})
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(200_000))}) // two records are a hundredth
	w.must(w.raise(Level3))
	b := w.newBin(0)
	b.Private = false
	id := mustBe[Bin](w, b).ID
	update := func(n byte, keyless bool) int64 {
		t.Helper()
		u := w.update(id, n)
		u.Keyless = keyless
		return mustBe[BinUpdate](w, u).Version
	}
	var made []int64
	for n := range byte(5) {
		made = append(made, update(1+n, true))
	}
	made = append(made, update(10, false), update(11, true), update(12, true), update(13, false))
	equal(t, "versions", made, []int64{1, 2, 0, 0, 0, 3, 4, 0, 5})
	equal(t, "records", w.reads(id, 5), []storage.CID{record(0), record(13), record(1), record(5), record(10), record(12), record(13)})
	a := w.account("ann")
	equal(t, "of strangers", a.Anonymous, Usage{References: 3, Bytes: 3000, Deleted: 4, DeletedBytes: 4000})
	equal(t, "the owner's", a.Free, Usage{References: 3, Bytes: 3000})

	// Deleted content of anonymous clients fills only their own quota.
	deleted := byte(20)
	for {
		u := w.update(id, deleted)
		u.Keyless = true
		if w.do(Header{}, u).Err != nil {
			break
		}
		deleted++
	}
	for _, stranger := range []bool{true, false} {
		err := w.f.CheckQuota(Claim{Account: "ann", Size: 1000, Free: true, AnonymousWriter: stranger})
		if (storage.KindOf(err) == storage.KindFull) != stranger {
			t.Errorf("before the bytes are sent, by a stranger %t: %v", stranger, err)
		}
	}
	w.must(w.free("ann", sized(100_000, 9)))
	if deleted < 200 {
		t.Errorf("an update without a key is refused after %d", deleted-20)
	}
	if _, err := w.f.Audit(t.Context()); err != nil {
		t.Error(err)
	}
	w.sound(t)
}

func TestPaidRequestsDoNotUseUpStoredResults(t *testing.T) {
	t.Parallel()
	for level, allowed := range map[Level]byte{Level6: 1, Level7: 4} {
		w := newLimited(t, SettingsPatch{FreeQuotaBytes: new(int64(1000))})
		w.must(w.raise(level))
		equal(t, "cost", w.mustUpload(w.upload("ann", sized(gib, 1), 30)).CostCents, int64(3))

		request := func(n byte) Header { return Header{Idem: &Idempotency{Scope: "ann", Key: [32]byte{n}}} }
		for n := range allowed {
			w.mustAs(request(n), Tick{})
		}
		w.refused(request(allowed), Tick{}, storage.KindFull, "insufficient_storage")
	}
}
