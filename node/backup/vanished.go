package backup

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringbin/node/feed"
	"ringbin/node/internal/disk"
	"ringbin/node/pathcheck"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// An empty target cannot show that it once had backups, but the cluster remembers where it has stored them. Operators
// also rotate disks, so a backup to such a target is made, and marked with [Manifest.FoundEmpty].

// foundEmptyFor is how long later backups inherit that mark. On a disk of the system, where an unmounted path leads,
// they inherit it until the operator confirms the target with Adopt.
const foundEmptyFor = 24 * time.Hour

// DescribeEmptyTarget returns the warning about a target that has lost the cluster's backups.
func DescribeEmptyTarget(target string) string {
	causes := "its disk is not mounted, it was emptied or replaced, or the nodes do not share it"
	if !IsDirectory(target) {
		causes = "it was emptied or replaced"
	}
	return target + " was found empty, although the cluster had stored backups there: " + causes
}

// AcceptEmptyTarget tells the operator how to end that warning.
const AcceptEmptyTarget = `If that is intended, run "ringbin backup create DIR --adopt" once`

// IsNameOf reports whether `name` is the [TargetName] of an address on any machine.
func IsNameOf(name, address string) bool {
	if !IsDirectory(address) {
		return name == address
	}
	path, _ := filepath.Abs(address) // without a working directory, nothing matches
	return name == path || strings.HasSuffix(name, ":"+path)
}

// foundEmpty returns [Manifest.FoundEmpty] for the backup of a snapshot.
func (b *backup) foundEmpty(fsm *meta.FSM) (time.Time, error) {
	if b.o.Adopt {
		return time.Time{}, nil
	}
	if len(b.earlier) > 0 {
		since := b.earlier[len(b.earlier)-1].FoundEmpty
		if time.Since(since) < foundEmptyFor || b.o.isOnSystemDisk() {
			return since, nil
		}
		return time.Time{}, nil
	}
	if known, err := b.isKnownTarget(fsm); err != nil || !known {
		return time.Time{}, err
	}
	return b.report.Created, nil
}

// isKnownTarget reports whether the cluster has recorded a backup to the target.
func (b *backup) isKnownTarget(fsm *meta.FSM) (bool, error) {
	if b.shipper != nil {
		followers, err := fsm.Followers()
		return slices.ContainsFunc(followers, func(f meta.Follower) bool { return f.Last.Name == b.shipper.o.Name && f.Last.Reaches != 0 }), err
	}
	name := TargetName(b.o.Dir)
	recorded, err := fsm.BackupActivities()
	return slices.ContainsFunc(recorded, func(a meta.Activity) bool { return a.Text == name || b.o.Shared && IsNameOf(a.Text, b.o.Dir) }), err
}

// isOnSystemDisk reports whether the target shares a file system with the root directory or the temporary files, which a
// node keeps in its data directory. The target need not exist.
func (o CreateOptions) isOnSystemDisk() bool {
	if !IsDirectory(o.Dir) {
		return false
	}
	dir := pathcheck.RealPath(o.Dir)
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	return disk.SameVolume(dir, "/") || disk.SameVolume(dir, cmp.Or(o.WorkDir, os.TempDir()))
}

// checkMounted keeps a continuous backup from starting over below the mount point of its missing disk. That could fill the
// system's disk, and the nodes would drop the entries with which the real target can continue without a gap.
func (o FollowOptions) checkMounted(ctx context.Context) error {
	if !o.isOnSystemDisk() {
		return nil
	}
	latest, err := LatestManifest(ctx, o.Dir, o.Access)
	isEmpty := storage.KindOf(err) == storage.KindNotFound
	hasOnlyStraySnapshots := err == nil && latest.Log == "" && !latest.FoundEmpty.IsZero()
	if !isEmpty && !hasOnlyStraySnapshots {
		return nil // the follower reports any other error
	}
	head, err := o.Feed.Log(ctx, feed.Position{})
	if err != nil || !slices.Contains(head.Backups, o.Name) {
		return err
	}
	return &storage.Error{
		Op: "backup.checkMounted", Kind: storage.KindConflict,
		Text: DescribeEmptyTarget(o.Dir) + ". " + AcceptEmptyTarget + "; otherwise the continuous backup resumes when the disk is mounted",
	}
}
