package meta

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
)

func goldenDenies() *access.Document {
	return &access.Document{Text: []byte("{}"), Statements: goldenKeyPolicy().Statements}
}

func denyOn(actions access.Actions, resources ...string) access.Statement {
	return access.Statement{Number: 1, Deny: true, Accounts: []string{access.Everybody}, Actions: actions, Versions: actions, Resources: resources}
}

func TestRestoredBucketKeepsItsDeny(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(w.raise(Level8))
	w.must(w.object("a", 1000))
	w.deleteAs(asAnn, "a")
	text := `{"Statement":{"Effect":"Deny","Resource":"arn:aws:s3:::one/*"}}`
	w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte(text), Policy: access.Policy{denyOn(access.OnObjects, "one/*")}})
	w.must(UpdateBucket{Name: "one", Ownership: new(OwnershipEnforced)})
	equal(t, "the plan while the bucket exists", w.prospects(asAnn, inOne), "")
	w.mustAs(asAnn, DeleteBucket{Name: "one"})

	p := w.onlyRestoration(asAnn, Selection{Kind: InBuckets})
	w.refused(asAnn, RestoreBucket{Record: p.Record, Name: "two"}, storage.KindInvalid, "invalid_parameter")
	denies, err := p.Restrictions.Denies.DeniesFor("one", "two")
	if err != nil {
		t.Fatal(err)
	}
	b := valueOf[Bucket](t, w.mustAs(asAnn, RestoreBucket{Record: p.Record, Name: "two", Denies: &denies}))
	equal(t, "the policy", b.Policy, access.Policy{denyOn(access.OnObjects, "two/*")})
	equal(t, "the ownership control", b.Ownership, OwnershipEnforced)

	equal(t, "restored objects", w.undo(asAnn, Selection{Kind: InBucket, Bucket: "two"}), 1)
	write := w.object("b", 1001)
	write.Bucket = "two"
	equal(t, "another write of the owner", w.code(asAnn, write), errcode.AccessDenied)
	w.sound(t)
}

func TestWhoRefillsABucket(t *testing.T) {
	t.Parallel()
	key := inPerson(asAnn)
	key.InPerson = false
	for name, row := range map[string]struct {
		client         Client
		returned, time int64
		want           bool
	}{
		"the owner":            {inPerson(asAnn), 5, 5, true},
		"a later deletion":     {inPerson(asAnn), 5, 6, false},
		"it was never deleted": {inPerson(asAnn), 0, 0, false},
		"a member":             {inPerson(asBob), 5, 4, false},
		"an S3 key":            {key, 5, 4, false},
	} {
		b := Bucket{Account: "ann", Undo: BucketUndo{Returned: row.returned}}
		equal(t, name, row.client.isRefilling(&b, rowOrder{time: row.time}), row.want)
	}
}

func TestWhichKeysEscapeTheirDeny(t *testing.T) {
	t.Parallel()
	policy := func(s ...access.Statement) *KeyPolicy { return &KeyPolicy{Statements: s} }
	allow := func(resource string) access.Statement {
		return access.Statement{Accounts: []string{access.Everybody}, Actions: access.GetObject, Resources: []string{resource}}
	}
	deny := denyOn(access.GetObject, "one/secret/*")

	for name, row := range map[string]struct {
		key  Key
		want string
	}{
		"no policy":               {Key{}, ""},
		"only a Deny":             {Key{Policy: policy(deny)}, CodeEscapesDeny},
		"it reads everywhere":     {Key{Policy: policy(allow("*"), deny)}, CodeEscapesDeny},
		"its user's Deny":         {Key{Policy: policy(allow("*")), Imported: &ImportedKey{Inherited: policy(allow("*"), deny)}}, CodeEscapesDeny},
		"limited to the copy":     {Key{Policy: policy(deny), Buckets: []string{"one", "two/s"}}, CodeEscapesDeny},
		"limited to the original": {Key{Policy: policy(deny), Buckets: []string{"one"}}, ""},
		"it reads only there":     {Key{Policy: policy(allow("one/*"), deny)}, ""},
		"a Deny for both":         {Key{Policy: policy(deny, denyOn(access.GetObject, "two/*"))}, ""},
		"a Deny for all buckets":  {Key{Policy: policy(denyOn(access.GetObject, "*/secret/*"))}, ""},
		"a Deny elsewhere":        {Key{Policy: policy(denyOn(access.GetObject, "three/*"))}, ""},
	} {
		equal(t, name, storage.CodeOf(row.key.CheckDeniesFollow("one", "two")), row.want)
		equal(t, name+", under the same name", storage.CodeOf(row.key.CheckDeniesFollow("one", "one")), "")
	}
}

func TestUndoKeepsANamePrivate(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		versioned, deleted bool
		later, want        ObjectAccess
	}{
		"private":            {later: AccessPrivate, want: AccessPrivate},
		"then deleted":       {deleted: true, later: AccessPrivate, want: AccessPrivate},
		"versioned":          {versioned: true, later: AccessPrivate, want: AccessPrivate},
		"versioned, deleted": {versioned: true, deleted: true, later: AccessPrivate, want: AccessPrivate},
		"never private":      {deleted: true},
	} {
		w := newUndoWorld(t)
		w.must(w.raise(Level8))
		if row.versioned {
			w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
		}
		w.mustAs(asAnn, w.object("a", 1000))
		next := w.object("a", 1001)
		next.Properties.Access = row.later
		w.mustAs(asAnn, next)

		overwrite := Selection{Kind: InBucket, Bucket: "one", Until: w.f.Now()}
		w.wait(3 * undoSlotMillis)
		if row.deleted {
			w.deleteAs(asAnn, "a")
		}
		equal(t, name+": restored", w.undo(asAnn, overwrite), 1)
		equal(t, name+": the size", w.current("a").Size, int64(1000))
		equal(t, name+": the ACL", w.current("a").Properties.Access, row.want)
		w.sound(t)
	}
}

func TestRestoredUploadGetsNoRenewal(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		level         Level
		present, want int
		live          bool
	}{
		"revoked since":  {level: Level8, live: true},
		"wholly deleted": {level: Level8},
		"chosen again":   {level: Level8, live: true, present: 30, want: 30},
		"as in 1.4.0":    {level: Level7, live: true, want: 360},
	} {
		deleted := displacedUpload{Ref: refRecord{Renewal: scheduledRenewal(360)}}
		got := deleted.restoredRef(refRecord{Renewal: scheduledRenewal(row.present)}, row.live, row.level)
		equal(t, name, got.Renewal.Days, row.want)
	}
}

func TestLevel8TurnsUndoOn(t *testing.T) {
	t.Parallel()
	set := func(on bool) Command { return SetSettings{Patch: SettingsPatch{Undo: &on}} }
	medium := SetSettings{Patch: SettingsPatch{MediumBlobsOnDrives: new(true)}}
	bucket := CreateBucket{Name: "one", Account: "ann"}
	run := func(w *world, all ...Command) {
		for _, c := range all {
			w.must(c)
		}
	}
	forget := func(w *world) {
		w.wait(ActivityKept.Milliseconds() + dayMillis)
		w.sweep(sweepMax)
		equal(t, "entries about settings", w.rows(tableActivities), 0)
	}

	for name, row := range map[string]struct {
		history func(w *world)
		want    bool
	}{
		"from level 6":     {func(*world) {}, true},
		"through level 7":  {func(w *world) { run(w, w.raise(Level7)) }, true},
		"with other news":  {func(w *world) { run(w, w.raise(Level7), medium) }, true},
		"turned on":        {func(w *world) { run(w, w.raise(Level7), set(true)) }, true},
		"turned off again": {func(w *world) { run(w, w.raise(Level7), set(true), set(false)) }, false},
		"kept off": {func(w *world) {
			run(w, w.raise(Level7), RecordActivity{Kind: ActivityChange, Node: w.f.Nodes()[0].ID, Change: ChangeKeepsUndoOff})
		}, false},
		"in use long ago": {func(w *world) {
			run(w, bucket, w.raise(Level7), set(true), w.object("a", 1000))
			w.must(CreateKey{ID: asAnn.Actor.Key, Account: "ann", API: "hashbin", Hash: secret(50)})
			w.deleteAs(asAnn, "a")
			run(w, set(false))
			forget(w)
		}, false},
		"an old bucket, and other news long ago": {func(w *world) {
			run(w, bucket, w.raise(Level7), medium)
			forget(w)
		}, true},
	} {
		w := newCluster(t)
		run(w, w.raise(Level6), SetSettings{})
		row.history(w)
		w.must(w.raise(Level8))
		equal(t, name, w.f.Settings().Undo, row.want)
		w.sound(t)
	}
}

func TestWhatShowsThatUndoWasTurnedOff(t *testing.T) {
	t.Parallel()
	for h, want := range map[undoHistory]bool{
		{}:                        false,
		{predatesLevel7: true}:    false,
		{hasLevel7Defaults: true}: true,
		{hasLevel7Defaults: true, predatesLevel7: true}: false,
		{wasChanged: true, predatesLevel7: true}:        true,
		{wasInUse: true, predatesLevel7: true}:          true,
	} {
		if got := h.wasTurnedOff(); got != want {
			t.Errorf("%+v: got %t", h, got)
		}
	}
}
