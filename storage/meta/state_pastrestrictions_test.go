package meta

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

func (w *world) uploadOfAnn(cid storage.CID) (ref refRecord) {
	w.t.Helper()
	err := w.f.view("test", func(r table.Reader) {
		u, _ := findOwnUpload(r, "ann", cid)
		ref = u.ref
	})
	equal(w.t, "error", err, nil)
	return ref
}

// copyOfNow returns a second cluster with the present state.
func (w *world) copyOfNow(t *testing.T) *world {
	t.Helper()
	past := newWorld(t)
	equal(t, "restore", restore(past.f, snapshotOf(t, w.f)), nil)
	past.now, past.ids = w.now, w.ids+1000
	return past
}

// skipAppliedEntries lets a copy apply commands after its amendments.
func (w *world) skipAppliedEntries() { w.log = make([]*raft.Log, w.f.AppliedIndex()) }

// rewindAfter applies `later` to w, and returns the state before it with the restrictions that its log shows.
func (w *world) rewindAfter(t *testing.T, later func()) (past *world, listed string) {
	t.Helper()
	past = w.copyOfNow(t)
	restrictions, err := past.f.NewRestrictions(PastScope{})
	equal(t, "error", err, nil)
	restrictions.Watch(w.f)
	later()

	found, err := restrictions.Keep(w.f)
	equal(t, "error", err, nil)
	past.sound(t)
	past.skipAppliedEntries()
	return past, listCorrections(found)
}

func listCorrections(found []Correction) string {
	var lines []string
	for _, c := range found {
		text, _, _ := strings.Cut(c.Text, ";")
		lines = append(lines, c.Kind+": "+text)
	}
	return strings.Join(lines, "\n")
}

func (w *world) isShownToAll(name string) bool {
	w.t.Helper()
	s, err := w.f.Object("one", name, "", w.now)
	if err != nil || !s.Found {
		w.t.Fatalf("object %s has not returned: %v", name, err)
	}
	return s.Bucket.Shows("", s.Object, "")
}

func (w *world) putWithACL(name, etag string, acl ObjectAccess) {
	w.t.Helper()
	w.mustAs(asAnn, PutObject{Bucket: "one", Key: name, CID: sized(1, 1), ETag: etag, Properties: ObjectProperties{Access: acl}})
}

func TestPastObjectKeepsItsLastACL(t *testing.T) {
	t.Parallel()
	setACL := func(acl ObjectAccess) func(*world) {
		return func(w *world) { w.must(UpdateObject{Bucket: "one", Key: "a", Access: &acl}) }
	}
	put := func(etag string, acl ObjectAccess) func(*world) {
		return func(w *world) { w.putWithACL("a", etag, acl) }
	}
	remove := func(w *world) { w.deleteAs(asAnn, "a") }
	type steps = []func(*world)
	for name, test := range map[string]struct {
		later    steps
		isPublic bool
	}{
		"deleted":                                {steps{remove}, false},
		"deleted, then replaced":                 {steps{remove, put("other", AccessPublic)}, false},
		"deleted, then uploaded again":           {steps{remove, put("first", AccessPublic)}, true},
		"closed, cleaned and reopened":           {steps{put("other", AccessPrivate), remove, put("clean", AccessPublic)}, false},
		"closed by other content, then reopened": {steps{put("other", AccessPrivate), put("first", AccessPublic)}, true},
		"private":                                {steps{setACL(AccessPrivate)}, false},
		"without its ACL":                        {steps{setACL(AccessAsBucket)}, false},
		"private, then deleted":                  {steps{setACL(AccessPrivate), remove}, false},
		"private, then public":                   {steps{setACL(AccessPrivate), setACL(AccessPublic)}, true},
		"private, then replaced":                 {steps{setACL(AccessPrivate), put("other", AccessPublic)}, false},
		"replaced by a public one":               {steps{put("other", AccessPublic)}, true},
		"replaced by a private one":              {steps{put("other", AccessPrivate)}, false},
		"uploaded again without its ACL":         {steps{put("first", AccessAsBucket)}, false},
		"uploaded privately and replaced":        {steps{put("first", AccessPrivate), put("other", AccessPublic)}, false},
	} {
		for _, versioned := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", versioned ", versioned), func(t *testing.T) {
				t.Parallel()
				w := newUndoWorld(t)
				if versioned {
					w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
				}
				w.putWithACL("a", "first", AccessPublic)
				bySnapshot := w.copyOfNow(t)
				byLog, listed := w.rewindAfter(t, func() {
					for _, step := range test.later {
						step(w)
					}
				})
				equal(t, "public after the log", byLog.isShownToAll("a"), test.isPublic)
				equal(t, "unlisted", listed == "", test.isPublic)

				if !versioned { // the undo records show as much as the log
					_, err := bySnapshot.f.KeepProtections(w.f)
					equal(t, "error", err, nil)
					equal(t, "public after the snapshot", bySnapshot.isShownToAll("a"), test.isPublic)
				}
			})
		}
	}
}

func TestPastItemsKeepRestrictionsFromBeforeTheirDeletion(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(SetSettings{Patch: SettingsPatch{Undo: new(false), HideAfterReports: new(int64(2))}})
	public := w.newBin(1)
	public.Private = false
	bin := mustBe[Bin](w, public)
	w.must(w.note("secret", "ann", sized(100, 1)))
	w.must(w.note("reopened", "ann", sized(100, 2)))
	w.mustPaste(w.paste("abuse", "ann", sized(100, 3)))
	w.uploadWithRenewal(sized(100, 4))

	past, _ := w.rewindAfter(t, func() {
		for _, c := range []Command{
			SetBinPrivacy{ID: bin.ID, Private: true},
			DeleteBin{ID: bin.ID},
			EditNote{Hash: "secret", Account: "ann", Privacy: new(PrivacyUnlisted), Password: new("hash")},
			DeleteNote{Hash: "secret", Account: "ann"},
			EditNote{Hash: "reopened", Account: "ann", Privacy: new(PrivacyPrivate)},
			EditNote{Hash: "reopened", Account: "ann", Privacy: new(PrivacyPublic)},
			report(Item{ItemPaste, "abuse"}, 1),
			report(Item{ItemPaste, "abuse"}, 2),
			DeletePaste{ID: "abuse"},
			DismissReports{Items: []Item{{ItemPaste, "abuse"}}, Gone: true},
			SetRenewal{Account: "ann", CID: sized(100, 4)},
			DeleteReference{Account: "ann", CID: sized(100, 4)},
		} {
			w.must(c)
		}
	})

	equal(t, "the bin is private", past.bin(bin.ID).Private, true)
	equal(t, "privacy", past.noteNow("secret").Privacy, PrivacyUnlisted)
	equal(t, "password", past.noteNow("secret").Password, "hash")
	equal(t, "a lifted restriction", past.noteNow("reopened").Privacy, PrivacyPublic)
	isHidden, _ := past.f.IsHidden(Item{ItemPaste, "abuse"})
	equal(t, "the reported paste is hidden", isHidden, true)
	equal(t, "renewal", past.uploadOfAnn(sized(100, 4)).Renewal, renewal{})
}

func TestPastUndoRecordsKeepRestrictions(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(w.note("secret", "ann", sized(10, 1)))
	w.mustAs(asAnn, DeleteNote{Hash: "secret", Account: "ann"})
	w.putWithACL("a", "first", AccessAsBucket)
	w.deleteAs(asAnn, "a")
	undoAll := func(w *world) {
		var rows []displacedRow
		equal(t, "error", w.f.view("test", func(r table.Reader) { rows = oldestDisplaced(r, "ann", 10) }), nil)
		for _, row := range rows {
			if id := recordIDOf("ann", row.key); row.decode().Note != nil {
				w.mustAs(asAnn, RestoreItem{Record: id})
			} else {
				w.mustAs(asAnn, RestoreObject{Record: id, Bucket: "one"})
			}
		}
	}
	w.must(UpdateBucket{Name: "one", Public: new(true)})

	past, _ := w.rewindAfter(t, func() {
		undoAll(w)
		w.must(EditNote{Hash: "secret", Account: "ann", Privacy: new(PrivacyPrivate)})
		w.must(UpdateObject{Bucket: "one", Key: "a", Access: new(AccessPrivate)})
	})
	undoAll(past)
	equal(t, "privacy", past.noteNow("secret").Privacy, PrivacyPrivate)
	equal(t, "public", past.isShownToAll("a"), false)
}

// testPolicy returns a policy with one statement for each word: "+RESOURCE" allows reading, and "-RESOURCE" denies it.
func testPolicy(words string) *KeyPolicy {
	if words == "" {
		return nil
	}
	var p KeyPolicy
	for i, word := range strings.Fields(words) {
		p.Statements = append(p.Statements, access.Statement{
			Number: int64(i + 1), Deny: word[0] == '-', Accounts: []string{access.Everybody}, Actions: access.GetObject, Resources: []string{word[1:]},
		})
	}
	text, _ := json.Marshal(map[string][]string{"Statement": strings.Fields(words)})
	p.Text = string(text)
	return &p
}

func TestPoliciesOfTwoStates(t *testing.T) {
	t.Parallel()
	const suspended = "suspended"
	for _, test := range []struct{ was, later, key, bucket string }{
		{"", "", "", ""},
		{"+a/*", "+a/*", "+a/*", "+a/*"},
		{"+a/*", "+a/b/*", "+a/b/*", "+a/b/*"},
		{"+a/b/*", "+a/*", "+a/b/*", "+a/b/*"},
		{"+a/* +b/*", "+b/*", "+b/*", "+b/*"},
		{"+a/*", "", "+a/*", ""},
		{"", "+a/*", "+a/*", ""},
		{"", "-a/x", "-a/x", "-a/x"},
		{"-a/x", "", "-a/x", "-a/x"},
		{"+a/*", "-a/x", "+a/* -a/x", "-a/x"},
		{"-a/y +a/*", "-a/x +a/b*", "-a/x +a/b* -a/y", "-a/x +a/b* -a/y"},
		{"+a/* -a/x", "+a/* -a/*", "+a/* -a/x -a/*", "+a/* -a/x -a/*"},
		{"+a/* -a/x", "+b/* -a/y", suspended, "-a/x -a/y"},
		{"+a/?", "+a/*x", suspended, ""},
	} {
		was, later := testPolicy(test.was), testPolicy(test.later)
		check := func(what string, got writtenPolicy, want string) {
			var words []string
			for _, text := range access.StatementTexts(got.text) {
				words = append(words, strings.Trim(string(text), `"`))
			}
			if strings.Join(words, " ") != want || !got.equal(testPolicy(want).written()) {
				t.Errorf("%q and %q give the %s %s, %+v", test.was, test.later, what, got, got.statements)
			}
		}

		ofBucket, _ := was.written().restrictedBy(later.written())
		check("bucket", ofBucket, test.bucket)
		ofKey, suspends := was.restrictedBy(later)
		equal(t, test.was+" and "+test.later+" suspend", suspends, test.key == suspended)
		if !suspends {
			check("key", ofKey.written(), test.key)
		}
	}
}

func TestGrantIsWithin(t *testing.T) {
	t.Parallel()
	wide := Grant{Actions: ActionGet | ActionList, Prefix: "a/"}
	for g, want := range map[Grant]bool{
		wide: true,
		{Actions: ActionGet, Prefix: "a/b", Exact: true}:     true,
		{Actions: ActionGet, Prefix: "a/*.x", Pattern: true}: true,
		{Actions: ActionGet, Prefix: "a"}:                    false,
		{Actions: ActionAdd, Prefix: "a/"}:                   false,
		{Actions: ActionGet, Prefix: "a/", Account: "bob"}:   false,
		{Actions: ActionGet, Prefix: "a/", AnyHost: true}:    false,
	} {
		equal(t, fmt.Sprint(g), g.isWithin(wide), want)
	}
	equal(t, "below one name", wide.isWithin(Grant{Actions: wide.Actions, Prefix: "a/", Exact: true}), false)
}

func TestSuspendedKeyCanDoNothing(t *testing.T) {
	t.Parallel()
	c := clientOfAccount("ann")
	c.KeyPolicy = suspendingPolicy().Statements
	for _, actions := range []access.Actions{access.GetObject, access.PutObject, access.ListObjects, access.CreateBucket} {
		equal(t, fmt.Sprint(actions), c.Decide(&Bucket{Name: "one", Account: "ann"}, access.To(actions, "one", "a")).Allowed, false)
	}
	equal(t, "list of buckets", c.Decide(nil, access.To(access.ListBuckets, "", "")).Allowed, false)
}

func TestPastBucketKeepsRestrictions(t *testing.T) {
	t.Parallel()
	setPolicy := func(words string) Command {
		p := testPolicy(words).written()
		return SetBucketText{Bucket: "one", Kind: TextPolicy, Text: p.text, Policy: p.statements}
	}
	empty := DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a"}}}
	const narrowed = "bucket: its policy allows only what was still allowed later"
	type commands = []Command
	for name, test := range map[string]struct {
		later          commands
		listed, policy string
	}{
		"unchanged": {commands{UpdateBucket{Name: "one", Public: new(true)}}, "", "+one/*"},
		"block":     {commands{UpdateBucket{Name: "one", Block: new(BlockPublic)}}, "bucket: public access is blocked", "+one/*"},
		"no ACLs": {
			commands{UpdateBucket{Name: "one", Public: new(false), Ownership: new(OwnershipEnforced)}}, "bucket: private\nbucket: ACLs are disabled", "+one/*",
		},
		"no policy": {commands{setPolicy("")}, narrowed, ""},
		"Deny, then deleted": {
			commands{setPolicy("+one/* -one/a"), empty, DeleteBucket{Name: "one"}, CreateBucket{Name: "one", Account: "ann", Public: true}, setPolicy("-one/b")},
			narrowed + "\nbucket: private\nbucket: no longer shared with bob (read)\nobject: without its public ACL", "-one/a -one/b",
		},
		"closed, cleaned and reopened": {
			commands{
				UpdateBucket{Name: "one", Public: new(false), Block: new(BlockPublic)},
				SetMembers{"one", []Member{{Account: "bob"}}},
				setPolicy("-one/a"),
				empty,
				UpdateBucket{Name: "one", Block: new(PublicBlock(0))},
				UpdateBucket{Name: "one", Public: new(true)},
				SetMembers{"one", []Member{{Account: "bob", Role: Reader}}},
				setPolicy("+one/*"),
			},
			narrowed + "\nbucket: private\nbucket: public access is blocked\nbucket: no longer shared with bob (read)\nobject: without its public ACL", "-one/a",
		},
		"transfer to a member": {commands{TransferBucket{Name: "one", To: "bob"}}, "bucket: transferred from ann to its later owner bob", "+one/*"},
		"transfer to a later account": {
			commands{CreateAccount{ID: "eve"}, TransferBucket{Name: "one", To: "eve"}},
			"account: created without an email address or keys, because it got a bucket later\nbucket: transferred from ann to its later owner eve", "+one/*",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newUndoWorld(t)
			w.putWithACL("a", "first", AccessPublic)
			w.must(UpdateBucket{Name: "one", Public: new(true)})
			w.must(SetMembers{"one", []Member{{Account: "bob", Role: Reader}}})
			w.must(setPolicy("+one/*"))
			past, listed := w.rewindAfter(t, func() {
				for _, c := range test.later {
					w.must(c)
				}
			})

			equal(t, "listed", listed, test.listed)
			got, _, _ := past.f.Bucket("one")
			want, _, _ := w.f.Bucket("one")
			equal(t, "owner", got.Account, want.Account)
			equal(t, "policy", got.Policy, testPolicy(test.policy).Parsed())
			again, err := past.f.KeepProtections(w.f)
			equal(t, "error", err, nil)
			equal(t, "a second comparison", listCorrections(again), "")
		})
	}
}

func TestPastBucketKeepsBlockFromItsUndoRecord(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	past := w.copyOfNow(t)
	w.must(UpdateBucket{Name: "one", Block: new(BlockPublic)})
	w.mustAs(asAnn, DeleteBucket{Name: "one"})

	found, err := past.f.KeepProtections(w.f)
	equal(t, "error", err, nil)
	equal(t, "listed", listCorrections(found), "bucket: public access is blocked")
}

func TestPastKeepsRevokedIdentity(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	past, _ := w.rewindAfter(t, func() {
		k := mustBe[Key](w, person("a", 1, withAnnsAddress))
		w.must(RevokeKey{Account: "ann", ID: k.ID})
	})
	past.refused(Header{}, person("a", 2, withAnnsAddress), storage.KindForbidden, errcode.IdentityRevoked)
}

func TestPastKeepsStricterSettings(t *testing.T) {
	t.Parallel()
	open := SettingsPatch{
		AdminAPI: new(true), CORSOrigins: &[]string{"*"}, EmailLogin: new(EmailLoginSignUp), HideAfterReports: new(int64(0)),
		JSONBin: &JSONBinPatch{PublicUpdate: new(true)}, PasteWizard: &PasteWizardPatch{CORS: new(true)},
		S3: &S3Patch{RequireSignatureV4: new(false), ConfinePublicObjects: new(false)},
		Paste69: &Paste69Patch{
			Enabled: new(true), AnonymousUploads: new(true), KeysMode: new("open"), ServeHTML: new(true), CORSOrigins: &[]string{"https://a.example", "https://b.example"},
			FetchUploads: new(true), FetchTitles: new(true), FetchPorts: &[]int64{80, 443}, FetchDeny: &[]string{},
		},
	}
	strict := SettingsPatch{
		AdminAPI: new(false), CORSOrigins: &[]string{"https://a.example"}, EmailLogin: new(EmailLoginOff), HideAfterReports: new(int64(2)),
		JSONBin: &JSONBinPatch{PublicUpdate: new(false)}, PasteWizard: &PasteWizardPatch{CORS: new(false)},
		S3: &S3Patch{RequireSignatureV4: new(true), ConfinePublicObjects: new(true)},
		Paste69: &Paste69Patch{
			Enabled: new(false), AnonymousUploads: new(false), KeysMode: new("closed"), ServeHTML: new(false), CORSOrigins: &[]string{"https://b.example"},
			FetchUploads: new(false), FetchTitles: new(false), FetchPorts: &[]int64{443}, FetchDeny: &[]string{"192.0.2.0/24"},
		},
	}
	w := newUndoWorld(t)
	w.must(SetSettings{Patch: open})
	past, listed := w.rewindAfter(t, func() { w.must(SetSettings{Patch: strict}) })
	equal(t, "settings", past.f.Settings(), w.f.Settings())
	equal(t, "listed", strings.Count(listed, "setting: "), 17)

	_, listed = w.rewindAfter(t, func() { w.must(SetSettings{Patch: open}) })
	equal(t, "changes after the settings were opened", listed, "")
	for _, mode := range keysModeChoices {
		equal(t, mode+" has a rank", slices.Contains(keysModesByStrictness, mode), true)
	}
}

func TestPastKeepsRemovedWebhooks(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	target := func(name string, accounts ...string) Command {
		return SetWebhook{Name: name, URL: "https://example.org", Accounts: accounts}
	}
	for _, name := range []string{"narrowed", "removed", "same"} {
		w.must(target(name, "ann", "bob"))
	}
	_, listed := w.rewindAfter(t, func() {
		w.must(target("narrowed", "bob"))
		w.must(RemoveWebhook{Name: "removed"})
	})
	equal(t, "listed", listed, "target: only for the accounts bob\ntarget: removed, because it was removed or replaced later")
}

func TestPastFileKeepsRenewalThatMovedWithItsName(t *testing.T) {
	t.Parallel()
	for successorDays, want := range map[int]int{0: 0, 30: 30} {
		w := newRenewingCluster(t)
		old, next := sized(100, 1), sized(100, 2)
		w.must(w.named("ann", "file", old))
		w.must(SetRenewal{Account: "ann", CID: old, Days: 30})
		past, _ := w.rewindAfter(t, func() {
			w.must(SetRenewal{Account: "ann", CID: old})
			w.must(w.named("ann", "file", next))
			w.must(SetRenewal{Account: "ann", CID: next, Days: successorDays})
		})
		equal(t, "days", past.uploadOfAnn(old).Renewal.Days, want)
	}
}
