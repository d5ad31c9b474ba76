package api

import (
	"bytes"
	"fmt"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// pay sends the form for a paid upload. The fields come before the file, which is left out if it is empty.
func (d *desk) pay(cookie, file string, fields ...string) response {
	d.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for i := 0; i < len(fields); i += 2 {
		if err := w.WriteField(fields[i], fields[i+1]); err != nil {
			d.t.Fatal(err)
		}
	}
	if file != "" {
		part, err := w.CreateFormFile("file", "film.bin")
		if err == nil {
			_, err = part.Write([]byte(file))
		}
		if err != nil {
			d.t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		d.t.Fatal(err)
	}
	return d.send(http.MethodPost, "/dashboard/upload", w.FormDataContentType(), body.String(), cookie)
}

func (d *desk) balance() int64 {
	d.t.Helper()
	a, err := d.n.Service().Accounts.ByID(d.account)
	if err != nil {
		d.t.Fatal(err)
	}
	return a.BalanceCents
}

// dearPrice makes a KiB cost one cent for 30 days.
const dearPrice = `"price_cents_per_gib_month":1048576`

// The form for uploads charges what the page has shown, once, and nothing for a form that it refuses.
func TestPaidUploadByForm(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.set(`{"max_upload_bytes":500000,` + dearPrice + `}`)
	ann, file := d.login("hashbin"), strings.Repeat("f", 10<<10)
	for _, tt := range []struct {
		name, cookie, file string
		fields             []string
		status             int
		text               string
		cents              int64
	}{
		{"nobody", "", file, []string{"days", "30"}, 403, "log in again", 0},
		{"a login that can't pay", d.login("paste69"), file, []string{"days", "30"}, 403, "does not have permission", 0},
		{"no file", ann, "", []string{"days", "30"}, 400, "file must be a file", 0},
		{"no days", ann, file, nil, 400, "days must be sent before the file", 0},
		{"other days", ann, file, []string{"days", "7"}, 400, "days must be 30, 90 or 360", 0},
		{"no price", ann, file, []string{"days", "30", "cents", "-1"}, 400, "cents must be", 0},
		{"too large", ann, strings.Repeat("f", 500_001), []string{"days", "30"}, 413, "Too large", 0},
		{"too dear", ann, strings.Repeat("f", 400<<10), []string{"days", "360"}, 402, "balance is too low", 0},
		{"the price has risen", ann, file, []string{"days", "90", "cents", "29"}, 409, "The price has increased", 0},
		{"as shown", ann, file, []string{"days", "90", "cents", "30", "call", "one"}, 303, "", 30},
		{"a second try", ann, file, []string{"days", "90", "cents", "30", "call", "one"}, 303, "", 0},
		{"without scripts", ann, file + file, []string{"days", "30"}, 303, "", 20},
	} {
		before := d.balance()
		a := d.pay(tt.cookie, tt.file, tt.fields...)
		if paid := before - d.balance(); a.status != tt.status || !strings.Contains(a.body, tt.text) || paid != tt.cents {
			t.Errorf("%s: %d, for %d cents: %s", tt.name, a.status, paid, a.body)
		}
		if a.status != http.StatusSeeOther {
			continue
		}
		link := d.base + "/" + storage.SumCID([]byte(tt.file)).String()
		if page := d.get(a.header.Get("Location"), ann); !strings.Contains(page.body, ">"+link+"?filename=film.bin</code>") || request(t, http.MethodGet, link, "").body != tt.file {
			t.Errorf("%s: the link is missing, or leads elsewhere: %s", tt.name, page.body)
		}
		if list := d.get("/dashboard/files", ann); !strings.Contains(list.body, ">film.bin<") {
			t.Errorf("%s: the list lacks the file's name: %s", tt.name, list.body)
		}
	}
}

// On the front page, a file that is too large for a paste becomes an upload. Its price is on the button before.
func TestLargeFilesInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.set(`{"max_upload_bytes":1048576,"paste69":{"max_upload":1024,"max_upload_key":2048},` + dearPrice + `}`)
	drop := func(sizes ...int) {
		t.Helper()
		r.open("/")
		r.until("the script", `document.getElementById("drop").hidden === false`)
		for _, size := range sizes {
			r.eval(fmt.Sprintf(`(() => {
				const data = new DataTransfer();
				data.items.add(new File(["f".repeat(%d)], "film%[1]d.bin"));
				document.body.dispatchEvent(new DragEvent("drop", {dataTransfer: data, bubbles: true, cancelable: true}));
			})()`, size))
		}
	}
	const send = `#compose [type=submit]`
	shows := func(selector, text string) {
		t.Helper()
		r.until(text, fmt.Sprintf(`document.querySelector(%q).textContent.replace(/\s/g, " ").includes(%q)`, selector, text))
	}
	keep := func(days int) {
		t.Helper()
		r.eval(fmt.Sprintf(`(document.getElementById("days").value = %d, document.getElementById("compose").dispatchEvent(new Event("input")))`, days))
	}
	drop(1500)
	shows("#wrong", "1 KiB is the limit. Log in for up to 2 KiB")
	r.logIn()
	drop(2 << 20)
	shows("#wrong", "1 MiB is the limit")
	drop(400 << 10)
	keep(360)
	shows("#wrong", "This costs $48.00, and your balance is $12.48")
	drop(10_000)
	r.do("ask for a secret", chromedp.Click("[name=burn]"), chromedp.Click(send))
	shows("#wrong", "cannot be private, encrypted")
	r.do("do without", chromedp.Click("[name=burn]"))
	keep(90)
	shows(send, "Upload and pay $0.30")
	r.do("pay", chromedp.Click(send))
	shows("#link", storage.SumCID(bytes.Repeat([]byte("f"), 10_000)).String())

	drop(100, 5<<10)
	shows(send, "Upload and pay $0.05")
	r.do("pay", chromedp.Click(send))
	r.until("two links", `document.querySelectorAll("#files a").length === 2`)
	shows(send, "Create paste")
	if got := r.balance(); got != 1248-30-5 {
		t.Errorf("the balance is %d cents", got)
	}
	for _, complaint := range r.complaints.Take() {
		t.Error(complaint)
	}
}
