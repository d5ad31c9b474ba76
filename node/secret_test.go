package node

import (
	"strings"
	"testing"
)

func TestWhenANodeMayGenerateItsSecret(t *testing.T) {
	t.Parallel()
	for use, refused := range map[secretUse]bool{
		{}:               false,
		{encrypts: true}: true,
		{promoted: true}: true,
		{sealed: true}:   true,
		{hasRun: true}:   true,
	} {
		if why := use.describe(); (why != "") != refused {
			t.Errorf("%+v: %q", use, why)
		}
	}
}

func TestIgnoredSecretPreventsTheStart(t *testing.T) {
	t.Parallel()
	err := Config{DataDir: t.TempDir(), IgnoredSecret: "/etc/own.secret"}.Check()
	if err == nil || !strings.Contains(err.Error(), "/etc/own.secret differs") {
		t.Error(err)
	}
}
