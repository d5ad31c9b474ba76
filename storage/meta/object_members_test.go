package meta

import (
	"cmp"
	"fmt"
	"testing"

	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

func goldenTeamCommands() []Command {
	return []Command{
		CreateGroup{Group{"staff", "employees"}},
		ChangeGroup{"staff", []string{"acc_1"}, []string{"acc_2"}},
		DeleteGroup{"staff"},
		SetMembers{"photos", []Member{{"acc_1", "staff", Writer}}},
		TransferBucket{"photos", "acc_2"},
		ImportS3Key{CreateS3Key{ID: "app", Sealed: []byte{1}}, ImportedKey{goldenKeyPolicy(), true}, "ada", testStart, true},
	}
}

func TestGoldenTeams(t *testing.T) {
	t.Parallel()
	b, err := table.Marshal([]any{
		Bucket{GuestsIndexed: true, Members: []Member{{Account: "a", Role: Reader}}, Transfer: &Transfer{"b", 1, []byte{2}, "c", 3, 4}},
		Membership{"a", "g", 5},
		Key{Imported: &ImportedKey{}},
		Settings{KeysMax: 6},
	})
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "teams", b)
}

// newTeam is newSharing at Level6.
func newTeam(t *testing.T) (w *world, share func(...Grant)) {
	t.Helper()
	w, share = newSharing(t)
	w.must(w.raise(Level6))
	return w, share
}

func withKeyOf(account string) Header {
	return Header{Actor: Actor{Account: account, Key: account + "-key"}}
}

// reaches returns the roles of an account in other buckets, and checks that Apply and reads agree with them on "one".
func (w *world) reaches(account string) (roles string) {
	w.t.Helper()
	all, err := w.f.SharedBuckets(account, true, nil)
	equal(w.t, "error", err, nil)
	for _, b := range all {
		roles += cmp.Or(b.Role.String(), "policy")
	}
	c := Client{Principal: access.Principal{Account: account}, Rights: OwnerRights, Groups: w.f}
	equal(w.t, account+" reads", c.Decide(new(w.bucketOne()), access.To(access.GetObject, "one", "out")).Allowed, roles != "")
	equal(w.t, account+" writes", w.code(withKeyOf(account), w.object("probe", 1)) == "", roles == "write")
	return roles
}

func TestWriterCannotEraseOrConfigure(t *testing.T) {
	t.Parallel()
	w, share := newTeam(t)
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	w.must(SetMembers{"one", []Member{{Account: "bob", Role: Writer}, {Account: "eve", Role: Reader}}})
	share() // replacing the policy keeps them
	equal(t, "roles", w.reaches("bob")+" "+w.reaches("eve"), "write read")
	bob := withKeyOf("bob")
	equal(t, "a deletion", w.code(bob, DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "out"}}}), "")
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)})
	for _, c := range []Command{
		w.object("out", 1), // it would replace the old version null
		DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "out"}}},
		DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "out", Version: VersionNull}}},
		UpdateObject{Bucket: "one", Key: "out", Version: VersionNull, Tags: &[]Tag{{Key: "expire"}}},
		UpdateObject{Bucket: "one", Key: "in/a", Access: new(AccessPublic)},
		UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "r", OldDays: 1}}},
		SetMembers{"one", []Member{{Account: "eve"}}},
		SetMembers{"one", []Member{{Account: "bob"}}}, // only in person
		TransferBucket{"one", "bob"},
		CreateGroup{Group{Name: "g"}},
	} {
		equal(t, fmt.Sprintf("%T", c), w.code(bob, c), errcode.AccessDenied)
	}
	w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Policy: denyOf(access.PutObject, 0)})
	equal(t, "under a Deny", w.code(bob, w.object("new", 1)), errcode.AccessDenied)
	w.sound(t)
}

func TestRolesLapse(t *testing.T) {
	t.Parallel()
	w, _ := newTeam(t)
	w.must(CreateGroup{Group{"staff", "employees"}})
	w.must(SetMembers{"one", []Member{{Group: "staff", Role: Writer}}})
	equal(t, "by the operator", w.code(Header{}, ChangeGroup{Name: "staff", Add: []string{"bob"}}), errcode.GroupFollowsRole)
	logIn := func(unknown bool, roles ...string) {
		w.must(AdmitIdentity{Issuer: "i", Subject: "s", KeyID: "sso", KeyHash: secret(99), Email: "bob@example.org", Roles: roles, RolesUnknown: unknown})
	}
	for i, end := range []func(){
		func() { logIn(false) },
		func() { w.must(BarIdentity{"i", "s"}) },
		func() { w.must(ChangeGroup{Name: "staff", Remove: []string{"bob"}}) },
		func() {
			w.wait((RoleDays - 1) * dayMillis)
			logIn(true)
			equal(t, "after an outage of the provider", w.reaches("bob"), "write")
			w.wait(dayMillis)
		},
		func() { w.must(RevokeKey{"bob", "sso"}) },
	} {
		logIn(false, "employees")
		equal(t, "with the role", w.reaches("bob")+w.reaches("eve"), "write")
		end()
		equal(t, fmt.Sprint("after end ", i), w.reaches("bob"), "")
		w.sweepAll()
		w.sound(t)
	}
}

func TestReusedNamesInheritNothing(t *testing.T) {
	t.Parallel()
	w, _ := newTeam(t)
	join := func() {
		w.must(CreateGroup{Group{Name: "design"}})
		w.must(ChangeGroup{Name: "design", Add: []string{"bob", "eve"}})
	}
	join()
	w.must(SetMembers{"one", []Member{{Group: "design", Role: Writer}, {Account: "eve", Role: Reader}}})
	equal(t, "the higher role", w.reaches("eve"), "write")
	w.must(DeleteGroup{"design"})
	join()
	equal(t, "in the new group", w.reaches("bob")+w.reaches("eve"), "read")

	w.must(CreateBucket{Name: "two", Account: "ann"})
	w.must(SetMembers{"two", []Member{{Account: "bob", Role: Writer}}})
	w.must(DeleteBucket{"two"})
	w.must(CreateBucket{Name: "two", Account: "ann"})
	equal(t, "in the new bucket", w.reaches("bob"), "")

	w.purge("eve")
	equal(t, "members and memberships", []int{len(w.bucketOne().Members), w.rows(tableMemberships)}, []int{0, 1})
	w.sound(t)
}

func (w *world) purge(account string) {
	w.t.Helper()
	w.must(DeleteAccount{account})
	for range 10 {
		w.wait(dayMillis)
		w.sweepAll()
	}
	equal(w.t, "deleted", w.account(account).IsDeleted(), true)
}

func TestUpgradeIndexesGuests(t *testing.T) {
	t.Parallel()
	w, share := newSharing(t)
	share(Grant{Account: "bob", Actions: ActionGet}, Grant{Account: "bob", Actions: ActionList, Prefix: "in/"})
	equal(t, "rows that released versions lack", w.rows(tableSharedWith), 0)
	w.must(w.raise(Level6))
	equal(t, "after the upgrade", w.reaches("bob"), "policy")
	share(Grant{Account: "eve", Actions: ActionGet})
	equal(t, "with another policy", w.reaches("bob")+" "+w.reaches("eve"), " policy")
}
