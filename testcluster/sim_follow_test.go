//go:build !quick

package testcluster_test

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/feed"
	nodehealth "ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// followedRig is a simulated cluster whose leader runs a continuous backup.
type followedRig struct {
	*testcluster.Cluster

	t      *testing.T
	key    bucketKey
	target node.BackupSchedule
	hashes map[uint64]string // that the nodes had, by index
}

const followPeriod = 6 * time.Second

func startFollowed(t *testing.T, nodes int, target node.BackupSchedule) *followedRig {
	t.Helper()
	target.To, target.Follow, target.Every = filepath.Join(t.TempDir(), "backup"), true, followPeriod
	c := &followedRig{t: t, target: target, hashes: map[uint64]string{}}
	c.Cluster = testcluster.Start(t, nodes, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.Backup = target }})
	c.key = newBucketKey(t, c.Cluster)
	c.key.put(t, c.Cluster, 0, "/photos", "", nil)
	c.awaitShipped()
	return c
}

// write replaces one of a few objects. Some contents repeat, so that they return after they have expired.
func (c *followedRig) write(through, size int) {
	body := content(uint64(c.Sim().Rand(6)), size)
	_, _ = c.key.on(c.Cluster, through).Do(http.MethodPut, fmt.Sprint("/photos/", size, "-", c.Sim().Rand(2)), nil, bytes.NewReader(body)) // it may fail during a fault
	index, hash, _ := c.Node(through).StateHash()
	c.hashes[index] = hex.EncodeToString(hash[:])
}

// awaitShipped returns the index that the backup reports once it has all that was written.
func (c *followedRig) awaitShipped() (index uint64) {
	c.t.Helper()
	return c.awaitReached(time.Now())
}

// awaitReached returns the index that the backup reports once it reaches beyond a time.
func (c *followedRig) awaitReached(moment time.Time) (index uint64) {
	c.t.Helper()
	c.WaitFor("the backup", func() bool {
		time.Sleep(followPeriod / 4) // a status costs more than a second of the simulation
		for _, f := range c.Status(0).Followers {
			if f.Reaches != nil && f.Reaches.After(moment) {
				index = f.Index
			}
		}
		return index != 0
	})
	return index
}

func (c *followedRig) timeline() *backup.Timeline {
	c.t.Helper()
	survey, err := backup.ReadSurvey(c.t.Context(), c.target.To, c.target.Access)
	if err != nil {
		c.t.Fatal(err)
	}
	return survey.Timeline
}

func (c *followedRig) verify(name, at string) backup.VerifyReport {
	c.t.Helper()
	v, err := backup.Verify(c.t.Context(), backup.VerifyOptions{Dir: c.target.To, Access: c.target.Access, Name: name, At: at})
	if err != nil || len(v.Problems) > 0 {
		c.t.Fatalf("%s%s: %q, %v", name, at, v.Problems, err)
	}
	return v
}

// checkRanges replays each range, which compares the hash after every segment and reads every blob. It also compares one
// point with a hash that did not pass through the backup.
func (c *followedRig) checkRanges() (points uint64) {
	c.t.Helper()
	for _, r := range c.timeline().Ranges {
		var base, other, first, last uint64
		if _, err := fmt.Sscanf(r.First+" "+r.Last, "%d@%d %d@%d", &base, &first, &other, &last); err != nil || strings.Contains(fmt.Sprint(r.Problems), "verification") {
			c.t.Fatalf("%+v: %v", r, err)
		}
		if v := c.verify(fmt.Sprint(base), ""); v.LogReaches.Before(r.To) {
			c.t.Errorf("%+v was replayed only to %v", r, v.LogReaches)
		}
		points += last - first + 1
		for index, want := range c.hashes {
			if first <= index && index <= last {
				if v := c.verify("", fmt.Sprint(base, "@", index)); v.StateHash != want {
					c.t.Errorf("point %d has the hash %s, but the cluster had %s", index, v.StateHash, want)
				}
				break
			}
		}
	}
	return points
}

// TestSimFollowing cuts the power and isolates leaders while a backup follows and prunes, and the cluster codes and
// encrypts. RINGBIN_FOLLOW_RUNS sets the number of simulations.
func TestSimFollowing(t *testing.T) {
	testenv.Long(t)
	runs, err := strconv.ParseUint(cmp.Or(os.Getenv("RINGBIN_FOLLOW_RUNS"), "2"), 10, 64)
	if err != nil {
		t.Fatalf("RINGBIN_FOLLOW_RUNS: %v", err)
	}
	var done, points uint64
	for seed := simSeed(t); done < runs && !t.Failed(); seed, done = seed+1, done+1 {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			testcluster.Simulate(t, seed, func(t *testing.T) {
				t.Helper()
				points += followThroughFaults(t, seed)
			})
		})
	}
	t.Logf("%d runs, with %d restorable points", done, points)
}

func followThroughFaults(t *testing.T, seed uint64) (points uint64) {
	t.Helper()
	target := node.BackupSchedule{Keep: followPeriod}
	if key, err := backup.NewKey(); err == nil && seed%2 == 0 {
		target.Access.KeyFile = secretFile(t, key)
	}
	c := startFollowed(t, 3, target)
	oldest, sim := c.timeline().Ranges[0].First, c.Sim()
	c.Configure(`{"s3":{"encryption":"always"},"clock_proof_seconds":60}`)
	c.write(0, codedBytes)
	c.awaitShipped()
	c.Code(storage.Scheme42)
	c.Configure(`{"s3":{"encryption":"off"}}`)
	for range 2 {
		leader := c.WaitLeader()
		c.write(sim.Rand(3), 100)
		time.Sleep(time.Duration(sim.Rand(1500)) * time.Millisecond)
		c.write(sim.Rand(3), 100)
		switch sim.Rand(3) {
		case 0:
			c.Isolate(leader)
			c.write(leader, 10)
			c.write((leader+1)%3, 100)
			c.Heal()
		case 1:
			c.PowerLoss(leader)
			c.write((leader+1)%3, 100)
			c.Restart(leader)
		default:
			c.PowerLossOf(0, 1, 2)
			for i := range 3 {
				c.Restart(i)
			}
		}
		c.WaitReady()
	}
	c.WaitFor("pruning", func() bool { time.Sleep(time.Second); return c.timeline().Ranges[0].First != oldest })
	c.write(0, 100)
	reported := c.awaitShipped()
	ranges := c.timeline().Ranges
	_, end, _ := strings.Cut(ranges[len(ranges)-1].Last, "@")
	if last, _ := strconv.ParseUint(end, 10, 64); len(ranges) != 1 || last < reported {
		t.Errorf("index %d was reported, and the backup has %+v", reported, ranges)
	}
	synctest.Wait() // no time passes from here on, so nothing more expires
	return c.checkRanges()
}

// TestSimFollowingNoticesRollback starts a node from an older copy of its disk, and writes past the backup's index.
func TestSimFollowingNoticesRollback(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := startFollowed(t, 1, node.BackupSchedule{})
		restart := func(target node.BackupSchedule, meanwhile func()) {
			c.Stop(0)
			meanwhile()
			c.Reconfigure(0, func(cfg *node.Config) { cfg.Backup = target })
			c.Restart(0)
			c.WaitReady()
		}
		restart(c.target, func() { c.CopyDataDir(0, "/copy") })
		c.write(0, 100)
		shipped := c.awaitShipped()
		restart(node.BackupSchedule{}, func() {
			c.MoveDataDir(0, c.DataDir(0), "/abandoned")
			c.MoveDataDir(0, "/copy", c.DataDir(0))
		})
		for c.Status(0).Applied < shipped+10 {
			c.write(0, 100)
		}
		restart(c.target, func() { clear(c.hashes) })
		if c.awaitShipped(); len(c.timeline().Ranges) != 2 {
			t.Fatalf("two histories were spliced: %+v", c.timeline().Ranges)
		}
		c.checkRanges()
	})
}

// TestSimFollowingThroughUpgradeAndRotation restores a moment on each side of both, each with the secret of its time.
func TestSimFollowingThroughUpgradeAndRotation(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := &followedRig{t: t, target: node.BackupSchedule{To: filepath.Join(t.TempDir(), "backup"), Follow: true}, hashes: map[uint64]string{}}
		c.Cluster = testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.Backup, cfg.Level = c.target, new(meta.LevelFloor) }})
		old, next := string(c.Config(0).Secret), numberedSecret(2, cluster.NewSecret())
		secrets := map[time.Time]string{}
		restart := func(change func(*node.Config)) {
			time.Sleep(time.Second)
			secrets[time.Now()] = old
			time.Sleep(time.Second)
			c.Stop(0)
			c.Reconfigure(0, change)
			c.Restart(0)
			c.WaitReady()
		}
		c.WaitFor("a snapshot at the old level", func() bool { return c.Status(0).LastBackup != nil })
		restart(func(cfg *node.Config) { cfg.Level = nil })
		c.Configure(`{"s3":{"encryption":"always"}}`)
		c.key = newBucketKey(t, c.Cluster)
		c.key.put(t, c.Cluster, 0, "/photos", "", nil)
		c.write(0, 100)
		c.awaitShipped()
		restart(setSecrets([]string{next, old}))
		c.WaitFor("the end of the rotation", func() bool {
			time.Sleep(time.Second)
			return slices.ContainsFunc(c.Status(0).Findings, func(f nodehealth.Finding) bool { return f.Code == nodehealth.CodeSecretRetired })
		})
		secrets[time.Now()] = next
		time.Sleep(time.Minute)
		if c.awaitShipped(); c.timeline().Gaps != nil {
			t.Errorf("the rotation has left a gap: %+v", c.timeline().Gaps)
		}
		for at, secret := range secrets {
			o := backup.RestoreOptions{Dir: c.target.To, At: at.Format(time.RFC3339Nano), DataDir: filepath.Join(t.TempDir(), "data"), Secret: []byte(secret)}
			if _, err := backup.Restore(t.Context(), o); err != nil {
				t.Errorf("%s: %v", o.At, err)
			}
		}
	})
}

func TestSimLogIsKeptForFollowersWithinItsLimit(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		testcluster.SimOf(t).Tune(cluster.Tuning{SnapshotThreshold: 16, TrailingLogs: 8, SnapshotInterval: time.Second, RetainedBytes: 40 << 10})
		c := testcluster.Start(t, 1, testcluster.Options{})
		k, s, follower := newBucketKey(t, c), c.Node(0).Service(), accounts.Caller{Backups: true}
		k.put(t, c, 0, "/photos", "", nil)
		start, err := s.Operations.ReadFeed(t.Context(), follower, feed.Position{})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Operations.ReportProgress(t.Context(), follower, feed.Progress{Name: "slow", Log: "1", Index: start.Head.Index}); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			writes int
			want   feed.Break
		}{{80, ""}, {600, feed.Gap}} {
			for range step.writes {
				k.put(t, c, 0, "/photos/a", "small", nil)
				time.Sleep(100 * time.Millisecond)
			}
			if b, err := s.Operations.ReadFeed(t.Context(), follower, start.Head); err != nil || b.Break != step.want {
				t.Fatalf("after %d writes: %q with %d entries, %v", step.writes, b.Break, len(b.Entries), err)
			}
		}
	})
}
