package web

import (
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

func TestWriteLosesNoQueryParameter(t *testing.T) {
	t.Parallel()
	const refused = "refused"
	crowd := strings.Repeat("x=1&", queryParametersMax)
	for _, c := range []struct{ api, method, query, want string }{
		{"hashbin", "POST", "limit=1%25", "1%"},
		{"hashbin", "POST", "limit=1;2", "1;2"},
		{"hashbin", "POST", "limit=1%", refused},
		{"hashbin", "DELETE", "limit=%zz", refused},
		{"hashbin", "PATCH", "other=%4&limit=1", refused},
		{"hashbin", "POST", "limit%=1", refused},
		{"hashbin", "POST", crowd + "limit=1", refused},
		{"hashbin", "POST", crowd[len("x=1&"):] + "limit=1", "1"},
		{"hashbin", "GET", "other=%&limit=1", "1"},
		{"jsonbin", "PUT", "limit=1%", refused},
		{"dashboard", "POST", "limit=1%", refused},
		{"paste69", "POST", "limit=100%", "100%"},
		{"paste69", "POST", "limit=%%41%4", "%A%4"},
		{"paste69", "POST", "limit%=1", refused},
		{"paste69", "POST", crowd + "limit=1", refused},
		{"pastewizard", "POST", "limit=100%", "100%"},
		{"pastewizard", "POST", "%limit=1", refused},
	} {
		ctx, rec := WithRecord(t.Context())
		rec.Dialect = c.api
		r := httptest.NewRequestWithContext(ctx, c.method, "/?"+c.query, nil)

		got := refused
		err := NoBody.Enforce(r, func() error {
			got = r.URL.Query().Get("limit")
			return nil
		})
		if got != c.want || (storage.CodeOf(err) == errcode.InvalidParameter) != (c.want == refused) {
			t.Errorf("%s %s ?%.40s: %q, %v; want %q", c.api, c.method, c.query, got, err, c.want)
		}
	}
}
