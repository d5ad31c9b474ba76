package api

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/testenv"
)

// People choose a folder, drop files, and learn why one of them was refused. The others are stored.
func TestPeopleUploadFiles(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	b := bucketDesk{desk: r.desk, cookie: r.login("hashbin"), page: "/dashboard/buckets/photos"}
	b.fill(303, "/dashboard/buckets", "do", "create", "name", "photos")
	dir := t.TempDir()
	for _, name := range []string{"trip/Größe 100%.txt", "trip/day 1/a.txt"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte("text of "+name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r.logIn()
	r.open(b.page + "?folder=2026/")
	r.until("the script", `document.getElementById("drop").hidden === false`)
	r.eval(`document.querySelector("#upload [name=file]").webkitdirectory = true`)
	r.do("choose a folder", chromedp.SetUploadFiles(`#upload [name=file]`, []string{filepath.Join(dir, "trip")}))
	r.until("the folder", `[...document.querySelectorAll("tbody th")].some((e) => e.textContent.includes("trip/"))`)
	b.has("2026/trip/Größe 100%.txt", "text of trip/Größe 100%.txt")
	b.has("2026/trip/day 1/a.txt", "text of trip/day 1/a.txt")

	b.put("2026/taken.txt", "first")
	r.until("the script", `document.getElementById("drop").hidden === false`)
	r.eval(`(() => {
		const data = new DataTransfer();
		for (const name of ["taken.txt", "50% off, now\n.txt"]) data.items.add(new File(["dropped"], name));
		document.body.dispatchEvent(new DragEvent("drop", {dataTransfer: data, bubbles: true, cancelable: true}));
	})()`)
	r.until("the refusal", `document.getElementById("sum").textContent.startsWith("1 of 2") && document.getElementById("sending").textContent.includes("A file with this name already exists")`)
	b.has("2026/taken.txt", "first")
	b.has("2026/50% off, now\n.txt", "dropped")
	r.do("replace it", chromedp.Click(`[name=replace]`), chromedp.Click(`#sending .again`))
	r.until("both files", `!document.querySelector("#sending li") && document.querySelector("table").textContent.includes("taken.txt")`)
	b.has("2026/taken.txt", "dropped")

	r.do("tick", chromedp.Click(`[aria-label="Select taken.txt"]`), chromedp.Click(`.picked summary`))
	r.eval(`document.getElementById("to").value = "new name.txt"`)
	r.do("rename with the Enter key", chromedp.SendKeys("#to", "\r"))
	r.until("the new name", `document.querySelector("table").textContent.includes("new name.txt")`)
	b.has("2026/new name.txt", "dropped")
	r.do("get a link", chromedp.Click(`[aria-label="Copy link to new name.txt"]`), chromedp.WaitVisible(".notice [data-copy]"))
	if a := request(t, http.MethodGet, r.eval(`document.querySelector(".notice [data-copy]").dataset.copy`), ""); a.body != "dropped" {
		t.Errorf("the link gives %d %s", a.status, a.body)
	}
	r.open(b.page + "?folder=2026/")
	r.do("tick all and delete", chromedp.Click("#all"), chromedp.Click(`[value="review"]`), chromedp.Click(`[value="drop"]`))
	r.until("nothing", `document.querySelector("main").textContent.includes("No files yet")`)
	for _, complaint := range r.complaints.Take() {
		if !strings.Contains(complaint, "412") { // the refusal
			t.Error(complaint)
		}
	}
}
