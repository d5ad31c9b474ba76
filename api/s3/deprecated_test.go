package s3

import (
	"slices"
	"strings"
	"testing"
)

func TestDeprecatedParsers(t *testing.T) {
	t.Parallel()
	const allow = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/a/*"}]}`
	if grants, err := ParsePolicy([]byte(allow), "b"); err != nil || len(grants) != 1 || grants[0].Prefix != "a/" {
		t.Errorf("%+v, %v", grants, err)
	}
	if _, err := ParsePolicy([]byte(strings.Replace(allow, "Allow", "Deny", 1)), "b"); err == nil {
		t.Error("a Deny was dropped")
	}

	const expiry = `<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter/>` +
		`<Expiration><Days>3</Days></Expiration></Rule></LifecycleConfiguration>`
	var limits ImportLimits
	if rules, err := limits.ParseLifecycle(t.Context(), []byte(expiry)); err != nil || len(rules) != 1 || rules[0].ID != "r" {
		t.Errorf("%+v, %v", rules, err)
	}
	if _, err := limits.ParseLifecycle(t.Context(), nil); err == nil {
		t.Error("an empty document was accepted")
	}
}

func TestDeprecatedFolderSharing(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	wantShared := func(want ...string) {
		t.Helper()
		b, err := r.Objects.Bucket(t.Context(), r.owner, "photos")
		check(t, err)
		var got []string
		for _, g := range b.Grants {
			got = append(got, g.Prefix)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("shared are %q, want %q", got, want)
		}
	}

	q := request(put, "/")
	check(t, r.dialect.ShareFolder(q, r.owner, "photos", "a/", true))
	check(t, r.dialect.ShareFolder(q, r.owner, "photos", "b/c/", true))
	wantShared("a/", "b/c/")

	check(t, r.dialect.RevokeFolders(q, r.owner, "photos", []string{"b/"}))
	wantShared("a/")

	check(t, r.dialect.ShareFolder(q, r.owner, "photos", "a/", false))
	wantShared()
}
