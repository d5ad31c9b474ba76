package main

import (
	"os"
	"strings"
	"testing"

	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

func TestBackupCreateWarns(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	testenv.Long(t)
	c := testcluster.Start(t, 1, testcluster.Options{})
	h := hostOf(t, c, 10_000)
	dir, token := t.TempDir(), (&followedHost{host: h}).fileWith(c.Node(0).AdminToken())
	create := func(flag string) (out, warnings string) {
		code, out, warnings := failing("backup", "create", dir, flag, "--url="+h.url, "--admin-token-file="+token)
		if code != 0 || !strings.Contains(out, "verified") {
			t.Fatalf("%s exits with %d:\n%s%s", flag, code, out, warnings)
		}
		return out, warnings
	}

	for _, keep := range []string{"6min", "6mo"} {
		out, _ := create("--keep=" + keep)
		contains(t, out, "pruned")
	}

	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if _, warnings := create("--keep=0"); !strings.Contains(warnings, "not mounted") {
		t.Errorf("the backup to an emptied target says %q", warnings)
	}
}
