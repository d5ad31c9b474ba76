package health

import (
	"strings"
	"testing"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

func TestSecretFileReasons(t *testing.T) {
	t.Parallel()
	// A member is "running/file", and a secret is its number and a letter.
	ids := func(text string) (all []peer.SecretID) {
		for word := range strings.FieldsSeq(text) {
			all = append(all, peer.SecretID{Number: uint64(word[0] - '0'), Fingerprint: word[1:]})
		}
		return all
	}
	for name, c := range map[string]struct{ a, b, want string }{
		"one file has the new secret":      {"1o/1o 2n", "1o/1o", ""},
		"one node accepts it":              {"1o 2n/1o 2n", "1o/1o 2n", ""},
		"one file prefers it":              {"1o 2n/2n 1o", "1o 2n/1o 2n", ""},
		"one file lacks the old one":       {"2n 1o/2n", "2n 1o/2n 1o", ""},
		"an older version":                 {"1o 2n/2n 1o", "/", ""},
		"secrets from the environment":     {"1o/", "1o/", ""},
		"preferred before it is accepted":  {"1o 2n/2n 1o", "1o/1o 2n", "after a restart, a would be cut off from b"},
		"removed while another prefers it": {"2n 1o/2n", "1o 2n/1o 2n", "after a restart, a would be cut off from b"},
		"renumbered":                       {"1o/1o", "1o/2o", "after a restart, b would be cut off from a"},
		"each made its own":                {"1o/1o 2n", "1o/1o 2x", "the files of a and b have different secrets with the number 2"},
		"corrected without a restart":      {"1o 2n/1o 2n", "1o 2x/1o 2n", "a and b were started with different secrets with the number 2"},
	} {
		statuses := map[storage.NodeID]peer.Status{}
		for member, text := range map[string]string{"a": c.a, "b": c.b} {
			running, file, _ := strings.Cut(text, "/")
			statuses[storage.NodeID(member)] = peer.Status{Name: member, Secrets: peer.SecretsStatus{Running: ids(running), File: ids(file)}}
		}
		got := ""
		for _, r := range SecretFileReasons(statuses) {
			_, got, _ = strings.Cut(r.Text, ": ")
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestNoAdviceRestartsTheLastCopy(t *testing.T) {
	t.Parallel()
	findings := Diagnose([]Reason{{Code: CodeProxy}, {Code: CodeSecretFileLost}})
	if findings[0].Code != CodeSecretFileLost || !strings.HasPrefix(findings[1].Do, "Before you stop any node") {
		t.Errorf("%+v", findings)
	}
}
