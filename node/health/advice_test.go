package health

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/node/datadir"
)

// TestEveryReasonHasAdvice checks that each Code constant in this package has advice and a severity.
func TestEveryReasonHasAdvice(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	constant := regexp.MustCompile(`(?m)^\s*(?:const )?Code[A-Z]\w*\s*=\s*"(\w+)"`)
	found := 0
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range constant.FindAllStringSubmatch(string(b), -1) {
			found++
			if info, _ := lookUp(m[1]); !slices.Contains(ReasonCodes(), m[1]) || info.meaning == "" || info.do == "" || info.severity.rank() < 0 {
				t.Errorf("reason %s of %s has no advice or no severity", m[1], f)
			}
		}
	}
	if found != len(catalog) {
		t.Errorf("the source has %d reasons, and the catalog %d", found, len(catalog))
	}
}

func TestExamine(t *testing.T) {
	t.Parallel()
	codes := func(dir string) string {
		var all []string
		for _, f := range CheckDataDir(dir, 0) {
			all = append(all, f.Code)
		}
		return strings.Join(all, " ")
	}
	dir := t.TempDir()
	if got := codes(filepath.Join(dir, "none")); got != findNoDir {
		t.Errorf("a directory that is not there: %s", got)
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, datadir.IdentityFile), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := codes(dir); !strings.Contains(got, findPermission) || !strings.Contains(got, findNoBallast) {
		t.Errorf("an open directory without ballast: %s", got)
	}
}
