package transfer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
	"ringbin/storage"
)

// expiry is that of the files in a directory.
var expiry = time.Now().Add(100 * 24 * time.Hour)

// exportOf makes one pass over a source with some files, whose content is given by their names.
func exportOf(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	r := newRun(Options{Dir: dir})
	_, err := r.exportIntoDir(header{}, true, func() (err error) {
		for name, content := range files {
			cid := storage.SumCID([]byte(content))
			e := entry{Item: transfer.Item{Kind: kindFile, ID: cid.String(), Name: name, CID: cid, Expires: expiry}}
			if strings.HasSuffix(name, "/") {
				err = r.exportFolder(e)
			} else {
				err = r.dir.saveContent(e, strings.NewReader(content), nil)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestLaterExportKeepsFiles: what only the disk still has is neither replaced nor in the way.
func TestLaterExportKeepsFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	exportOf(t, dir, map[string]string{"again": "old", "file": "old", "folder/a": "old", "empty/": ""})
	exportOf(t, dir, nil)
	exportOf(t, dir, map[string]string{"again": "new", "file/a": "new", "folder": "new", "empty": "new"})
	d, err := openExportDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer d.close()
	for name, want := range map[string]string{
		"again": "old", "file": "old", "folder/a": "old", "again (2)": "new", "file (2)/a": "new", "folder (2)": "new", "empty (2)": "new",
	} {
		if got, err := d.root.ReadFile("files/" + name); string(got) != want {
			t.Errorf("%s has %q, want %q: %v", name, got, want, err)
		}
	}
}

// newHost is the account into which a test imports.
type newHost struct {
	has      []map[string]any // its uploads, each with a name
	quota    string
	nameless bool // the cluster keeps no names

	months []string // of the uploads that came
}

func (h *newHost) respond(w http.ResponseWriter, r *http.Request, _ int) {
	switch query := r.URL.Query(); {
	case r.Method == http.MethodPost:
		days, _ := strconv.Atoi(r.Header.Get("X-Retention-Days"))
		h.months = append(h.months, strconv.Itoa(days/monthDays))
		if h.nameless {
			query.Del("filename")
		}
		fmt.Fprintf(w, `{"filename":%q}`, query.Get("filename"))
	case r.URL.Path == "/api/quota":
		fmt.Fprintf(w, `{"price_cents_per_gib_month":3,"quotas":[%s]}`, cmp.Or(h.quota, `{"bytes":9999,"items":99}`))
	case r.URL.Path == "/api/balance":
		fmt.Fprint(w, `{"balance_cents":100}`)
	default:
		_ = json.NewEncoder(w).Encode(map[string]any{"items": h.has})
	}
}

func (h *newHost) imports(t *testing.T, files map[string]string) (Report, error) {
	t.Helper()
	dir := t.TempDir()
	exportOf(t, dir, files)
	return h.importsDir(t, dir)
}

func (h *newHost) importsDir(t *testing.T, dir string) (Report, error) {
	t.Helper()
	c, err := client.New([]string{"http://new.example"}, "key", 10*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	s := &service{respond: h.respond}
	return Import(t.Context(), ImportOptions{Options: Options{Dir: dir, Client: c.Through(func(http.RoundTripper) http.RoundTripper { return s })}})
}

// paidFor is too long for a CID to contain it.
var paidFor = strings.Repeat("paid for ", 10)

// TestImportOfRenewedFile: the file is imported even after its exported expiry, and the report says that its renewal is not.
func TestImportOfRenewedFile(t *testing.T) {
	t.Parallel()
	r := newRun(Options{Dir: t.TempDir()})
	cid := storage.SumCID([]byte(paidFor))
	e := entry{Item: transfer.Item{Kind: kindFile, ID: cid.String(), CID: cid, Expires: time.Now().AddDate(-1, 0, 0)}, RenewalDays: 360}
	if _, err := r.exportIntoDir(header{}, true, func() error { return r.dir.saveContent(e, strings.NewReader(paidFor), nil) }); err != nil {
		t.Fatal(err)
	}

	h := &newHost{}
	report, err := h.importsDir(t, r.Dir)
	if err != nil || fmt.Sprint(h.months) != "[1]" || !strings.Contains(fmt.Sprint(report.Remarks), "renewal is not imported") {
		t.Errorf("uploads for %v months, remarks %q: %v", h.months, report.Remarks, err)
	}
}

// TestImportPaysOnce: content that the account keeps long enough under another name buys no more time.
func TestImportPaysOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, months string
		longer       time.Duration
	}{{"", "[]", time.Hour}, {"second", "[1]", time.Hour}, {"", "[4]", -48 * time.Hour}, {"second", "[4]", -48 * time.Hour}} {
		h := &newHost{has: []map[string]any{{"cid": storage.SumCID([]byte(paidFor)), "filename": "first", "expires": expiry.Add(c.longer)}}}
		if _, err := h.imports(t, map[string]string{c.name: paidFor}); err != nil || fmt.Sprint(h.months) != c.months {
			t.Errorf("%+v: uploads for %v months: %v", c, h.months, err)
		}
	}
}

func TestImportReportsALostName(t *testing.T) {
	t.Parallel()
	report, err := (&newHost{nameless: true}).imports(t, map[string]string{"a": "named", "": "not named"})
	wantCounts(t, report, err, Count{Kind: kindFile, Copied: 1, LeftOut: 1})
}

// TestImportCountsNamesAsFree: only the first name of a file that is paid for is outside the free quota.
func TestImportCountsNamesAsFree(t *testing.T) {
	t.Parallel()
	h := &newHost{quota: `{"setting":"free_quota_bytes","free_only":true,"bytes":1024,"items":1}`}
	_, err := h.imports(t, map[string]string{"a": paidFor, "b": paidFor, "c": paidFor})
	if err == nil || !strings.Contains(err.Error(), "1 items left, but the migration needs 2") || h.months != nil {
		t.Errorf("after %d uploads: %v", len(h.months), err)
	}
}
