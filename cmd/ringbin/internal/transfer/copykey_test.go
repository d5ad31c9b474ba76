package transfer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/storage/meta"
)

// fakeBucket responds to requests in memory, and records the deletions.
type fakeBucket struct {
	status   int // of reads
	code     string
	header   http.Header
	readOnly bool // deletions get the same response as reads
	reads    int
	deleted  []string // VERSION@ORIGIN, with the origin that the request requires
}

func (f *fakeBucket) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.Method == http.MethodDelete && !f.readOnly {
		origin, _, _ := strings.Cut(r.Header.Get(s3api.IfOriginHeader), "/")
		f.deleted = append(f.deleted, r.URL.Query().Get("versionId")+"@"+origin)
		return w.Result(), nil
	}

	f.reads++
	for name := range f.header {
		w.Header().Set(name, f.header.Get(name))
	}
	w.WriteHeader(f.status)
	_, _ = fmt.Fprintf(w, `{"error":"refused","code":%q}`, f.code)
	return w.Result(), nil
}

func clientOf(t *testing.T, server http.RoundTripper) *client.Client {
	t.Helper()
	c, err := client.New([]string{"http://127.0.0.1"}, "", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return c.Through(func(http.RoundTripper) http.RoundTripper { return server })
}

// importRig is an import with --delete from a source that has no version that it is asked for.
type importRig struct {
	*bucketImport

	source, ringbin fakeBucket
}

func newImportRig(t *testing.T) *importRig {
	t.Helper()
	r := &importRig{
		source:  fakeBucket{status: http.StatusNotFound, code: "NoSuchVersion", header: http.Header{}},
		ringbin: fakeBucket{status: http.StatusOK, header: http.Header{}},
	}
	r.bucketImport = newImportRun(newRun(Options{}), ServerOptions{Delete: true}).newBucketImport(clientOf(t, &r.ringbin), "photos")
	r.server = newRemote(clientOf(t, &r.source), "photos")
	r.server.isSource = true
	r.from = r.server
	r.comparer.keepsNull = true
	return r
}

func historyOf(source, ringbin string) history {
	return history{"k", parseVersions(source, false), parseVersions(ringbin, true)}
}

func TestWhatAnImportDeletes(t *testing.T) {
	t.Parallel()
	same := func(*importRig) {}
	unconfirmed := func(r *importRig) { r.Delete = false }
	dryRun := func(r *importRig) { r.DryRun = true }
	responds := func(status int, code string) func(*importRig) {
		return func(r *importRig) { r.source = fakeBucket{status: status, code: code} }
	}
	serves := func(etag string, seaweedFS bool) func(*importRig) {
		return func(r *importRig) {
			r.source = fakeBucket{status: http.StatusOK, header: http.Header{"Etag": {etag}}}
			r.server.seaweedFS = seaweedFS
		}
	}
	locks := func(status int, header, value string) func(*importRig) {
		return func(r *importRig) {
			r.has["object-lock"] = "enabled"
			r.ringbin.status = status
			r.ringbin.header.Set(header, value)
		}
	}
	hasAll := responds(http.StatusOK, "")
	onlyRingbinHasVersions := func(r *importRig) {
		hasAll(r)
		r.comparer.keepsNull = false
	}

	for name, c := range map[string]struct {
		source, ringbin string
		change          func(*importRig)
		deleted         string
	}{
		"deleted at the source": {"", "1", same, "1@1"},
		"oldest first":          {"3", "1 2x 3", same, "1@1 2@2"},
		"still listed":          {"1", "1", same, ""},
		"written by a client":   {"", "+1", same, ""},
		"edited by a client":    {"", "~1", same, ""},
		"without --delete":      {"", "1", unconfirmed, ""},
		"a dry run":             {"", "1", dryRun, ""},
		"a verification":        {"", "1", func(r *importRig) { r.Verify = true }, ""},
		"from an export":        {"", "1", func(r *importRig) { r.appends = true }, ""},

		"no such key":              {"", "1", responds(http.StatusNotFound, "NoSuchKey"), "1@1"},
		"no such bucket":           {"", "1", responds(http.StatusNotFound, "NoSuchBucket"), ""},
		"a proxy's 404":            {"", "1", responds(http.StatusNotFound, ""), ""},
		"another status":           {"", "1", responds(http.StatusForbidden, "NoSuchKey"), ""},
		"still served":             {"", "1", hasAll, ""},
		"still a marker":           {"", "1x", responds(http.StatusMethodNotAllowed, ""), ""},
		"still an empty object":    {"", "1", responds(http.StatusRequestedRangeNotSatisfiable, ""), ""},
		"SeaweedFS's directory":    {"", "1", serves(`"a-0"`, true), "1@1"},
		"SeaweedFS's object":       {"", "1", serves(`"a-10"`, true), ""},
		"that ETag elsewhere":      {"", "1", serves(`"a-0"`, false), ""},
		"a marker of the rules":    {"", "expiry", hasAll, "expiry@" + meta.OriginExpiry},
		"a marker for a loss":      {"", originLost + "x", hasAll, originLost + "@" + originLost},
		"an overwritten null":      {"null:b", "null:a null:b", hasAll, "null@null"},
		"one overwritten just now": {"nullx", "null:a", onlyRingbinHasVersions, "@null null@null"},
		"a null that is unlisted":  {"1", "null:a 1", hasAll, ""},
		"a version beside a null":  {"null:b", "1 null:b", hasAll, ""},

		"a bucket without locks": {"", "1", func(r *importRig) { r.ringbin.status = http.StatusForbidden }, "1@1"},
		"no legal hold":          {"", "1", locks(http.StatusOK, lockHold, "OFF"), "1@1"},
		"a legal hold":           {"", "1", locks(http.StatusOK, lockHold, "ON"), ""},
		"a marker has no lock":   {"", "1x", locks(http.StatusOK, lockHold, "ON"), "1@1"},
		"a marker behind a lock": {"", "1 2x", locks(http.StatusOK, lockHold, "ON"), ""},
		"retained":               {"", "1", locks(http.StatusOK, lockUntil, "2999-01-01T00:00:00Z"), ""},
		"no longer retained":     {"", "1", locks(http.StatusOK, lockUntil, "1999-01-01T00:00:00Z"), "1@1"},
		"an unknown lock":        {"", "1", locks(http.StatusForbidden, lockHold, "OFF"), ""},

		"a marker that overwrites":   {"nullx", "null:a", same, "@null"},
		"that without --delete":      {"nullx 2x", "null:a", unconfirmed, ""},
		"that in a dry run":          {"nullx", "null:a", dryRun, ""},
		"one that replaces a marker": {"nullx:b", "nullx:a", unconfirmed, "@null"},
		"one before the deletion":    {"1x nullx", "null:a", unconfirmed, "@null"},
		"two markers":                {"1x 2x", "", same, "@ @1"},
		"an expiry only in ringbin":  {"1", "1 expiry", unconfirmed, "expiry@" + meta.OriginExpiry},
		"a marker that only hides":   {"1 2x", "1", unconfirmed, "@1"},
	} {
		r := newImportRig(t)
		c.change(r)

		err := r.newKeyImport(historyOf(c.source, c.ringbin)).attempt(t.Context(), false)
		if got := strings.Join(r.ringbin.deleted, " "); got != c.deleted {
			t.Errorf("%s: deleted %q, want %q: %v", name, got, c.deleted, err)
		}
	}
}

func TestSilentSourceConfirmsNoDeletion(t *testing.T) {
	t.Parallel()
	if err := checkMeansDeleted(client.ErrTimeout); !errors.Is(err, client.ErrTimeout) {
		t.Error(err)
	}
}

func TestFailedUpdateLeavesAKeyOutdated(t *testing.T) {
	t.Parallel()
	r := newImportRig(t)
	r.comparesAll = true
	r.from = &damagedSource{err: skipItemError("damaged")}
	if err := r.importKey(t.Context(), historyOf("1", "1")); err != nil || r.outdated.Load() == nil {
		t.Errorf("the key counts as up to date: %v", err)
	}
}

func TestDeleteMarkerIsNeverSkipped(t *testing.T) {
	t.Parallel()
	r := newImportRig(t)
	r.accepted.Objects = []string{"photos/k"}
	r.source.status = http.StatusOK
	r.ringbin = fakeBucket{status: http.StatusForbidden, readOnly: true}
	if err := r.newKeyImport(historyOf("1x", "")).attempt(t.Context(), false); err == nil {
		t.Error("the marker was skipped")
	}
}

func TestOnlyConfirmedVersionsAreDeleted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		confirmed, relisted string
		deleted             int
		outdated            bool
	}{
		"unchanged":            {"1 2", "1 2", 2, false},
		"a later one as well":  {"1", "1 2", 1, true},
		"an older one as well": {"2", "1 2", 0, true},
		"another origin":       {"null:a", "null:b", 0, true},
	} {
		r := newImportRig(t)
		k := r.newKeyImport(historyOf("", c.confirmed))
		k.change = r.comparer.compare(historyOf("", c.relisted))

		err := k.attempt(t.Context(), false)
		if err != nil || len(r.ringbin.deleted) != c.deleted || k.isOutdated(nil) != c.outdated {
			t.Errorf("%s: deleted %q; outdated: %t; %v", name, r.ringbin.deleted, k.isOutdated(nil), err)
		}
	}
}

func TestDeletionsNeedAConfirmation(t *testing.T) {
	t.Parallel()
	declined := errors.New("declined")
	for name, c := range map[string]struct {
		change func(*importRun)
		want   error
	}{
		"one deletion":     {func(*importRun) {}, declined},
		"none":             {func(im *importRun) { im.report.Plan[1].Deletions = 0 }, nil},
		"without --delete": {func(im *importRun) { im.Delete = false }, nil},
		"a dry run":        {func(im *importRun) { im.DryRun = true }, nil},
	} {
		im := newImportRig(t).importRun
		im.ConfirmDeletions = func([]BucketPlan) error { return declined }
		im.report.Plan = []BucketPlan{{}, {Deletions: 1}}
		c.change(im)
		if err := im.prepareRun(nil); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// changingSource fails every listing of a key.
type changingSource struct {
	bucketSource

	listings int
}

func (s *changingSource) listKey(context.Context, string) ([]version, error) {
	s.listings++
	return nil, errChanged
}

func TestWhenAKeyIsListedAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		source, ringbin           string
		split, keeps, stillServed bool
		listings                  int
		outdated                  bool
	}{
		"a deletion":                {ringbin: "1"},
		"that of a marker":          {ringbin: "1x", listings: attemptsMax, outdated: true},
		"that without --delete":     {ringbin: "1x", keeps: true, outdated: true},
		"a marker that is left out": {source: "nullx", ringbin: "null:a", keeps: true, outdated: true},
		"a failed attempt":          {ringbin: "1", stillServed: true, listings: attemptsMax - 1, outdated: true},
		"one that has written":      {source: "2x", ringbin: "1", stillServed: true, listings: relistsMax - 1, outdated: true},
		"a conflict":                {source: "1:a", ringbin: "+1:b", outdated: true},
		"nothing to delete":         {source: "1", ringbin: "1", keeps: true},
		"a new key":                 {source: "1x"},
		"one across pages":          {source: "1x", split: true, listings: attemptsMax},
		"an old key across pages":   {source: "1x", ringbin: "1x", split: true},
	} {
		r := newImportRig(t)
		from := &changingSource{}
		r.from = from
		r.Delete = !c.keeps
		if c.stillServed {
			r.source.status = http.StatusOK
		}
		h := historyOf(c.source, c.ringbin)
		if c.split {
			h.source[0].Split = true
		}

		err := r.importKey(t.Context(), h)
		if outdated := r.outdated.Load() != nil; err != nil || from.listings != c.listings || outdated != c.outdated {
			t.Errorf("%s: %d listings; outdated: %t; %v", name, from.listings, outdated, err)
		}
	}
}

// damagedSource fails every read.
type damagedSource struct {
	bucketSource

	err   error
	reads int
}

func (s *damagedSource) stat(context.Context, version) (http.Header, error) {
	s.reads++
	return nil, s.err
}

func TestWhichVersionsAreSkipped(t *testing.T) {
	t.Parallel()
	damaged := skipItemError("damaged")
	old := Losses{Versions: true}
	named := func(object string) Losses { return Losses{Objects: []string{object}} }
	for name, c := range map[string]struct {
		accepted           Losses
		err                error
		latest, refusesAll bool
		reads              int
		skipped            bool
	}{
		"an old version":         {accepted: old, err: damaged, reads: 1, skipped: true},
		"after all attempts":     {accepted: old, err: errMismatch, reads: attemptsMax, skipped: true},
		"not accepted":           {err: damaged, reads: 1},
		"fixable":                {accepted: old, err: errChanged, reads: 1},
		"not about the version":  {accepted: old, err: client.ErrTimeout, reads: 1},
		"the source refuses all": {accepted: old, err: damaged, refusesAll: true, reads: 1},
		"the current version":    {accepted: old, err: damaged, latest: true, reads: 1},
		"its key is named":       {accepted: named("photos/key"), err: damaged, latest: true, reads: 1, skipped: true},
		"its prefix is named":    {accepted: named("photos/k*"), err: damaged, latest: true, reads: 1, skipped: true},
		"a shorter key is named": {accepted: named("photos/k"), err: damaged, latest: true, reads: 1},
		"another bucket":         {accepted: named("other/*"), err: damaged, latest: true, reads: 1},
	} {
		r := newImportRig(t)
		from := &damagedSource{err: c.err}
		r.from = from
		r.accepted.Losses = c.accepted
		if !c.refusesAll {
			r.source.status = http.StatusOK
		}

		k := r.newKeyImport(history{})
		copied, err := k.copyOrSkip(t.Context(), version{Key: "key", ID: "1", ETag: "a-2", Latest: c.latest}, "")
		if copied || (err == nil) != c.skipped || (len(k.lost) == 1) != c.skipped || from.reads != c.reads {
			t.Errorf("%s: %d reads; lost: %v; %v", name, from.reads, k.lost, err)
		}
	}
}

func TestWhenALostVersionHidesEarlierOnes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		versioning, ringbin string
		frozen, hides       bool
	}{
		"with versioning":        {"enabled", "1", false, true},
		"the marker would erase": {"", "1", false, false},
		"perhaps a client's":     {"enabled", "1", true, false},
		"written by this run":    {"enabled", "", true, true},
	} {
		r := newImportRig(t)
		r.has["versioning"] = c.versioning
		r.frozen = c.frozen

		err := r.newKeyImport(historyOf("1 2", c.ringbin)).hideEarlierState(t.Context(), version{Key: "k"}, "1")
		if err != nil || (r.ringbin.deleted != nil) != c.hides || (r.outdated.Load() == nil) != c.hides {
			t.Errorf("%s: deleted %q: %v", name, r.ringbin.deleted, err)
		}
	}
}

func TestOnlyInternalErrorsAreRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for status, want := range map[int]int{http.StatusOK: 1, http.StatusForbidden: 1, http.StatusInternalServerError: attemptsMax} {
			r := newImportRig(t)
			r.source.status = status
			if _, _, err := r.server.call(t.Context(), client.Request{Path: "/"}); r.source.reads != want {
				t.Errorf("status %d: %d requests: %v", status, r.source.reads, err)
			}
		}
	})
}
