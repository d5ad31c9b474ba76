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
	inside := []string{"/photos/Projekte%202026/a", "/photos/Notes%2C%20login/a"}
	outside := []string{"/photos/Projekte%20privat/a", "/photos/Notes%2C/a", "/login/a"}

	key := credentials.Value{AccessKeyID: "limited", SecretAccessKey: "a-secret-of-this-test"}
	create := func(status int, places string) response {
		return d.fill(status, "/dashboard/keys", "do", "create", "api", "s3", "name", "limited", "buckets", places,
			"access_key", key.AccessKeyID, "secret", key.SecretAccessKey)
	}
	for _, ambiguous := range []string{"photos/Projekte", "photos/a/ login"} {
		d.says(create(http.StatusBadRequest, ambiguous).body, "end a folder with a slash")
	}
	d.says(create(http.StatusBadRequest, "photos login").body, "is not of the form BUCKET")
	create(http.StatusSeeOther, " photos/Projekte 2026/ \r\n\r\nphotos/Notes, login/\r\n")

	for _, path := range inside {
		d.expect(http.StatusOK, key, "PUT "+path, "text")
	}
	for _, path := range outside {
		d.expect(http.StatusOK, d.owner, "PUT "+path, "text")
		d.expect(http.StatusForbidden, key, "GET "+path, "")
		d.expect(http.StatusForbidden, key, "DELETE "+path, "")
	}
}
