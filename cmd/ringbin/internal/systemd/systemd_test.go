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

func TestInPlaceOfProgram(t *testing.T) {
	t.Parallel()
	const unit = "ExecStart=/usr/bin/ringbin serve\n# ExecStart=/no\nExecStart=\nExecStart=/opt/ringbin serve\nExecStartPre=/bin/a\n"
	for program, want := range map[string][]string{
		"/opt/ringbin":     {"/opt/ringbin", "config"},
		"/tmp/a b/ringbin": {`--property=BindReadOnlyPaths="/tmp/a b/ringbin":"/opt/ringbin"`, "/opt/ringbin", "config"},
	} {
		if got := inPlaceOfProgram(unit, []string{program, "config"}); !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
