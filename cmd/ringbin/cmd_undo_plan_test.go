package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node"
	"ringbin/node/service/undo"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// undoStep sends one request to POST /api/undo.
func (h *host) undoStep(wantStatus int, body string) (step undo.Step) {
	h.t.Helper()
	a := h.ask("hashbin", "POST /api/undo", body, "Content-Type", "application/json")
	if err := json.Unmarshal([]byte(a.Body), &step); err != nil || a.Status != wantStatus {
		h.t.Fatalf("%s: %d %s, want %d", body, a.Status, a.Body, wantStatus)
	}
	return step
}

// followUndo sends a request and its continuations.
func (h *host) followUndo(r *undo.Request) (total undo.Tally) {
	h.t.Helper()
	for r != nil {
		body, err := json.Marshal(r)
		if err != nil {
			h.t.Fatal(err)
		}
		step := h.undoStep(http.StatusOK, string(body))
		total.Add(step.Tally)
		r = step.Next
	}
	return total
}

const sinceLongAgo = `"since":"2020-01-01T00:00:00Z"`

func TestUndoPlanCountsOnlyContentThatExists(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	testenv.Long(t)
	h := &followedHost{target: filepath.Join(t.TempDir(), "backup"), c: testcluster.Start(t, 1, testcluster.Options{})}
	h.host = hostOf(t, h.c, 100)
	h.access = []string{"--cluster-secret-file=" + h.fileWith(string(h.c.Config(0).Secret))}
	for _, bucket := range []string{"/docs", "/gone"} {
		h.must("s3", "PUT "+bucket, "")
		h.must("s3", "PUT "+bucket+"/absent", long(bucket))
		h.must("s3", "PUT "+bucket+"/copy", long("kept"))
		for _, name := range []string{"/absent", "/copy"} {
			h.must("s3", "DELETE "+bucket+name, "")
		}
	}
	h.must("s3", "PUT /docs/kept", long("kept"))
	h.must("s3", "DELETE /gone", "")
	h.undo(exitcode.OK, "--since 1h --dry-run", "to restore 4")
	h.operate("backup", "create", h.target)

	h.withRestored(momentNow(), func(restored *host) {
		restored.user = []string{"--url=" + restored.url, "--key=" + h.keys["hashbin"]}
		restored.undo(exitcode.OK, "--since 1h --dry-run", "to restore 2", "restores s3://docs/copy", "restores s3://gone/copy",
			"skipped s3://docs/absent: no node has its content", "skipped s3://gone/absent: no node has its content")
		restored.undo(exitcode.Failed, "--since 1h --yes", "restored 2", "2 names were not restored")
	})
}

func TestUndoPlanAsksForParts(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	testenv.Long(t)
	c := testcluster.Start(t, 1, testcluster.Options{})
	h := hostOf(t, c, 100)
	h.must("s3", "PUT /docs", "")
	h.putInParts("/docs/parts", []int{1, 2})
	h.must("s3", "DELETE /docs/parts", "")
	h.undo(exitcode.OK, "docs --last --dry-run", "to restore 1")

	c.WipeBlobs(0)
	c.Restart(0)
	c.WaitLeader()
	h.undo(exitcode.OK, "docs --last --dry-run", "to restore 0", "skipped s3://docs/parts: no node has its content")
}

func TestUndoOfBucketRevertsNoOther(t *testing.T) {
	t.Parallel()
	for _, level := range []meta.Level{meta.Level7, meta.Level8} {
		c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, c *node.Config) { c.Level = &level }})
		h := hostOf(t, c, 100)
		h.operate("settings", "set", "undo=true")
		request := func(name, as string) string {
			return fmt.Sprintf(`{"place":"buckets",%s,"name":%q,"as":%q}`, sinceLongAgo, name, as)
		}

		h.must("s3", "PUT /office", "")
		h.undoStep(http.StatusNotFound, request("never-existed", "office"))
		h.undoStep(http.StatusNotFound, request("office", ""))

		h.must("s3", "PUT /office/report", "draft")
		h.must("s3", "DELETE /office/report", "")
		h.must("s3", "DELETE /office", "")
		h.undo(exitcode.OK, "office --last --yes", "restored 1")
		h.undoStep(http.StatusNotFound, request("never-existed", "office"))

		// A repetition continues with the objects of the deleted bucket, and leaves later changes alone.
		momentNow()
		h.must("s3", "PUT /office/later", "first")
		h.must("s3", "PUT /office/later", "second")
		same(t, "unchanged", h.followUndo(h.undoStep(http.StatusOK, request("office", "")).Next), undo.Tally{Unchanged: 1})
		h.wantObject("/office/later", "second")

		if level == meta.Level8 {
			h.must("s3", "PUT /shop", "")
			h.must("s3", "DELETE /shop", "")
			same(t, "buckets", h.undoStep(http.StatusOK, request("shop", "store")).Buckets, int64(1))
			same(t, "repeated", h.undoStep(http.StatusOK, request("shop", "store")).Next.Bucket, "store")
			h.undoStep(http.StatusNotFound, request("store", ""))
		}
	}
}

func TestUndoAppliesOnlyItsPlan(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	h.must("s3", "PUT /docs", "")
	for _, name := range []string{"a", "b", "c", "d"} {
		h.must("s3", "PUT /docs/"+name, "old")
	}
	for _, name := range []string{"a", "b", "d"} {
		h.must("s3", "DELETE /docs/"+name, "")
	}
	plan := h.undoStep(http.StatusOK, `{"place":"objects","bucket":"docs","dry_run":true,"replace_newer":true,`+sinceLongAgo+`}`)

	h.must("s3", "PUT /docs/b", "new")
	h.must("s3", "PUT /docs/c", "new")
	h.undo(exitcode.OK, "docs/d --last --forget --yes")
	same(t, "result", h.followUndo(plan.Apply), undo.Tally{Restored: 1, Bytes: 3, Missing: 1})
	h.wantObject("/docs/b", "new")
	h.wantObject("/docs/c", "new")
}

func TestUndoCommandNamesAndChoosesItems(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	h.must("s3", "PUT /site", "")
	h.must("s3", "PUT /site?policy", `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::site/www/*"}}`)
	names := []string{"www/salaries.csv"}
	for i := range namesInPlan + 2 {
		names = append(names, fmt.Sprintf("a/%02d", i))
	}
	for _, name := range names {
		h.must("s3", "PUT /site/"+name, "text")
		h.must("s3", "DELETE /site/"+name, "")
	}
	h.undo(exitcode.Usage, "site --since 1h", "public 1", "restores s3://site/www/salaries.csv, which will be public", "restores 2 more", "!a/21")
	h.undo(exitcode.OK, "site site/a/ --since 1h --dry-run", "to restore 23", "restores s3://site/a/21")

	h.undo(exitcode.NotFound, "site/a/00 site/a/xx --last --yes", `for "site/a/xx"`)
	h.undo(exitcode.OK, "site/a/00 site/a/05 --last --yes", "restored 2")
	same(t, "the other file", h.ask("s3", "GET /site/a/01", "").Status, http.StatusNotFound)

	for _, text := range []string{"draft", "the good one", "bad", "worse"} {
		momentNow()
		h.must("s3", "PUT /site/report", text)
	}
	h.undo(exitcode.OK, "site --since 1h --dry-run", "changed repeatedly 1")
	_, list, _ := failing(slices.Concat([]string{"undo", "site/report"}, h.user)...)
	for line := range strings.Lines(list) {
		if strings.Contains(line, " 12 B ") {
			h.undo(exitcode.OK, "site/report --replace-newer --yes --since "+strings.Fields(line)[0], "restored 1")
		}
	}
	h.wantObject("/site/report", "the good one")
}

func TestUndoCommandReadsLinksAndShowsNearestChanges(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	h.must("s3", "PUT /pics", "")
	for _, name := range []string{"Trip/IMG_1.JPG", "Trip/Cafe%CC%81.JPG", "other"} {
		h.must("s3", "PUT /pics/"+name, "text")
		h.must("s3", "DELETE /pics/"+name, "")
	}
	note, short := h.addNote("content=text")
	h.must("pastewizard", "POST /api/v1/paste_delete.php", "hash="+note, "Content-Type", "application/x-www-form-urlencoded")
	bin := h.must("jsonbin", "POST /v3/b", `{"a":1}`, "Content-Type", "application/json")("metadata", "id")
	h.must("jsonbin", "DELETE /v3/b/"+bin, "")
	for _, text := range []string{"first", "second"} {
		h.must("hashbin", "POST /api/content?retention_months=1&filename=thesis.txt", long(text))
	}

	for what, want := range map[string]string{
		h.url + "/pics/Trip/IMG_1.JPG?X-Amz-Expires=60":     "restores s3://pics/Trip/IMG_1.JPG",
		"<https://pics.s3.example.com/Trip/Cafe%CC%81.JPG>": "restores s3://pics/Trip/Cafe",
		h.url + "/dashboard/buckets/pics/file?key=other":    "restores s3://pics/other",
		h.url + "/dashboard/buckets/pics?folder=Trip%2F":    "to restore 2",
		"rb:pics/Trip":                "to restore 2",
		h.url + short:                 "restores pastes: " + note,
		h.url + "/p/" + note + "/raw": "restores pastes: " + note,
		h.url + "/v3/b/" + bin + "/2": "restores bins: " + bin,
		"thesis.txt":                  "replaces uploads: thesis.txt",
	} {
		h.undo(exitcode.OK, what+" --last --dry-run", want)
	}
	h.undo(exitcode.Usage, h.url+"/u/abcd --last", "short link, whose deletion is final")

	for what, want := range map[string]string{
		"pics/trip/":              "s3://pics/Trip/IMG_1.JPG",
		"pics/Trip/*.JPG":         "s3://pics/Trip/IMG_1.JPG",
		"pics/Trip/Caf\u00e9.JPG": "s3://pics/Trip/Cafe\u0301.JPG",
		"mc/pics/Trip/IMG_1.JPG":  "s3://pics/Trip/IMG_1.JPG",
		"Thesis":                  "thesis.txt",
	} {
		h.undo(exitcode.NotFound, what+" --last --yes", "the nearest changes", want, "!pics/other", "!--from-backup")
	}
}
