//go:build unix

package api

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/s3"
	"ringbin/testcluster/testenv"
)

// keyPlaces are all the ways to send a key. Those of one group belong to different APIs, so that none hides another.
var keyPlaces = map[string]func(r *http.Request, id, key string){
	"the usual headers": func(r *http.Request, _, key string) {
		r.Header.Set("Authorization", "Bearer "+key)
		r.Header.Set("X-Access-Key", key)
	},
	"the headers of full access": func(r *http.Request, _, key string) {
		r.Header.Set("Authorization", "Account "+key)
		r.Header.Set("X-Master-Key", key)
	},
	"other headers": func(r *http.Request, _, key string) {
		r.Header.Set("X-Api-Key", key)
		r.Header.Set("X-Admin-Token", key)
		r.AddCookie(&http.Cookie{Name: userCookie, Value: key})
	},
	"the query": func(r *http.Request, _, key string) {
		r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&"+url.Values{"api_key": {key}, "token": {key}}.Encode(), "&")
	},
	signaturePlace: func(r *http.Request, id, key string) {
		r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
		*r = *signer.SignV4(*r, id, key, "", s3.Region)
	},
}

const signaturePlace = "an S3 signature"

// walkedKey is a restricted key, with the items that its requests name.
type walkedKey struct {
	name, id, secret string
	items            map[string]string // by the path before the id
	opens            []string          // the routes on which it has any effect
}

// TestRestrictedKeysOnEveryRoute sends each restricted key, and a guess of the same form, to all routes of all APIs and
// pages. Both must get the same status, except where the key is meant to work.
func TestRestrictedKeysOnEveryRoute(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := newBudgetDesk(t)
	collection := b.ids["/v3/c/"]
	upload := b.ownKey(`{"api":"hashbin-upload","name":"ci"}`)
	all := b.collectionKey(collection, `"create","read","update","delete"`)
	keeps := b.collectionKey(collection, `"create","read","update"`) // so that its bin outlasts the walk

	cid := strings.TrimPrefix(b.uploadNamed("kept.txt", strings.Repeat("kept ", 20), 1), "/dashboard/files/upload/")
	outside := maps.Clone(b.ids)
	maps.Copy(outside, map[string]string{
		"/v3/qs/": b.ids["/v3/b/"], "/v3/a/": all.ID, "/api/content/": cid,
		"/api/buckets/": "photos", "/api/auth/apikeys/": upload.ID, "/api/auth/credentials/": upload.ID, "/dashboard/keys/": upload.ID,
	})
	inside := maps.Clone(outside)
	inside["/v3/b/"] = b.binIn(collection, true)
	inside["/v3/qs/"] = inside["/v3/b/"]

	for _, k := range []walkedKey{
		{"upload-only key", upload.ID, upload.Key, outside, []string{
			"hashbin POST /api/content", "hashbin POST /api/uploads", "hashbin GET /api/uploads",
			"hashbin GET /api/uploads/:id", "hashbin PATCH /api/uploads/:id", "hashbin POST /api/uploads/:id", "hashbin DELETE /api/uploads/:id",
		}},
		{"key for another collection", all.ID, all.Key, outside, []string{"jsonbin POST /v3/b"}},
		{"key for the bin's collection", keeps.ID, keeps.Key, inside, []string{
			"jsonbin POST /v3/b", "jsonbin GET /v3/b/:id", "jsonbin GET /v3/b/:id/latest", "jsonbin GET /v3/b/:id/:version", "jsonbin GET /v3/qs/:id",
			"jsonbin PUT /v3/b/:id", "jsonbin PATCH /v3/b/:id", "jsonbin DELETE /v3/b/:id",
		}},
	} {
		b.walkWithKey(k)
	}
}

func (b *budgetDesk) walkWithKey(k walkedKey) {
	b.t.Helper()
	opens := newExemptions(k.name, map[string]bool{})
	for _, route := range k.opens {
		opens.entries[route] = true
	}

	guess := k.secret[:len(k.secret)-8] + "AAAAAAAA"
	for _, route := range allRoutes(b.n.Service()) {
		for place := range keyPlaces {
			if place == signaturePlace && route.api != "s3" {
				continue
			}
			want := b.sendKey(route, k, place, guess)
			got := b.sendKey(route, k, place, k.secret)
			if got.Code != want.Code && !opens.has(route.String()) {
				b.t.Errorf("the %s opens %s in %s: %d instead of %d: %.200s", k.name, route, place, got.Code, want.Code, got.Body)
			}
		}
	}
	opens.wantAllUsed(b.t)
}

// sendKey sends a request with a secret in one place, and in the form of a page.
func (b *budgetDesk) sendKey(route budgetRoute, k walkedKey, place, secret string) *httptest.ResponseRecorder {
	path := strings.Replace(route.Pattern, "/:bucket", "/photos", 1)
	if prefix, _, found := strings.Cut(path, ":"); found && k.items[prefix] != "" {
		path = strings.Replace(path, patternParameter.FindString(path), k.items[prefix], 1)
	}
	path = patternParameter.ReplaceAllString(path, "0")

	contentType, body := budgetJSON, `{"name":"k"}`
	switch {
	case route.limit.Bytes() == 0:
		body = ""
	case route.api == "pages" || route.api == "operator":
		contentType, body = budgetForm, url.Values{"key": {secret}, "token": {secret}}.Encode()
	}

	r := httptest.NewRequestWithContext(b.t.Context(), route.Method, b.base+path, strings.NewReader(body))
	b.sent++
	r.RemoteAddr = fmt.Sprintf("10.0.%d.%d:1", b.sent>>8&255, b.sent&255) // avoids the rate limits of addresses
	r.Header.Set("Content-Type", contentType)
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	keyPlaces[place](r, k.id, secret)

	handler, w := b.handlers.Public, httptest.NewRecorder()
	if route.api == "admin" {
		handler = b.handlers.Admin
	}
	handler.ServeHTTP(w, r)
	return w
}
