package serve

import (
	"strings"
	"testing"

	"ringbin/node/datadir"
	"ringbin/storage"
)

func TestServiceNeedsTheSecretThatItUses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		used, packaged, configured string // a letter for each secret
		keepsPackaged              bool
	}{
		"new":                             {"", "a", "x", false},
		"restarted":                       {"x", "a", "x", false},
		"configured file is lost":         {"x", "a", "", false},
		"upgraded":                        {"a", "a", "x", true},
		"upgraded, file is unreadable":    {"a", "a", "", true},
		"upgraded, with an idle rotation": {"a", "a", "ba", true},
		"upgraded, end of a rotation":     {"ba", "b", "a", true},
		"copied":                          {"a", "a", "a", false},
		"copied, rotation begins":         {"a", "a", "ab", false},
		"copied, rotation continues":      {"ab", "a", "ba", false},
		"copied, rotation ends":           {"ba", "a", "b", false},
	} {
		id := datadir.Identity{SecretMarks: strings.Split(c.used, "")}
		if got := needsPackagedSecret(id, strings.Split(c.packaged, ""), strings.Split(c.configured, "")); got != c.keepsPackaged {
			t.Errorf("%s: %t", name, got)
		}
	}
	if !needsPackagedSecret(datadir.Identity{Cluster: "c", Peers: map[storage.NodeID]string{"n": "a:1"}}, []string{"a"}, []string{"x"}) {
		t.Error("a node of 0.2.0 changes its secret")
	}
}
