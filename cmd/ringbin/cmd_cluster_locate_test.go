package main

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
)

func (r *objectRig) wantLocation(wantCode int, pattern string, args ...string) {
	r.t.Helper()
	code, out, problems := r.run(append([]string{"cluster", "locate"}, args...)...)
	if code != wantCode || !regexp.MustCompile("(?s)"+pattern).MatchString(out+problems) {
		r.t.Errorf("%q exits with %d, want %d and %q:\n%s%s", args, code, wantCode, pattern, out, problems)
	}
}

func TestLocateObjects(t *testing.T) {
	t.Parallel()
	r := newObjectRig(t, 1)
	r.Configure(`{"s3":{"encryption":"requested"}}`)
	if err := r.s3.EnableVersioning(t.Context(), "bkt"); err != nil {
		t.Fatal(err)
	}
	put := func(key string, size int, o minio.PutObjectOptions) (version string) {
		info, err := r.s3.PutObject(t.Context(), "bkt", key, bytes.NewReader(make([]byte, size)), int64(size), o)
		if err != nil {
			t.Fatal(err)
		}
		return info.VersionID
	}

	const key = "a//b &?+%ü"
	cid := storage.SumCID(make([]byte, 100))
	stored := fmt.Sprintf(`%s.*live.*partition  %d of 1024.*n0 +replica +owner +present`, cid, cid.Partition())
	old := put(key, 100, minio.PutObjectOptions{})
	r.wantLocation(exitcode.OK, stored, "s3://bkt/"+key)
	r.wantLocation(exitcode.OK, stored, cid.String())
	r.wantLocation(exitcode.OK, `"version": "`+old+`".*"state": "present"`, "bkt/"+key, "--output=json")
	put(key, 0, minio.PutObjectOptions{})
	r.wantLocation(exitcode.OK, "0 B, inline", "bkt/"+key)
	if err := r.s3.RemoveObject(t.Context(), "bkt", key, minio.RemoveObjectOptions{}); err != nil {
		t.Fatal(err)
	}
	r.wantLocation(exitcode.OK, "delete marker", "bkt/"+key)
	r.wantLocation(exitcode.OK, stored, "bkt/"+key, "--version-id", old)

	const partBytes = 5 << 20
	put("parts", partBytes+100, minio.PutObjectOptions{PartSize: partBytes, ServerSideEncryption: encrypt.NewSSE()})
	r.wantLocation(exitcode.OK, `in 2 parts.*ciphertext.*part +1.*owner +present.*part +2.*owner +present`, "bkt/parts")

	r.wantLocation(exitcode.NotFound, "unknown.*absent.*no record", storage.SumCID(make([]byte, 101)).String())
	r.wantLocation(exitcode.NotFound, "has no object", "bkt/other")
	r.wantLocation(exitcode.NotFound, "has no version", "bkt/parts", "--version-id", old)
	r.wantLocation(exitcode.NotFound, "no bucket", "other/parts")
	r.wantLocation(exitcode.Usage, "BUCKET/KEY", "bkt/")
	r.wantLocation(exitcode.Usage, "BUCKET/KEY", "https://bin.example/bkt/"+cid.String())
	for _, prefix := range []string{"", "https://bin.example/", "https://bin.example/api/content/"} {
		r.wantLocation(exitcode.OK, cid.String(), prefix+cid.String()+".txt")
	}
	r.wantLocation(exitcode.Usage, "has no versions", cid.String(), "--version-id", old)

	r.putOnBothDrives("large", 1)
	onDrive := r.keysOnDrive(0, "large")[0]
	r.PullDrive(0, 0)
	r.wantLocation(exitcode.OK, "0 of 1 replicas.*"+regexp.QuoteMeta("missing (out of service: "+r.DrivePath(0, 0)), "bkt/"+onDrive)
}

func TestLocateJoinsPages(t *testing.T) {
	t.Parallel()
	pages := map[string]string{
		"":    `{"object": {}, "contents": [{"part": 1}], "unanswered": ["b"], "next_cursor": "u.1"}`,
		"u.1": `{"object": {}, "contents": [{"part": 2}], "unanswered": ["a", "b"], "stale": true}`,
	}
	server := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, pages[r.URL.Query().Get("cursor")])
	})

	code, out, problems := failing("cluster", "locate", "bkt/key", server, "--admin-token=token")
	if want := `(?s)part +1.*part +2.*copies: a, b\n.*out of date`; code != exitcode.OK || !regexp.MustCompile(want).MatchString(out+problems) {
		t.Errorf("exit code %d:\n%s%s", code, out, problems)
	}
}
