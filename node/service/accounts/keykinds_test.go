package accounts

import (
	"strings"
	"testing"
)

// TestAdviceFitsTheCallersKey: a caller is told to run a command only if its key has the permission.
func TestAdviceFitsTheCallersKey(t *testing.T) {
	t.Parallel()
	for got := range kindHelp {
		for want := range kindHelp {
			advice := howToGet(want, got)
			createsKey := strings.Contains(advice, "ringbin key create")
			mayRun := createsKey && (grants[got].request.keys || got == KindAdminToken)
			if strings.Contains(advice, "operator") == mayRun {
				t.Errorf("%s for %s names the wrong person: %s", got, want, advice)
			}

			if strings.Contains(advice, "--api jsonbin --account") != strings.Contains(advice, "replaces") {
				t.Errorf("%s for %s is wrong about replacing a key: %s", got, want, advice)
			}

			byOperator := createsKey && !grants[got].request.keys
			if strings.Contains(advice, "--account") != byOperator || byOperator && strings.Contains(advice, APIJSONBinAccess) {
				t.Errorf("%s for %s names a command that fails: %s", got, want, advice)
			}
		}
	}
}
