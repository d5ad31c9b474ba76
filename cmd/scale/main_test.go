package main

import (
	"io"
	"runtime"
	"strings"
	"testing"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

func TestBadFlags(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"-objects", "1,000,000"}, {"-objects", "10"}, {"-objects", "NaN"}, {"-objects", ""}, {"-idle", "0s"}} {
		if _, err := parseFlags(args, io.Discard); err == nil || !strings.Contains(err.Error(), args[0]) {
			t.Errorf("%q: %v", args, err)
		}
	}
}

func TestWholeRun(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports the usage of processes")
	}
	var out strings.Builder
	args := []string{"-ringbin", processes.Build(t), "-dir", t.TempDir(), "-objects", "1e4", "-requests", "50", "-write-rate", "5", "-idle", "1s", "-backup", "200ms"}
	if err := run(t.Context(), args, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"| Objects | 10,000 |\n|---|---|\n", "scans of all blobs | 1; ", "| Backup: each new object | "} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}
