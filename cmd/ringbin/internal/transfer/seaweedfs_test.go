package transfer

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/api/client"
)

// listLikeSeaweedFS answers ListObjectVersions with pages of five, which it fills in the order of directory entries.
func listLikeSeaweedFS(keys []string) func(http.ResponseWriter, *http.Request, int) {
	entries := func(key string) []string { return strings.Split(key+seaweedVersionsSuffix, "/") }
	stored := slices.SortedFunc(slices.Values(keys), func(a, b string) int { return slices.Compare(entries(a), entries(b)) })
	return func(w http.ResponseWriter, r *http.Request, _ int) {
		const pageSize = 5
		q := r.URL.Query()
		if !q.Has("versions") {
			_, _ = fmt.Fprint(w, "<ListBucketResult/>")
			return
		}
		var page []string
		for _, key := range stored {
			rest, matches := strings.CutPrefix(key+seaweedVersionsSuffix, q.Get("prefix"))
			if folder, _, nested := strings.Cut(rest, "/"); nested && q.Has("delimiter") {
				key = q.Get("prefix") + folder + "/"
			}
			if matches && key > q.Get("key-marker") && len(page) <= pageSize && !slices.Contains(page, key) {
				page = append(page, key)
			}
		}
		slices.Sort(page)
		_, _ = fmt.Fprint(w, "<ListVersionsResult>")
		if len(page) > pageSize {
			page = page[:pageSize]
			_, _ = fmt.Fprintf(w, "<IsTruncated>true</IsTruncated><NextKeyMarker>%s</NextKeyMarker>", page[pageSize-1])
		}
		for _, key := range page {
			format := "<Version><Key>%s</Key><VersionId>1</VersionId></Version>"
			if strings.HasSuffix(key, "/") {
				format = "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>"
			}
			_, _ = fmt.Fprintf(w, format, key)
		}
		_, _ = fmt.Fprint(w, "</ListVersionsResult>")
	}
}

func TestListingSeaweedFSSkipsNothing(t *testing.T) {
	t.Parallel()
	base, err := client.New([]string{"http://old.example"}, "", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	skipped := 0
	for seed := range uint64(300) {
		random, keys := rand.New(rand.NewPCG(seed, 0)), map[string]bool{}
		for range 40 {
			key := "ab"[random.IntN(2):][:1]
			for range random.IntN(4) {
				key += []string{"/a", "/b", "-a", ".a", ".z", "a"}[random.IntN(6)]
			}
			keys[key] = true
		}
		server := &service{respond: listLikeSeaweedFS(slices.Collect(maps.Keys(keys)))}
		r := newRemote(base.Through(func(http.RoundTripper) http.RoundTripper { return server }), "bucket")
		for _, r.seaweedFS = range []bool{false, true} {
			missing := maps.Clone(keys)
			err := r.listAll(t.Context(), func(v version) error {
				delete(missing, v.Key)
				return nil
			})
			if err != nil || r.seaweedFS && len(missing) > 0 {
				t.Fatalf("seed %d: %v, missing %v of %v", seed, err, slices.Sorted(maps.Keys(missing)), slices.Sorted(maps.Keys(keys)))
			}
			skipped += len(missing)
		}
		for key := range keys {
			if all, err := r.listKey(t.Context(), key); err != nil || len(all) != 1 {
				t.Fatalf("seed %d: the versions of %s: %v, %v", seed, key, all, err)
			}
		}
	}
	if skipped == 0 {
		t.Error("ordinary paging skips nothing, so the mock lacks the fault")
	}
}
