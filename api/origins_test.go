package api

import (
	"net/http"
	"testing"
)

// TestOtherOriginsInEveryDialect checks which pages may call each API: none, those of listed origins, or
// all of them.
func TestOtherOriginsInEveryDialect(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t)
	public := "http://" + n.Addresses().HTTP
	const page = "https://a.example"
	for _, tt := range []struct{ origins, want string }{
		{`[]`, ""},
		{`["https://b.example"]`, ""},
		{`["https://b.example","` + page + `"]`, page},
		{`["*"]`, "*"},
		{`["https://b.example","*"]`, "*"},
		{`["https://a.example/"]`, page},
		{`["HTTPS://A.example:443"]`, page},
		{`["a.example"]`, page},
		{`["http://a.example/","no origin"]`, ""},
	} {
		settings := request(t, http.MethodPatch, public+"/api/admin/settings", `{"cors_origins":`+tt.origins+`,"paste69":{"cors_origins":`+tt.origins+`}}`,
			"Authorization", "Bearer "+n.AdminToken())
		if settings.status != http.StatusOK {
			t.Fatalf("%d %s", settings.status, settings.body)
		}
		for _, one := range []struct {
			name, method, path, headers string
			want                        string // "": as the settings say
		}{
			{"HashBin", http.MethodPut, "/api/balance", "authorization", ""},
			{"Paste69", http.MethodPut, "/p", "authorization", ""},
			{"S3", http.MethodPut, "/photos/a.jpg", "authorization,x-amz-date,x-amz-content-sha256", ""},
			{"S3, signed in the URL", http.MethodPut, "/photos/a.jpg?X-Amz-Signature=0", "content-type", ""},
			{"HashBin's content", http.MethodGet, "/AAAAAAAA", "range", "*"},
			{"JSONBin", http.MethodPut, "/v3/b", "x-master-key", "*"},
			{"PasteWizard", http.MethodPut, "/api/v1/paste_create.php", "authorization", "*"},
		} {
			want := one.want
			if want == "" {
				want = tt.want
			}
			preflight := request(t, http.MethodOptions, public+one.path, "",
				"Origin", page, "Access-Control-Request-Method", one.method, "Access-Control-Request-Headers", one.headers)
			h := preflight.header
			if got := h.Get("Access-Control-Allow-Origin"); preflight.status >= 300 || got != want || (h.Get("Access-Control-Allow-Headers") != "") != (want != "") {
				t.Errorf("cors_origins %s: a preflight of %s gets %d %v", tt.origins, one.name, preflight.status, h)
			}
			if got := request(t, http.MethodGet, public+one.path, "", "Origin", page).header.Get("Access-Control-Allow-Origin"); got != want && one.name != "S3" {
				t.Errorf("cors_origins %s: an answer of %s is for %q, want %q", tt.origins, one.name, got, want)
			}
		}
	}
}
