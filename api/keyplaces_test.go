package api

import (
	"net/http"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

func TestKeyForFolderReachesNothingElse(t *testing.T) {
	t.Parallel()
	d := newAccessDesk(t)
	d.expect(http.StatusOK, d.owner, "PUT /login", "")
	inside := []string{"/photos/Projekte%202026/a", "/photos/Notes%2C%20login/a", "/photos/web/a", "/photos/Bu%CC%88ro/a"}
	outside := []string{"/photos/Projekte%20privat/a", "/photos/Notes%2C/a", "/login/a", "/photos/web-private/a"}

	key := credentials.Value{AccessKeyID: "limited", SecretAccessKey: "a-secret-of-this-test"}
	create := func(status int, places string, more ...string) response {
		return d.fill(status, "/dashboard/keys", append(more, "do", "create", "api", "s3", "name", "limited", "buckets", places,
			"access_key", key.AccessKeyID, "secret", key.SecretAccessKey)...)
	}
	for _, path := range outside {
		d.expect(http.StatusOK, d.owner, "PUT "+path, "text")
	}
	d.expect(http.StatusOK, d.owner, "PUT /photos/web/index", "text")
	d.expect(http.StatusOK, d.owner, "PUT /photos/Bu%CC%88ro/plan", "text")

	for typed, missing := range map[string]string{"photos/Projekte": "photos/Projekte/", "photos/a/ login": "photos/a/login/", "web/": "web"} {
		d.says(create(http.StatusBadRequest, typed).body, "you have no bucket or folder “"+missing+"”")
	}
	for _, noBucket := range []string{"photos login", "photos/..", "/"} {
		d.says(create(http.StatusBadRequest, noBucket, "new_places", "1").body, "does not begin with a bucket’s name")
	}
	create(http.StatusSeeOther, " photos/Projekte 2026/ \r\n\r\nphotos/Notes, login/\r\nphotos/web\r\nphotos/B\u00fcro/", "new_places", "1")

	for _, path := range inside {
		d.expect(http.StatusOK, key, "PUT "+path, "text")
	}
	for _, path := range outside {
		d.expect(http.StatusForbidden, key, "GET "+path, "")
		d.expect(http.StatusForbidden, key, "DELETE "+path, "")
	}
}
