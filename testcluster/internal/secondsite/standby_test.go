package secondsite_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/feed"
	nodehealth "ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/node/standby"
	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/storage/meta"
	"ringbin/storage/table"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/secondsite"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// standbyRig is a simulated cluster with a standby. Its last node has not started, and can serve the promoted directory.
type standbyRig struct {
	*testcluster.Cluster

	t    *testing.T
	key  testcluster.Key
	site *secondsite.Site
}

func simulateStandby(t *testing.T, nodes, drives int, test func(c *standbyRig)) {
	t.Helper()
	testcluster.Simulate(t, testenv.Seed(t), func(t *testing.T) {
		t.Helper()
		testcluster.SimOf(t).Tune(cluster.Tuning{SnapshotThreshold: 16, TrailingLogs: 8, SnapshotInterval: time.Second, RetainedBytes: 20 << 10})
		c := &standbyRig{t: t, Cluster: testcluster.Start(t, nodes, testcluster.Options{
			Later: 1, Drives: func(int) []int64 { return slices.Repeat([]int64{1 << 30}, drives) },
		})}
		c.key = c.Key(testcluster.S3)
		c.site = secondsite.New(t, c, testenv.Seed(t), drives)
		c.site.Options.Logger = c.Config(0).Logger.With("process", "standby")
		c.putThrough(0, "/photos", "")
		c.put("first", 100)
		test(c)
	})
}

const codedBytes = storage.CodedMin + 1

func numberedSecret(number int, secret string) string {
	_, text, _ := strings.Cut(secret, ":")
	return fmt.Sprint(number, ":", text)
}

func setSecrets(lines []string) func(*node.Config) {
	return func(c *node.Config) { c.Secret = []byte(strings.Join(lines, "\n")) }
}

// send sends an S3 request to a node, requires a status, and returns the body of the response.
func (c *standbyRig) send(through int, method, path string, body io.Reader, status int) string {
	c.t.Helper()
	client := c.Client(through, c.key.Secret)
	client.KeyID = c.key.ID

	a, err := client.Do(method, path, nil, body)
	if err != nil || a.Status != status {
		c.t.Fatalf("%s %s through node %d: %d %s (%v), want %d", method, path, through, a.Status, a.Body, err, status)
	}
	return string(a.Body)
}

func (c *standbyRig) putThrough(through int, path, body string) {
	c.t.Helper()
	c.send(through, http.MethodPut, path, strings.NewReader(body), http.StatusOK)
}

func (c *standbyRig) wantObject(through int, name string, size int) {
	c.t.Helper()
	if got := c.send(through, http.MethodGet, "/photos/"+name, nil, http.StatusOK); got != textOf(name, size) {
		c.t.Fatalf("node %d has other content for %s: %q", through, name, got)
	}
}

func textOf(name string, size int) string { return strings.Repeat(name, size)[:size] }

func (c *standbyRig) put(name string, size int) storage.CID {
	c.t.Helper()
	c.putThrough(0, "/photos/"+name, textOf(name, size))
	return storage.SumCID([]byte(textOf(name, size)))
}

func (c *standbyRig) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *standbyRig) remove(name string) {
	c.t.Helper()
	c.send(0, http.MethodDelete, "/photos/"+name, nil, http.StatusNoContent)
}

// awaitErased waits until the primary tells followers that content is gone.
func (c *standbyRig) awaitErased(cid storage.CID) {
	c.t.Helper()
	c.WaitFor("the erasure", func() bool {
		time.Sleep(time.Second)
		a, err := c.Operator(0).Do(http.MethodGet, "/api/admin/backup/blobs/"+cid.String(), nil, nil)
		return err == nil && a.Status == http.StatusNotFound
	})
}

// follow starts the standby again, and waits until it has caught up.
func (c *standbyRig) follow() {
	c.t.Helper()
	c.must(c.site.Start())
	c.catchUp()
}

func (c *standbyRig) catchUp() {
	c.t.Helper()
	c.site.Await("the standby to catch up", secondsite.CaughtUp())
}

// wantProblem requires the standby to report a problem instead of catching up.
func (c *standbyRig) wantProblem(text string) {
	c.t.Helper()
	caughtUp := secondsite.CaughtUp()
	c.site.Await("a problem", func(s standby.Status) bool { return s.Problem != "" || caughtUp(s) })
	if s := c.site.Status(); !strings.Contains(s.Problem, text) {
		c.t.Fatalf("the standby has not stopped with %q: %+v", text, s)
	}
}

func (c *standbyRig) awaitReason(code string) {
	c.t.Helper()
	c.WaitFor(code, func() bool {
		return slices.ContainsFunc(c.Node(0).Service().Health().Reasons, func(r nodehealth.Reason) bool { return r.Code == code })
	})
}

func (c *standbyRig) wantComplete() {
	c.t.Helper()
	c.site.Stop()
	if c.site.Check() > 0 {
		c.t.Fatal("the standby is not promotable without a loss")
	}
}

func (c *standbyRig) promote(o standby.PromoteOptions) (standby.Promotion, error) {
	c.site.Stop()
	o.Options = c.site.Machine()
	if o.Trust == nil {
		o.Trust, _ = cluster.ParseTrust(c.Config(0).Secret)
	}
	if o.Primary == nil {
		o.Primary = []standby.Endpoint{{Source: c.site.Source(), URL: "its URL"}}
	}
	return standby.Promote(c.t.Context(), o)
}

func (c *standbyRig) wantRefusal(text string, o standby.PromoteOptions) {
	c.t.Helper()
	if _, err := c.promote(o); err == nil || !strings.Contains(err.Error(), text) {
		c.t.Fatalf("the promotion was not refused with %q: %v", text, err)
	}
}

// servePromoted replaces the cluster by a node with the standby's directory, and returns its number.
func (c *standbyRig) servePromoted() int {
	c.t.Helper()
	last := c.Len() - 1
	for i := range last {
		c.Gone(i)
	}
	c.must(durable.MkdirAll(c.MachineFS(last), secondsite.DataDir))
	c.must(simdisk.CopyTree(c.site.Disk, secondsite.DataDir, c.MachineFS(last), secondsite.DataDir, nil))
	c.Reconfigure(last, func(cfg *node.Config) { cfg.Join = nil })
	c.Join(last)
	c.WaitReady()
	return last
}

// outrunLog writes until the nodes have dropped the entries up to now.
func (c *standbyRig) outrunLog() {
	source := c.site.Source()
	start, err := source.Log(c.t.Context(), feed.Position{})
	for b := start; err == nil && b.Break != feed.Gap; b, err = source.Log(c.t.Context(), start.Head) {
		for range 40 {
			c.put("filler", 10)
		}
		time.Sleep(time.Second)
	}
	c.must(err)
}

// TestSimStandbySurvivesPowerCuts cuts the power at each step of the first copy, of following and erasing, of catching up
// after a gap, and of a promotion.
func TestSimStandbySurvivesPowerCuts(t *testing.T) {
	testenv.Long(t)
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		c.SetGrace(time.Second)
		deleted := c.put("deleted", 100)
		c.site.CutAtEachSync(func() {
			c.follow()
			c.remove("deleted")
			c.put("large", 2*storage.BundledMax)
			c.awaitErased(deleted)
			c.catchUp()
			c.catchUp()
		})
		if c.site.Has(deleted) {
			c.t.Error("deleted content stays")
		}
		c.remove("first")
		c.put("missed", 100)
		c.outrunLog()
		c.site.CutAtEachSync(func() {
			c.follow()
			c.Kill(0)
			_, err := c.promote(standby.PromoteOptions{Force: true})
			c.must(err)
		})
		promoted := c.servePromoted()
		c.wantObject(promoted, "missed", 100)
		c.JoinThrough(promoted, "") // it needs a real snapshot
		c.WaitReady()
	})
}

// pauseNextFetch restarts the standby, and calls `during` after it has read its next entries and before it has their content.
func (c *standbyRig) pauseNextFetch(during func()) {
	c.t.Helper()
	reached, resume := make(chan struct{}), make(chan struct{})
	defer close(resume)
	c.site.BeforeFetch = sync.OnceFunc(func() { close(reached); <-resume })
	c.must(c.site.Start())
	<-reached
	during()
}

func TestSimStandbyMissesErasedContent(t *testing.T) {
	testenv.Long(t)
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		c.SetGrace(time.Second)
		c.follow()
		c.site.Stop()
		brief := c.put("brief", 100)
		c.site.CutAtEachSync(func() {
			c.pauseNextFetch(func() {
				c.remove("brief")
				c.awaitErased(brief)
			})
			c.catchUp()
		})
		writer := c.Client(0, c.Token(0, "write", "read"))
		note, err := workload.CreateBurnPaste(writer, 200)
		c.must(err)
		c.site.CutAtEachSync(func() {
			c.pauseNextFetch(func() {
				_, err := c.Client(0, c.Token(0, "read")).Do(http.MethodGet, "/api/v1/paste.php?hash="+note.Hash, nil, nil)
				c.must(err)
				c.WaitCollected(storage.SumCID([]byte(textOf("first", 100))))
			})
			c.catchUp()
		})
	})
}

// TestSimStandbyKeepsContentThatReturns lets a collection run while the next entries refer to garbage again.
func TestSimStandbyKeepsContentThatReturns(t *testing.T) {
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		c.SetGrace(time.Second)
		c.follow()
		c.site.Stop()
		c.remove("first")
		c.outrunLog()
		c.follow() // the new state has no record of that content
		c.site.Stop()
		if !c.site.Has(c.put("first", 100)) {
			c.t.Fatal("the garbage was erased too early for this test")
		}
		c.put("second", 100)
		c.pauseNextFetch(func() { time.Sleep(5 * c.site.Options.CollectEvery) })
		c.catchUp()
		c.wantComplete()
	})
}

func TestSimStandbyKeepsItsCopy(t *testing.T) {
	simulateStandby(t, 3, 1, func(c *standbyRig) {
		c.site.Options.ScrubEvery = 5 * time.Second
		coded := c.put("coded", codedBytes)
		c.Configure(`{"s3":{"encryption":"always"}}`)
		c.put("encrypted", 100)
		c.follow()
		c.Code(storage.Scheme42)
		c.wantComplete()
		if d, err := datadir.Open(c.site.Machine().FS, secondsite.DataDir); err == nil {
			c.t.Fatal("a node starts on the standby's directory", d.Close())
		}

		volume := c.site.Mounts.Drives()[0]
		for name, size := range volume.Files() {
			if size >= codedBytes {
				c.must(volume.FlipBit(name))
			}
		}
		if c.site.Has(coded) {
			c.t.Fatal("nothing was damaged")
		}
		c.follow()
		time.Sleep(3 * c.site.Options.ScrubEvery)
		c.wantComplete()

		c.follow()
		c.site.SetFull(true)
		c.awaitReason(nodehealth.CodeStandbyProblem)
		c.put("waits", 100)
		c.wantProblem("are full")
		c.site.SetFull(false)
		c.catchUp()
		c.site.PowerLoss()

		c.must(c.site.Disk.RemoveAll(secondsite.DataDir + "/" + datadir.Blobs))
		c.wantRefusal("--allow-lost", standby.PromoteOptions{DryRun: true})
		c.follow()
		c.wantComplete()
	})
}

func TestSimStandbyPassesLostContent(t *testing.T) {
	simulateStandby(t, 1, 1, func(c *standbyRig) {
		c.follow()
		c.site.Stop()
		c.put("lost", 512<<10)
		c.PullDrive(0, 0)
		c.Kill(0) // empties its cache
		c.Restart(0)
		c.follow()
		c.site.Await("the missing blob", func(s standby.Status) bool { return s.MissingBlobs == 1 })
		c.Kill(0)
		c.wantRefusal("1 of 2 blobs", standby.PromoteOptions{Force: true})
		c.ReturnDrive(0, 0)
		c.Restart(0)
		c.WaitReady()
		c.follow()
		c.wantComplete()
		time.Sleep(4 * time.Minute)
		c.awaitReason(nodehealth.CodeStandbyBehind)
	})
}

func TestSimStandbyStopsAtRewind(t *testing.T) {
	for name, afterwards := range map[string]func(c *standbyRig){
		"lower index": func(*standbyRig) {},
		"same indexes": func(c *standbyRig) {
			for range 12 {
				c.put("other", 10)
			}
		},
		"behind a gap": func(c *standbyRig) { c.outrunLog(); c.outrunLog() },
		"recovery": func(c *standbyRig) {
			c.Stop(0)
			c.must(c.Recover(0))
			c.Restart(0)
			c.WaitReady()
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateStandby(t, 1, 0, func(c *standbyRig) {
				c.SetGrace(time.Second)
				c.follow()
				c.CopyDataDir(0, "/copy")
				last := c.put("last", 100)
				applied := c.Status(0).Applied
				c.WaitFor("a report", func() bool { time.Sleep(time.Second); return c.Status(0).Followers[0].Index >= applied })
				c.catchUp()
				c.site.Stop()
				c.Stop(0)
				c.MoveDataDir(0, c.DataDir(0), "/abandoned")
				c.MoveDataDir(0, "/copy", c.DataDir(0))
				c.Restart(0)
				c.WaitReady()
				afterwards(c)
				c.must(c.site.Start())
				c.wantProblem("--resync")
				c.awaitReason(nodehealth.CodeStandbyProblem)
				c.wantComplete()
				c.site.Options.Resync = true
				c.follow()
				c.reclaim(last)
			})
		})
	}
}

// reclaim checks that the standby keeps the object "last" for just as long as the operator wants it.
func (c *standbyRig) reclaim(last storage.CID) {
	c.t.Helper()
	collect := func() {
		c.follow()
		time.Sleep(30 * time.Second) // far longer than the grace period and a collection
		c.site.Stop()
	}
	collect()
	if !c.site.Has(last) {
		c.t.Fatal("the last writes are erased")
	}
	c.wantRefusal("standby reclaim", standby.PromoteOptions{Force: true})
	c.must(standby.Reclaim(c.t.Context(), c.site.Machine(), func(f standby.Former) error {
		if len(f.Listed) != 1 || f.Listed[0].Key != "last" {
			return fmt.Errorf("listed: %+v", f)
		}
		return nil
	}))
	collect()
	if c.site.Has(last) {
		c.t.Error("the space is not freed")
	}
	c.wantComplete()
}

// moveToOldPrimary replaces the standby's machine by one with the directory of node 0.
func (c *standbyRig) moveToOldPrimary() {
	c.t.Helper()
	c.site = secondsite.New(c.t, c, 1, 0)
	c.must(durable.MkdirAll(c.site.Disk, secondsite.DataDir))
	c.must(simdisk.CopyTree(c.MachineFS(0), secondsite.DataDir, c.site.Disk, secondsite.DataDir, nil))
}

// TestSimSuccessorIsFollowed lets a second standby and the old primary follow a planned switch, with a power cut at each step.
func TestSimSuccessorIsFollowed(t *testing.T) {
	testenv.Long(t)
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		last := c.put("last", 100)
		second := secondsite.New(c.t, c, 2, 0)
		second.Options.Name = "c"
		c.must(second.Start())
		c.follow()
		handover, err := c.Node(0).Service().Operations.BeginHandover(c.t.Context(), accounts.Caller{Operator: true}, "b", true)
		c.must(err)
		p, err := c.promote(standby.PromoteOptions{})
		c.must(err)

		second.Await("a growing lag", func(s standby.Status) bool { return s.LagSeconds > 5 })
		if s := second.Status(); !strings.Contains(s.Problem, p.Cluster) || !s.Reaches.Truncate(time.Second).Equal(handover.Since) {
			c.t.Errorf("behind a primary that was retired at %v: %+v", handover.Since, s)
		}
		second.Stop()
		second.ForgetHistory()
		c.Kill(0)
		const size = 1 << 20
		c.putThrough(c.servePromoted(), "/photos/new", textOf("new", size))

		c.moveToOldPrimary()
		c.site.Options.Name = "a"
		c.site.Options.FreeFloorBytes = secondsite.VolumeBytes - size/4
		if err := c.site.Start(); err == nil || !strings.Contains(err.Error(), "lacks about 768 KiB") {
			c.t.Fatalf("a node without room is converted: %v", err)
		}
		d, err := datadir.Open(c.site.Disk, secondsite.DataDir)
		c.must(err)
		if d.Identity().Cluster != p.From || d.Exists(datadir.States) {
			c.t.Errorf("a refusal has changed the node: %+v", d.Identity())
		}
		c.must(d.Close())
		c.site.Options.FreeFloorBytes = 0

		for _, c.site = range []*secondsite.Site{c.site, second} {
			c.site.CutAtEachSync(func() {
				c.follow()
				if s := c.site.Status(); s.Cluster != p.Cluster || s.Problem != "" {
					c.t.Errorf("behind the successor: %+v", s)
				}
			}, last)
		}
	})
}

func TestSimStandbyReportsItsSpace(t *testing.T) {
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		const room = 1 << 20
		c.site.Options.FreeFloorBytes = room
		c.follow()
		c.site.Disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 100 * room, AvailBytes: 2 * room})
		c.awaitReason(nodehealth.CodeStandbyProblem)
		c.catchUp()

		c.put("large", 3*room)
		c.site.Await("the estimate", func(s standby.Status) bool { return s.LackingBytes == 2*room })
		c.wantProblem("lacks about 2.0 MiB")

		c.site.SetFull(false)
		c.site.Await("good health", func(s standby.Status) bool { return s.Status == "ok" && s.LackingBytes == 0 })
	})
}

func TestSimOldPrimaryKeepsItsLastWrites(t *testing.T) {
	testenv.Long(t)
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		c.SetGrace(time.Second)
		c.follow()
		c.wantRefusal("the primary is running", standby.PromoteOptions{Force: true})
		last := c.put("last", 100)
		c.PowerLoss(0)
		c.wantRefusal("add --force", standby.PromoteOptions{})
		_, err := c.promote(standby.PromoteOptions{Force: true})
		c.must(err)
		c.putThrough(c.servePromoted(), "/photos/new", textOf("new", 100))

		c.moveToOldPrimary()
		if err := c.site.Start(); err == nil {
			c.t.Fatal("a node's directory is converted without --reuse")
		}
		c.site.Options.Reuse = true
		c.site.CutAtEachSync(c.follow, last)
		c.reclaim(last)
	})
}

// TestSimStandbySurvivesMistakes resyncs to a worse primary and goes back, with an old node.json and a damaged state on the way.
func TestSimStandbySurvivesMistakes(t *testing.T) {
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		const identity = secondsite.DataDir + "/" + datadir.IdentityFile
		c.follow()
		c.site.Stop()
		c.must(vfs.Copy(c.site.Disk, identity, "/old"))
		c.outrunLog()
		c.follow()
		c.site.Stop()
		c.must(errors.Join(vfs.Copy(c.site.Disk, identity, "/new"), vfs.Copy(c.site.Disk, "/old", identity)))
		c.site.Options.Resync = true
		if c.site.Start() == nil {
			c.t.Fatal("an old node.json is accepted")
		}
		c.must(vfs.Copy(c.site.Disk, "/new", identity))
		c.remove("first")
		c.site.Options.Resync = true
		c.follow()
		c.site.Stop()
		c.Kill(0)

		d, err := datadir.OpenForStandby(c.site.Disk, secondsite.DataDir)
		c.must(err)
		current := d.Path(datadir.States + "/" + d.Identity().Standby.State.Folder)
		c.must(errors.Join(d.Close(), c.site.Disk.RemoveAll(current), c.site.Disk.MkdirAll(current, 0o700)))
		c.wantRefusal("cannot be opened", standby.PromoteOptions{Force: true})
		c.must(standby.Swap(c.t.Context(), c.site.Machine()))
		c.must(standby.Reclaim(c.t.Context(), c.site.Machine(), func(standby.Former) error { return nil }))
		_, err = c.promote(standby.PromoteOptions{Force: true})
		c.must(err)
		c.wantObject(c.servePromoted(), "first", 100)
	})
}

// tamperedSource replaces the last entry of each batch, and can run something before a takeover.
type tamperedSource struct {
	standby.Source

	command        meta.Command
	beforeTakeOver func()
}

func (s tamperedSource) Log(ctx context.Context, after feed.Position) (feed.Batch, error) {
	b, err := s.Source.Log(ctx, after)
	if n := len(b.Entries); n > 0 && s.command != nil {
		stamp, _, _ := table.DecodeEntry(b.Entries[n-1].Data)
		command, _ := meta.EncodeCommand(meta.Header{ID: meta.RequestID{1}}, s.command)
		b.Entries[n-1].Data = table.EncodeEntry(stamp, [][]byte{command})
	}
	return b, err
}

func (s tamperedSource) TakeOver(ctx context.Context, t feed.Takeover) error {
	s.beforeTakeOver()
	return s.Source.TakeOver(ctx, t)
}

func TestSimStandbyStopsAtWrongEntries(t *testing.T) {
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		stopsAt := func(command meta.Command, text string) {
			c.site.Options.Source = nil
			c.follow()
			c.site.Stop()
			c.put(text[:4], 100)
			c.site.Options.Source = tamperedSource{Source: c.site.Source(), command: command}
			c.must(c.site.Start())
			c.wantProblem(text)
			c.wantComplete()
		}
		stopsAt(meta.RaiseLevel{Level: meta.LevelNewest + 1, Members: []storage.NodeID{c.ID(0)}}, "Install the primary's version")
		stopsAt(meta.Tick{}, "another state hash")

		operator := accounts.Caller{Operator: true}
		_, err := c.Node(0).Service().Operations.BeginHandover(c.t.Context(), operator, "b", true)
		c.must(err)
		if p, err := c.promote(standby.PromoteOptions{Force: true}); err != nil || p.Planned || c.Node(0).Service().Operations.CancelHandover(c.t.Context(), operator, false) == nil {
			c.t.Errorf("a forced promotion leaves the handover open: %+v, %v", p, err)
		}
		c.servePromoted()
	})
}

func TestSimPromotionNeedsTheSecret(t *testing.T) {
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		old := string(c.Config(0).Secret)
		trust, _ := cluster.ParseTrust([]byte(old))
		c.follow()
		c.Stop(0)
		c.Reconfigure(0, setSecrets([]string{numberedSecret(2, cluster.NewSecret()), old}))
		c.Restart(0)
		c.WaitReady()
		c.catchUp()
		c.wantRefusal("during a rotation", standby.PromoteOptions{DryRun: true, Trust: trust})
		if p, err := c.promote(standby.PromoteOptions{DryRun: true}); err != nil || p.Done || p.Checked != 1 {
			c.t.Errorf("%+v: %v", p, err)
		}
		c.follow()
	})
}

func TestSimOnlyOneSideAcknowledges(t *testing.T) {
	simulateStandby(t, 3, 0, func(c *standbyRig) {
		operator := accounts.Caller{Operator: true}
		cancel := func() error { return c.Node(1).Service().Operations.CancelHandover(c.t.Context(), operator, false) }
		handOver := func() {
			_, err := c.Node(2).Service().Operations.BeginHandover(c.t.Context(), operator, "b", false)
			c.must(err)
		}
		c.follow()
		c.WaitFor("its report", func() bool { return c.Status(0).Followers[0].Reaches != nil })
		c.site.Stop()
		handOver()
		c.awaitReason(nodehealth.CodeHandedOver)
		tampered := tamperedSource{Source: c.site.Source(), beforeTakeOver: func() {
			c.must(cancel())
			c.put("between", 100)
			handOver()
		}}
		c.wantRefusal("not handed over", standby.PromoteOptions{Primary: []standby.Endpoint{{Source: tampered, URL: "its URL"}}})
		c.must(cancel())

		body, rest := io.Pipe()
		status := make(chan int)
		go func() {
			a, _ := c.Client(0, "").Do(http.MethodPost, "/p", map[string]string{"Content-Type": "application/octet-stream"}, body)
			status <- a.Status
		}()
		_, _ = io.WriteString(rest, textOf("late", 100))
		time.Sleep(time.Second) // the node admits the request
		handOver()
		p, err := c.promote(standby.PromoteOptions{})
		_ = rest.Close()
		if got := <-status; got != http.StatusServiceUnavailable || err != nil || !p.Planned {
			c.t.Fatalf("both sides acknowledge writes: status %d after %+v, %v", got, p, err)
		}
		for i := range 3 {
			c.PowerLoss(i)
		}
		for i := range 3 {
			c.Restart(i)
		}
		c.WaitReady()
		if cancel() == nil || c.Node(0).Service().Ready() {
			c.t.Fatal("both sides acknowledge writes after a cancellation")
		}
		c.send(0, http.MethodGet, "/photos/first", nil, http.StatusServiceUnavailable)
		promoted := c.servePromoted()
		c.wantObject(promoted, "between", 100)
		c.putThrough(promoted, "/photos/new", "new")
	})
}
