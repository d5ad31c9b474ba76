package main

import (
	"path/filepath"
	"strings"
	"testing"

	"ringbin/node/backup"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

func TestInterruptedFollowerStoresTheLastWrites(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	h := &followedHost{target: filepath.Join(t.TempDir(), "backup"), c: testcluster.Start(t, 1, testcluster.Options{})}
	h.host = hostOf(t, h.c, 0)
	stop := runInBackground(t.Context(), t, "backup", "create", h.target, "--follow", "--url="+h.url,
		"--admin-token-file="+h.fileWith(h.c.AdminToken()))
	h.c.WaitFor("the first snapshot", func() bool { return h.c.Status(0).LastBackup != nil })

	h.operate("account", "create", "--email", "last@example.com")
	written := h.c.Status(0).Applied
	stop()

	v, err := backup.Verify(t.Context(), backup.VerifyOptions{Dir: h.target, At: backup.Latest})
	if err != nil || v.Point.Index < written {
		t.Fatalf("the last write has index %d, and the backup %+v: %s, %v", written, v.Point, strings.Join(v.Problems, "; "), err)
	}
}
