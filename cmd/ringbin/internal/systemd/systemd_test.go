package systemd

import (
	"slices"
	"testing"
)

func TestViewProperties(t *testing.T) {
	t.Parallel()
	got := viewProperties("[Service]\nUser=ringbin\nExecStart=/bin/a\n# Group=no\nRemoveIPC=yes\n[Service]\n ReadWritePaths = /a\\\n/b\n")
	if want := []string{"--property=User=ringbin", "--property=ReadWritePaths=/a /b"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
