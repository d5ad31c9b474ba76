package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/table"
)

func denyOf(actions, versions access.Actions, conditions ...access.Condition) access.Policy {
	return access.Policy{{Number: 1, Deny: true, Accounts: []string{access.Everybody}, Actions: actions, Versions: versions, Resources: []string{"*"}, Conditions: conditions}}
}

// TestApplyDecidesAgain checks commands that the service has admitted just before a policy changed.
func TestApplyDecidesAgain(t *testing.T) {
	t.Parallel()
	const named = access.OnObjects | access.OnBuckets
	plain := denyOf(named, named, access.Condition{Key: access.SecureTransport, Values: []string{"false"}})
	for _, layer := range []string{"bucket", "key", "session"} {
		w := newKeyStore(t)
		h := w.s3Key("k", []string{S3Read, S3Write}, nil)
		source, _ := w.must(w.object("old", 100)).(ObjectWritten)
		w.must(BeginUpload{ID: "u", Bucket: "one", Key: "big"})
		switch layer {
		case "bucket":
			w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Policy: plain})
		case "key":
			w.must(SetKeyPolicy{Account: "ann", ID: "k", Policy: &KeyPolicy{Statements: plain}})
		default:
			w.poke(func(x *tx) {
				h.Temporary = &Temporary{KeyIndex: keys.MustGet(x, "k").Index, Policy: append(ScopePolicy(S3Read, S3Write), plain...)}
			})
		}
		for _, c := range []Command{
			w.object("new", 100),
			CopyObject{FromBucket: "one", FromKey: "old", FromETag: source.ETag, FromModified: source.Modified, Bucket: "two", Key: "copy"},
			UpdateObject{Bucket: "one", Key: "old", Tags: &[]Tag{}},
			DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "old"}}},
			BeginUpload{ID: "v", Bucket: "one", Key: "big"},
			AbortUpload{Upload: "u"},
			UpdateBucket{Name: "one", Public: new(true)},
			SetBucketQuota{Name: "one"},
			SetBucketText{Bucket: "one", Kind: TextPolicy},
		} {
			for i, facts := range []*access.Facts{nil, {Known: true}, {Known: true, Secure: true}} {
				h.Facts = facts
				equal(t, fmt.Sprintf("%s: %T with %+v", layer, c, facts), w.refusal(h, c), []string{CodeFactsNeeded, codeDenied, ""}[i])
			}
		}
		h.Temporary = &Temporary{KeyIndex: 1}
		w.refused(h, w.object("of an earlier key", 100), storage.KindUnauthenticated, "auth_revoked")
		w.sound(t)
	}
}

// TestDenyKeepsEveryVersion tries the indirect ways to erase a version.
func TestDenyKeepsEveryVersion(t *testing.T) {
	t.Parallel()
	w := newKeyStore(t)
	h := w.s3Key("k", []string{S3Read, S3Write}, nil)
	w.must(SetKeyPolicy{Account: "ann", ID: "k", Policy: &KeyPolicy{Statements: denyOf(0, access.DeleteObject)}})
	w.must(CreateAccount{ID: "bob", Email: "bob@example.com", Name: "Bob"})
	w.must(w.object("current", 100))
	w.must(w.object("hidden", 100))
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	remove := func(key, version string) Command {
		return DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: key, Version: version}}}
	}
	for _, c := range []Command{remove("hidden", ""), UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)}, w.object("new", 100)} {
		equal(t, fmt.Sprintf("%T", c), w.refusal(h, c), "")
	}
	for i, c := range []Command{
		remove("current", VersionNull), remove("current", ""), remove("hidden", ""), w.object("current", 200), w.object("hidden", 200),
		UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "old", OldDays: 1}}},
		SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Account: "bob", Acts: ActionDeleteVersions}}},
	} {
		equal(t, fmt.Sprint("command ", i), w.refusal(h, c), codeDenied)
	}
	w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Policy: denyOf(0, access.DeleteObject)})
	expire := UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "all", Days: 1}}}
	equal(t, "under the bucket's Deny", w.refusal(w.s3Key("p", []string{S3Write}, nil), expire), codeDenied)
}

func goldenKeyPolicy() *KeyPolicy {
	condition := access.Condition{Key: access.ClientKeyAlgorithm, Values: []string{access.Quote("a*?")}, Absent: true, Negated: true, IfExists: true}
	return &KeyPolicy{Text: "{}", Statements: denyOf(access.ListParts|access.PutExtension|access.Enter, access.DeleteObject, condition)}
}

// TestGoldenPolicies fixes the stored form of policies, including the numbers of actions.
func TestGoldenPolicies(t *testing.T) {
	t.Parallel()
	p := goldenKeyPolicy()
	facts := access.Facts{Known: true, Secure: true, Address: [16]byte{15: 1}, Referrer: "r", Any: true}
	b, err := table.Marshal([]any{Header{Temporary: &Temporary{7, p.Statements}, Facts: &facts}, Key{Policy: p}, Bucket{Policy: p.Statements}})
	if err != nil {
		t.Fatal(err)
	}
	for bit := range 64 {
		b = append(b, (access.Actions(1)<<bit).Name(false)+","...)
	}
	golden(t, "policies", b)
}
