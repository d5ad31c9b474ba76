package undo

import (
	"testing"

	"ringbin/storage/meta"
)

func TestDescribeKey(t *testing.T) {
	t.Parallel()
	for want, k := range map[string]meta.Key{
		`key "laptop"`: {ID: "k1", Name: "laptop"},
		`key "k1"`:     {ID: "k1"},
		`key "webapp"`: {ID: "webapp", Name: "MinIO user", Imported: &meta.ImportedKey{}},
		"your login":   {ID: "k1", API: meta.APILoginLink},
	} {
		if got := describeKey(k); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
