package pastewizard

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"ringbin/api/web"
)

// TestTokenAhead: a token at the beginning of a large body is found without reading the
// rest, and the whole body can still be read.
func TestTokenAhead(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 2*web.BodyStep)
	part := func(name, value string) string {
		return "--b\r\nContent-Disposition: form-data; name=" + name + "\r\n\r\n" + value + "\r\n"
	}
	for name, tt := range map[string]struct{ contentType, body, want string }{
		"JSON":               {typeJSON, `{"title":"a","token":"pw_1","content":"` + long, "pw_1"},
		"JSON, behind":       {typeJSON, `{"content":"` + long + `","token":"pw_1"}`, ""},
		"a form":             {typeForm, "token=pw_1&content=" + long, "pw_1"},
		"a form, cut":        {typeForm, "content=" + long[:web.BodyStep-20] + "&token=pw_1234567890", ""},
		"parts":              {typeParts + "; boundary=b", part("token", "pw_1") + part("content", long), "pw_1"},
		"parts, behind":      {typeParts + "; boundary=b", part("content", long) + part("token", "pw_1"), ""},
		"another type":       {"text/plain", "token=pw_1&", ""},
		"a value of no text": {typeJSON, `{"token":1,"content":"` + long, ""},
	} {
		unread := errors.New("was read")
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", io.MultiReader(strings.NewReader(tt.body), iotest.ErrReader(unread)))
		r.Header.Set("Content-Type", tt.contentType)
		c := &call{r: r}
		if got := c.peekBodyToken(); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
		if all, err := io.ReadAll(c.r.Body); string(all) != tt.body || !errors.Is(err, unread) {
			t.Errorf("%s: %d of %d bytes are left, %v", name, len(all), len(tt.body), err)
		}
	}
}
