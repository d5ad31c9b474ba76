package cli

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestLoginsWithoutURL(t *testing.T) {
	t.Parallel()
	const admin = "url = [\"http://a:8083\"]\npublic-url = \"http://a:8080\"\n"
	for text, want := range map[string]int{
		"":                                       0,
		"# only a comment\n":                     0,
		admin + "[[former]]\n":                   1,
		admin + "[[former]]\ntimeout = \"5s\"\n": 2,
	} {
		path := filepath.Join(t.TempDir(), "client.toml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		all, err := ReadLogins(path)
		if err != nil || len(all) != want || want > 0 && !slices.Equal(all.publicPortFirst()[0].URLs(), []string{"http://a:8080"}) {
			t.Errorf("%q: %v, %v", text, all, err)
		}
	}
}
