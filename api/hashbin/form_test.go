package hashbin

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/storage"
)

// TestFormParts: the fields after the content are read, and their number is limited.
func TestFormParts(t *testing.T) {
	t.Parallel()
	const part = "--x\r\nContent-Disposition: form-data; name=%\r\n\r\n1\r\n"
	for parts, code := range map[int]string{1: "", 1000: "", 1001: "invalid_body"} {
		body := strings.Replace(part, "%", "content", 1) + strings.Repeat(strings.Replace(part, "%", "retention_months", 1), parts-1) + "--x--\r\n"
		r := httptest.NewRequest(http.MethodPost, "/api/content", strings.NewReader(body))
		r.Header.Set("Content-Type", formType+"; boundary=x")
		form, err := newFormReader(r, &retentionChoice{})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(form); err != nil || string(got) != "1" {
			t.Fatalf("the content is %q, %v", got, err)
		}
		if err := form.readTrailingFields(); storage.CodeOf(err) != code {
			t.Errorf("%d parts: %v, want code %q", parts, err, code)
		}
	}
}

func TestLargeFileInAnotherPartNamesTheRightOne(t *testing.T) {
	t.Parallel()
	body := "--x\r\nContent-Disposition: form-data; name=file; filename=a.bin\r\n\r\n" + strings.Repeat("a", 100<<10) + "\r\n--x--\r\n"
	r := httptest.NewRequest(http.MethodPost, "/api/content", strings.NewReader(body))
	r.Header.Set("Content-Type", formType+"; boundary=x")
	form, err := newFormReader(r, &retentionChoice{})
	if err != nil {
		t.Fatal(err)
	}

	_, err = io.ReadAll(form)
	if storage.CodeOf(err) != "payload_too_large" || !strings.Contains(err.Error(), "part named content") {
		t.Errorf("got %v", err)
	}
}
