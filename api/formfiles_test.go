package api

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func fieldPart(name, value string) string {
	return fmt.Sprintf("--x\r\nContent-Disposition: form-data; name=%q\r\n\r\n%s\r\n", name, value)
}

func filePart(name, filename, content string) string {
	return fmt.Sprintf("--x\r\nContent-Disposition: form-data; name=%q; filename=%q\r\n\r\n%s\r\n", name, filename, content)
}

func TestNoFileOfAFormIsDroppedSilently(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	keys := map[string][]string{
		"/api/content":             {"Authorization", "Bearer " + d.keys["hashbin"]},
		"/v3/xl/b":                 {"X-Master-Key", d.keys["master"]},
		"/api/v1/paste_create.php": {"Authorization", "Bearer " + d.keys["writer"]},
		"/u":                       {"Authorization", "Bearer " + d.keys["paste69"]},
	}
	first := func(name string) string { return filePart(name, "a.json", "["+strings.Repeat("1,", 50)+"1]") }
	second := func(name string) string { return filePart(name, "b c.json", "[2]") }
	burn, days := fieldPart("burn", "1"), fieldPart("days", "30")
	const oneFile, ignored = "Only one file per request", "b%20c.json"

	for name, c := range map[string]struct{ path, form, refusal, ignored string }{
		"numbered files":      {"/p", first("f:1") + second("f:2"), oneFile, ""},
		"numbered texts":      {"/p", fieldPart("f:1", "a") + fieldPart("f:2", "b"), oneFile, ""},
		"the other one first": {"/p", second("upload") + first("file"), oneFile, ""},
		"two aliases":         {"/p", first("f:1") + second("text"), oneFile, ""},
		"only the other one":  {"/p", second("upload"), "No file provided", ""},
		"no file was chosen":  {"/p", first("file") + filePart("upload", "", ""), "", ""},
		"a field of requests": {"/p", first("file") + filePart("submit", "submit", "1"), "", ""},
		"its protection":      {"/p", first("file") + filePart("password", "password", "x"), "password", ""},
		"a short link":        {"/u", fieldPart("url", "https://example.com/") + second("file"), "takes no file", ""},

		"a note":                {"/submit?note=1", burn + first("file"), "", ""},
		"a note with text":      {"/submit?note=1", burn + fieldPart("content", "a") + second("file"), "either text or one file", ""},
		"a note with two files": {"/submit?note=1", burn + first("file") + second("other"), "either text or one file", ""},
		"an upload":             {"/dashboard/upload", days + first("file") + fieldPart("submit", "1"), "", ""},
		"two uploads":           {"/dashboard/upload", days + first("file") + second("file"), "more than one file", ""},
		"a late price":          {"/dashboard/upload", days + first("file") + fieldPart("cents", "0"), "before the file", ""},
		"a late password":       {"/dashboard/upload", days + first("file") + fieldPart("password", "x"), "password", ""},

		"HashBin":              {"/api/content", first("content") + second("other"), "", ignored},
		"JSONBin":              {"/v3/xl/b", second("other") + first("xlbin"), "", ignored},
		"JSONBin's first file": {"/v3/xl/b", first("file") + second("file"), "", ignored},
		"PasteWizard":          {"/api/v1/paste_create.php", first("content") + second("content"), "", ignored},
	} {
		a := d.send(http.MethodPost, c.path, formType, c.form+"--x--\r\n", ann, append(keys[c.path], "Accept", "application/json")...)
		refused := a.status == http.StatusBadRequest
		if a.status > http.StatusBadRequest || refused != (c.refusal != "") || !strings.Contains(a.body, c.refusal) {
			t.Errorf("%s: %d %.300s", name, a.status, a.body)
		}
		if got := strings.Join(a.header.Values("X-Ignored-Files"), ","); got != c.ignored {
			t.Errorf("%s: the ignored files are %q, want %q", name, got, c.ignored)
		}
	}
}
