package backup

import (
	"context"
	"testing"
	"time"

	"ringbin/node/feed"
)

// knownFollower is a cluster that has a continuous backup named "test".
type knownFollower struct{ feed.Source }

func (knownFollower) Log(context.Context, feed.Position) (feed.Batch, error) {
	return feed.Batch{Backups: []string{"test"}}, nil
}

func TestFollowerWaitsForItsDiskUntilAdoption(t *testing.T) {
	t.Parallel()
	o := FollowOptions{CreateOptions: CreateOptions{Dir: t.TempDir(), Source: sourceAt(t, 10, 0)}, Feed: knownFollower{}, Name: "test"}
	if o.checkMounted(t.Context()) == nil {
		t.Error("it starts over in an empty directory")
	}

	stray := created(t, o.CreateOptions).Manifest
	stray.FoundEmpty = time.Now()
	writeManifest(t, o.Dir, stray, manifestName(stray.Name), manifestFile)
	if o.checkMounted(t.Context()) == nil {
		t.Error("it starts over after a manual snapshot")
	}

	created(t, CreateOptions{Dir: o.Dir, Source: sourceAt(t, 11, 0), Adopt: true})
	if err := o.checkMounted(t.Context()); err != nil {
		t.Errorf("after the adoption: %v", err)
	}
}
