package api

import "testing"

func TestEraseFilesLeavesNoVersionOfThem(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	for _, key := range []string{"a", "ab"} {
		b.putAll(key, "1", "22")
	}

	done, err := b.n.Service().Undo.EraseFiles(t.Context(), b.caller(b.cookie), "photos", []string{"a", "missing"})
	if err != nil || done.Unforgotten != nil || done.OldVersions != 1 || len(done.Files) != 1 {
		t.Errorf("%+v, %v", done, err)
	}
	b.keepsVersions("ab:2", "ab:1")
	b.remembers(0, 1)
}
