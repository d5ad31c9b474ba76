package objects

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// storeWithMetadata stores n objects that have 8 KB of headers and a tag, and returns their keys.
func storeWithMetadata(t *testing.T, s *Service, c accounts.Caller, n int) (keys []string) {
	t.Helper()
	for i := range n {
		w := Write{Bucket: "one", Key: fmt.Sprintf("%04d", i), Header: meta.ObjectHeader{ContentDisposition: strings.Repeat("&", 8000)}}
		w.Properties.Tags = []meta.Tag{{Key: "a", Value: "b"}}
		finish := func() (string, meta.ObjectChecksum, error) { return etag(w.Key), meta.ObjectChecksum{}, nil }
		if _, err := s.Put(t.Context(), c, w, 4, strings.NewReader(w.Key), finish); err != nil {
			t.Fatal(err)
		}
		keys = append(keys, w.Key)
	}
	return keys
}

func TestPagesEndAtByteBudget(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
	want := storeWithMetadata(t, s, c, 300)
	for brief, wantPages := range map[bool]int{true: 1, false: 3} {
		var keys []string
		pages := 0
		for after, more := "", true; more; pages++ {
			page, err := s.List(t.Context(), c, List{Bucket: "one", After: after, Limit: listMax, Brief: brief})
			if err != nil {
				t.Fatal(err)
			}
			versions, err := s.Versions(t.Context(), c, VersionList{Bucket: "one", AfterKey: after, Limit: listMax, Brief: brief})
			if err != nil || len(versions.Versions) != len(page.Objects) || versions.LastKey != page.Last || versions.More != page.More {
				t.Fatalf("versions end at %q, objects at %q: %v", versions.LastKey, page.Last, err)
			}
			for _, o := range page.Objects {
				keys = append(keys, o.Key)
			}
			after, more = page.Last, page.More
		}
		if pages != wantPages || !slices.Equal(keys, want) {
			t.Errorf("brief %t: %d keys on %d pages", brief, len(keys), pages)
		}
	}
}

func TestListingIsAuthorizedBeforeAndAfterScan(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	for _, c := range []accounts.Caller{{}, owner} {
		scanned := false
		_, err := readListing(t.Context(), s, "test", c, access.To(access.ListObjects, "one", ""), func(meta.Budget) (int, meta.Bucket, error) {
			scanned = true
			return 1, meta.Bucket{Name: "one", Account: "the next owner"}, nil
		})
		if storage.CodeOf(err) != "access_denied" || scanned != (c.Account != "") {
			t.Errorf("account %q: scanned %t, %v", c.Account, scanned, err)
		}
	}
}

func TestListedMetadataNeedsReadPermission(t *testing.T) {
	t.Parallel()
	s, st, owner := newService(t)
	keys := storeWithMetadata(t, s, owner, 3)
	grants := []meta.Grant{{Actions: meta.ActionList}, {Actions: meta.ActionGet, Prefix: keys[0]}}
	for i := range grants {
		grants[i].AnyHost = true
	}
	if err := s.ReplacePolicy(t.Context(), owner, "one", Policy{Text: []byte("{}"), Grants: grants}, nil); err != nil {
		t.Fatal(err)
	}
	_, parts := uploadParts(t, s, owner, "parts", 2)
	for _, content := range [][]byte{[]byte(keys[2]), parts[1]} {
		statetest.MustRun(t, st, meta.BlockContent{Block: true, CID: storage.SumCID(content), Reason: "test"})
	}
	for name, c := range map[string]accounts.Caller{"owner": owner, "list only": withKey(t, s, "list"), "anonymous": {}} {
		page, err := s.List(t.Context(), c, List{Bucket: "one", Limit: listMax})
		if err != nil || len(page.Objects) != 4 {
			t.Fatal(name, len(page.Objects), err)
		}
		for _, got := range page.Objects {
			want, err := s.Object(t.Context(), c, Name{Bucket: "one", Key: got.Key})
			if got.MetadataHidden != (err != nil) || !reflect.DeepEqual(got.Header, want.Header) || !slices.Equal(got.Properties.Tags, want.Properties.Tags) {
				t.Errorf("%s, %s: hidden %t, tags %v; a read returns %v, %v", name, got.Key, got.MetadataHidden, got.Properties.Tags, want.Properties.Tags, err)
			}
		}
	}
}

func TestSelectionHasOneBarrier(t *testing.T) {
	t.Parallel()
	s, st, c := newService(t)
	keys := append(storeWithMetadata(t, s, c, 5), "a/", "b/")
	asked, options := 0, st.Options
	options.CatchUp = func(context.Context) error { asked++; return nil }
	s.state = state.New(options)
	s.authorizer.state = s.state
	for call := 1; call <= 2; call++ {
		if all, _, err := s.Selected(t.Context(), c, "one", keys, 10); len(all) != 5 || err != nil || asked != call {
			t.Errorf("call %d: %d objects, %d barriers, %v", call, len(all), asked, err)
		}
	}
}
