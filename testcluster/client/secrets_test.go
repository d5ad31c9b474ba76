package client

import (
	"strings"
	"testing"
)

func TestSecretsAreFoundAnywhere(t *testing.T) {
	t.Parallel()
	var s Secrets
	for name, secret := range map[string]string{"a": "key-a-12345678", "b": "key-b-12345678", "exact": "ABCDEFGH", "short": "xyz", "empty": ""} {
		s.Add(name, []byte(secret))
	}
	for text, want := range map[string]string{
		"":                               "",
		"ABCDEFGH":                       "exact",
		"BCDEFGH ABCDEFG":                "",
		"ey-a-12345678 key-a-1234567":    "",
		"key-a-12345678 and more":        "a",
		"xyz, then key-b-12345678":       "b short",
		"key-b-12345678key-a-12345678":   "a b",
		"key-a-12345678, key-a-12345678": "a",
	} {
		if got := strings.Join(s.In([]byte(text)), " "); got != want {
			t.Errorf("%q has the secrets %q, want %q", text, got, want)
		}
	}
}
