package api

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

func TestBucketFormsSayWhetherTheyChangedAnything(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)
	b.put("docs/", "")
	b.put("docs/a", "x")
	b.put("own", "x", meta.ObjectProperties{Access: meta.AccessPublic, AnyHost: true})
	b.shows(b.page, "photos: 2 files", "anyone can read its 2 files (docs/a, own)")

	settings, folder := b.page+"/settings", b.page+"?folder=docs/"
	for _, c := range []struct {
		path, action, first, again string
		edits                      []string
	}{
		{b.page, "open", "Made photos public", "was public already", nil},
		{b.page, "close", "Made photos private. Anyone can still read 1 file because of an ACL or the bucket policy: own", "was private already", nil},
		{folder, "share", "Made docs/ public", "was public already", nil},
		{folder, "unshare", "Stopped sharing docs/", "docs/ was not shared", nil},
		{settings, "keep", "Enabled versioning", "was enabled already", nil},
		{settings, "replace", "Suspended versioning", "was not enabled", nil},
		{settings, "keep", "Enabled versioning", "was enabled already", nil},
		{settings, "locks", "Enabled object lock", "was enabled already", nil},
		{settings, "undo-off", "Turned off undo", "was off already", nil},
		{settings, "quota", "Set the quota of photos to 1 GiB", "was not changed", []string{"quota", "1GiB"}},
		{settings, "add", "bob@example.com can now read photos", "could already read", []string{"who", "bob@example.com", "role", "read"}},
		{settings, "role", "bob@example.com can now read, upload", "could already read, upload", nil},
		{settings, "remove", "Removed bob@example.com", "is not a member", nil},
		{b.page + "/versions?file=own", "lock", "Locked own from", "has this lock already", []string{"until", time.Now().AddDate(0, 0, 3).Format(time.DateOnly)}},
	} {
		form := b.openForm(c.path, c.action)
		form.send(c.first, c.edits...)
		form.send(c.again)
	}
}

func TestOlderBucketPagesRevertNothing(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	settings := b.page + "/settings"

	b.setLifecycle(expiryRule("logs", "a/", 30))
	rule := b.editLinks("lifecycle")[0]
	days, prefix, deletion := b.openForm(rule, "save"), b.openForm(rule, "save"), b.openForm(rule, "delete")
	b.setLifecycle(expiryRule("logs", "b/", 30))
	prefix.send("“Prefix” was changed to “b/”", "prefix", "c/")
	deletion.send("Nothing was done")
	days.send("Saved the lifecycle rule logs", "days", "60")
	if got := b.s3(http.MethodGet, "?lifecycle", ""); !strings.Contains(got, expiryRule("logs", "b/", 60)) {
		t.Errorf("the rules are %s", got)
	}

	b.openForm(b.page+"/cors", "save").send("Saved the CORS rule", "origins", "https://a.example", "methods", "PUT")
	age := b.openForm(b.editLinks("cors")[0], "save")
	b.openForm(b.editLinks("cors")[0], "save").send("Methods: GET.", "methods", "GET")
	age.send("Methods: GET. Preflight cache time: 60 s", "max_age", "60")

	quota, policy := b.openForm(settings, "quota"), b.openForm(b.page+"/policy", "policy")
	b.openForm(settings, "quota").send("Set the quota", "quota", "1GiB")
	b.openForm(b.page+"?folder=docs/", "share").send("Made docs/ public")
	quota.send("of its 1 GiB quota")
	policy.send("photos/docs/*")
	policy.send("Nothing was saved. The policy was changed", "policy", "{}")

	b.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)
	b.openForm(settings, "add").send("can now read", "who", "bob@example.com", "role", "read")
	role := b.openForm(settings, "role")
	b.openForm(settings, "remove").send("Removed bob")
	role.send("is not a member any more")
	b.shows(settings, "!bob@example.com")

	publish := b.openForm(b.page, "open")
	b.openForm(b.page, "delete").send("Deleted the bucket photos")
	b.fill(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", "photos")
	publish.send("Nothing was done")
}

func TestUndeleteOfFolderLeavesEarlierDeletions(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	b := newBucketDesk(t, func(c *node.Config) {
		c.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		c.Monotonic = c.Clock
	})
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	for _, key := range []string{"docs/draft", "docs/a", "docs/sub/b"} {
		b.put(key, "text")
	}
	b.fill(http.StatusSeeOther, b.page+"?folder=docs/", "do", "share")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "docs/draft")
	ahead.Store(int64(10 * time.Second))
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "docs/")

	plan := b.page + "/undelete?folder=docs/"
	b.shows(plan, "2 files (8 bytes)", "docs/a, docs/sub/b", "docs/draft", "return private")
	form := b.openForm(plan, "undelete")
	form.send("Undeleted 2 files in photos/docs/. Nothing became public")
	form.send("are back already")
	b.has("docs/sub/b", "text")
	b.has("docs/draft", "")

	form = b.openForm(plan, "undelete")
	b.fill(http.StatusSeeOther, b.page, "do", "open")
	form.send("Anyone could read 1 of the deleted files")
	b.has("docs/draft", "")
	b.openForm(plan, "undelete").send("Anyone can read 1 of them")
}

func TestErasingOldVersionsKeepsFilesAsTheyAre(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("d/kept", "0")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "locks")
	for _, key := range []string{"d/kept", "d/sub/gone", "d/locked", "other"} {
		b.put(key, "1")
		b.put(key, "2")
	}
	b.fill(http.StatusSeeOther, b.page+"/versions", "do", "lock", "key", "d/locked", "version", b.ids("d/locked")[1], "until", time.Now().AddDate(0, 0, 3).Format(time.DateOnly))
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "d/sub/gone")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "d/locked")

	plan := b.page + "/erase?folder=d/"
	b.shows(plan, "5 old versions (5 bytes)", "1 deleted file: d/sub/gone", "1 locked version is kept")
	b.fill(http.StatusBadRequest, plan, "do", "erase")
	stale := b.openForm(plan, "erase")
	b.put("d/kept", "3")
	stale.send("Nothing was done")

	form := b.openForm(plan, "erase")
	form.send("Permanently deleted 6 old versions in photos/d/")
	form.send("has no old versions that can be deleted")
	b.has("d/kept", "3")
	b.has("d/locked", "")
	for key, want := range map[string]int{"d/kept": 1, "d/sub/gone": 0, "d/locked": 2, "other": 2} {
		if ids := b.ids(key); len(ids) != want {
			t.Errorf("%s has the versions %q, want %d", key, ids, want)
		}
	}
}

func TestOlderPageDoesNotEraseTheCurrentVersion(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("a", "text")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "a")

	erase := b.openForm(b.page+"/versions", "erase")
	b.openForm(b.page+"/versions", "undelete").send("Undeleted a. This is its version from")
	erase.send("is the current version")
	b.has("a", "text")
}

func TestEmptiedVersionedBucketLeadsToItsDeletion(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("a", "text")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "a")

	b.shows(b.page, "cannot be deleted yet", "Review old versions")
	b.openForm(b.page+"/erase", "erase").send("Permanently deleted 1 old version")
	b.openForm(b.page, "delete").send("Deleted the bucket photos")
}

func TestPagesOfFilesAndVersionsCoverEverything(t *testing.T) {
	t.Parallel()
	const files = 105
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	for i := range files {
		b.put(fmt.Sprintf(" d/file%03d ", i), "x")
	}

	next, name := regexp.MustCompile(`href="([^"]*)" rel="next"`), regexp.MustCompile(`>(?: d/)?(file\d+) </a>`)
	for _, first := range []string{"?folder=+d/", "?q=file", "?folder=+d/&sort=size", "/versions?folder=+d/"} {
		var seen int
		for link := []string{"", b.page + first}; link != nil; {
			page := b.get(html.UnescapeString(link[1]), b.cookie).body
			seen += len(name.FindAllString(page, -1))
			link = next.FindStringSubmatch(page)
		}
		if seen != files {
			t.Errorf("%s lists %d files, want %d", first, seen, files)
		}
	}
	b.shows(b.page+"?q=file", "105 in total")
}

func TestOldVersionsCanBeFoundAndPreviewed(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("a", "the first text")
	b.put("a", "the second text")
	if page := b.get(b.page+"/file?key=a", b.cookie).body; !strings.Contains(page, b.page+"/versions?file=a") {
		t.Errorf("without versioning, no link leads to the file's changes: %s", page)
	}

	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("a", "the third text")
	b.shows(b.page+"/file?key=a&version="+b.ids("a")[1], "the second text", "This is the version from", "!Rename", "!Create a link")
}

func TestErasingManyVersionsTakesSeveralSteps(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	var names []meta.ObjectDeletion
	for i := range 1000 {
		names = append(names, meta.ObjectDeletion{Key: fmt.Sprintf("f%04d", i)})
	}
	const atLimit = "f0833" // the first step ends among the markers above its content
	b.put(atLimit, "text")
	for range 12 {
		if _, err := b.n.Service().Objects.DeleteMany(t.Context(), b.caller(b.cookie), "photos", names, objects.Condition{}); err != nil {
			t.Fatal(err)
		}
	}

	b.openForm(b.page+"/erase", "erase").send("There are more to review")
	b.has(atLimit, "")
	b.openForm(b.page+"/erase?after=f0832", "erase").send("Permanently deleted 1 old version")
	if ids := b.ids(""); len(ids) != 0 {
		t.Errorf("%d versions are left", len(ids))
	}
}
