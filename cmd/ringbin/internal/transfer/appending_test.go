package transfer

import (
	"context"
	"errors"
	"testing"
)

// unreadableACLs is a source that fails to read any ACL.
type unreadableACLs struct{ bucketSource }

func (unreadableACLs) readACL(_ context.Context, v version) (accessList, error) {
	return accessList{}, errors.New("refused for " + v.ID)
}

func TestUnreadableACLOfAnOldVersionIsReported(t *testing.T) {
	t.Parallel()
	b := &bucketImport{importRun: &importRun{appends: true}, from: unreadableACLs{}, settings: sourceSettings{hasACLs: true}, notes: map[string]*note{}}
	added := []version{{ID: "old"}, {ID: "marker", Marker: true}, {ID: "current", Latest: true}}
	k := &keyImport{bucketImport: b, history: history{key: "k"}, change: change{add: added}, written: len(added)}
	if err := k.publishOldVersions(t.Context()); err != nil {
		t.Fatal(err)
	}
	const want = "private, because the ACL of an old version could not be read: refused for old"
	if n := b.notes[want]; n == nil || n.example != "k" || len(b.notes) != 1 {
		t.Errorf("the notes are %v, want only %q", b.notes, want)
	}
}
