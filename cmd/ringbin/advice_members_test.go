package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/service/operations"
	"ringbin/storage/meta"
	"ringbin/testcluster"
)

var oneSpareNode = testcluster.Options{Later: 1}

// memberAdviceCases are the cases about members, votes and the quorum.
var memberAdviceCases = []adviceCase{
	{
		code: health.CodeNodeDown, name: "that returns", nodes: 3,
		provoke: func(o *operator) { o.Kill(2) },
		follow: func(o *operator) {
			o.named("n2")
			o.told("Start each member that is down")
			o.Restart(2)
		},
	},
	{
		code: health.CodeNodeDown, name: "lost, one of three", nodes: 3, options: oneSpareNode,
		provoke: func(o *operator) { o.Lose(2) },
		follow:  func(o *operator) { o.replaceLostMember(3) },
	},
	{
		code: health.CodeNodeDown, name: "lost, one of three with content", nodes: 3, options: testcluster.Options{Joining: 1, Later: 1},
		configure: func(_ *operator, i int, c *node.Config) { c.NoContent = i == 3 },
		provoke:   func(o *operator) { o.Lose(2) },
		follow:    func(o *operator) { o.replaceLostMember(4) },
	},
	{
		code: health.CodeNodeDown, name: "lost, one of three with two replicas", nodes: 3, options: oneSpareNode,
		provoke: func(o *operator) {
			o.cli("settings", "set", "copies=2", "--yes")
			o.WaitFor("two replicas", func() bool { return o.Status(0).R == 2 })
			o.Lose(2)
		},
		follow: func(o *operator) { o.replaceLostMember(3) },
	},
	{
		code: health.CodeNodeDown, name: "lost, one of four", nodes: 3, options: testcluster.Options{Joining: 1},
		provoke: func(o *operator) { o.loseThirdAndElect() },
		follow: func(o *operator) {
			o.cli(append(o.quoted("cluster remove", "NAME", o.finding.Members[0].Name), "--yes")...) // this operator has no terminal
			o.checkRedundancy()
		},
	},
	{
		code: health.CodeNoWriteQuorum, name: "after a forced drain", nodes: 3,
		provoke: func(o *operator) {
			const warning = "uploads will fail until you bring back n2"
			o.Kill(2)
			o.WaitLeader()
			if _, err := o.try("cluster", "leave", "n1"); err == nil || !strings.Contains(err.Error(), warning) {
				o.t.Errorf("without --force: %v", err)
			}
			if out := o.cli("cluster", "leave", "n1", "--force"); !strings.Contains(out, warning) {
				o.t.Errorf("with --force: %s", out)
			}
		},
		follow: func(o *operator) {
			o.named("n2")
			o.cli(o.quoted("cluster abort-leave", "NAME", "n1")...)
			o.WaitFor("the end of the rebalance", func() bool { return o.Status(0).NextRing == 0 })
			o.storeContent()
			o.Restart(2)
		},
	},
	{
		code: health.CodeNoTolerance, name: "with a voter down", nodes: 3,
		provoke: func(o *operator) { o.Kill(2) },
		follow: func(o *operator) {
			o.notTold("Add a")
			o.told("Bring back the voters that are down")
			o.Restart(2)
		},
	},
	{
		code: health.CodeNoTolerance, name: "with two nodes", nodes: 2, options: oneSpareNode,
		provoke: func(*operator) {},
		follow: func(o *operator) {
			o.told("Add a third node; one with --no-content is enough")
			o.Reconfigure(2, func(c *node.Config) { c.NoContent = true })
			o.Join(2)
		},
	},
	{
		code: health.CodeNoTolerance, name: "with too few votes", nodes: 2, options: oneSpareNode,
		provoke: func(o *operator) {
			o.cli("settings", "set", "voter_target=2")
			o.Join(2)
			o.WaitReady()
		},
		follow: func(o *operator) { o.run("settings set voter_target") },
	},
	{
		code: health.CodeVoters, nodes: 3, options: oneSpareNode,
		provoke: func(o *operator) {
			o.Join(3)
			o.WaitReady()
			o.Kill(3)
			o.storeContent() // it falls behind
			o.cli("settings", "set", "voter_target=4")
		},
		follow: func(o *operator) {
			o.told("start the members that are down")
			o.Restart(3)
		},
	},
	{
		code: health.CodeNoLeader, name: "with members that return", nodes: 3,
		provoke: func(o *operator) {
			o.Kill(1)
			o.Kill(2)
			o.readAdvice(health.CodeNoLeader, health.CodeNodeDown)
		},
		follow: func(o *operator) {
			o.told("Start the members that are down")
			o.Restart(1)
			o.Restart(2)
		},
	},
	{
		code: health.CodeNoLeader, name: "in a partition", nodes: 3,
		provoke: func(o *operator) {
			o.Isolate(0)
			o.readAdvice(health.CodeNoLeader, health.CodeNodeDown)
		},
		follow: func(o *operator) {
			o.told("repair the network")
			o.Heal()
		},
	},
	{
		code: health.CodeNoLeader, name: "with the quorum lost", nodes: 3, realTime: true,
		provoke: func(o *operator) {
			o.Lose(1)
			o.Lose(2)
			o.readAdvice(health.CodeNoLeader, health.CodeNodeDown)
		},
		follow: func(o *operator) {
			o.told("stop a survivor")
			o.Stop(0)
			command := o.quoted("cluster recover", "DIR", o.DataDir(0))
			if out, err := o.try(command...); !asksForYes(err) || !strings.Contains(out, "lost        0 blobs") {
				o.t.Fatalf("the recovery does not show its effect and ask for --yes: %v\n%s", err, out)
			}
			o.cli(append(command, "--yes")...)
			o.Restart(0)
		},
	},
	{
		code: health.CodeDiverged, name: "with all members up", nodes: 2, realTime: true,
		provoke: func(o *operator) { o.forkState(1) },
		follow: func(o *operator) {
			o.told("Stop all nodes")
			o.Stop(0)
			o.Stop(1)
			o.run("fsck", "DIR", o.DataDir(0))
			o.run("cluster recover", "DIR", o.DataDir(0))
			o.Restart(0)
			o.WaitReady()
			o.write(o.secretFile(1), string(o.Config(1).Secret)) // on a packaged node, the command finds that file by itself
			o.cli(append(o.quoted("cluster rejoin", "DIR", o.DataDir(1)), "--cluster-secret-file", o.secretFile(1))...)
			o.Restart(1)
		},
	},
	{
		code: health.CodeDiverged, name: "with a member down", nodes: 3, realTime: true,
		provoke: func(o *operator) {
			o.forkState(1)
			o.readAdvice(health.CodeDiverged, health.CodeNodeDown)
		},
		follow: func(o *operator) {
			o.notTold("cluster recover")
			o.told("and start them")
			o.Restart(2)
			o.told("A node with another state then exits")
			o.WaitFor("exit of the node with another state", func() bool { return len(o.Node(1).Failed()) > 0 })
			o.Kill(1)
			o.run("cluster rejoin", "DIR", o.DataDir(1))
			o.told("start it with --join and --replace")
			o.restartWith(1, func(c *node.Config) { c.Replace = c.Name })
		},
	},
	{
		code: health.CodeWrongCluster, name: "keeping both", options: oneSpareNode,
		provoke: func(o *operator) {
			o.foundOtherCluster(1)
			o.restartWith(0, func(c *node.Config) { c.Join = []string{o.Config(1).RPC} })
		},
		follow: func(o *operator) {
			if _, err := o.try("settings", "get", "copies"); !strings.Contains(fmt.Sprint(err), "serves no requests") {
				o.t.Fatalf("a request in the wrong cluster: %v", err)
			}
			o.removeFromJoin(1)
		},
	},
	{
		code: health.CodeWrongCluster, name: "giving up one", options: oneSpareNode, realTime: true,
		provoke: func(o *operator) {
			o.foundOtherCluster(1)
			o.restartWith(1, func(c *node.Config) { c.Join = []string{o.Config(0).RPC} })
			o.asked = 1
		},
		follow: func(o *operator) {
			o.told("stop the node")
			o.Stop(1)
			command := o.quoted("cluster rejoin", "DIR", o.DataDir(1))
			if out, err := o.try(command...); !asksForYes(err) || !strings.Contains(out, "discards    0 accounts") {
				o.t.Fatalf("the command does not show its effect and ask for --yes: %v\n%s", err, out)
			}
			o.cli(append(command, "--yes")...)
			o.Restart(1)
		},
	},
	{
		code: health.CodeForeignJoin, nodes: 2, options: oneSpareNode,
		provoke: func(o *operator) {
			o.foundOtherCluster(2)
			o.restartWith(0, func(c *node.Config) { c.Join = append(slices.Clone(c.Join), o.Config(2).RPC) })
		},
		follow: func(o *operator) { o.removeFromJoin(2) },
	},
	{
		code: health.CodeNotMember, options: testcluster.Options{Later: 2},
		provoke: func(o *operator) {
			o.Reconfigure(1, func(c *node.Config) { c.Join = []string{o.Config(2).RPC} })
			o.Join(1)
			o.asked = 1
		},
		follow: func(o *operator) {
			o.told("its log lists those that it cannot reach")
			o.WaitFor("the address in the log", func() bool { return o.log.has("at=n1", o.Config(2).RPC) })
			o.told("correct --join or --bootstrap-expect, and restart the node")
			o.restartWith(1, func(c *node.Config) { c.Join = []string{o.Config(0).RPC} })
		},
	},
	{
		code: health.CodeBehind, nodes: 3,
		provoke: func(o *operator) {
			o.Stop(2)
			o.storeContent()
			o.Sim().SetLinkFaults(testcluster.LinkFaults{Delay: 30 * time.Millisecond})
			o.Restart(2)
			o.asked = 2
		},
		follow: func(o *operator) { o.told("Wait") },
	},
	stalledNonLeader(health.CodeMemberBehind, time.Minute, "Wait"),
	stalledNonLeader(health.CodeMemberStalled, 6*time.Minute, "If its disk or link is too slow"),
	{
		code: health.CodeClosing,
		provoke: func(o *operator) {
			// An unfinished request keeps the node from exiting until its advice has been read.
			body, unfinished := io.Pipe()
			admin := o.Node(0).Addresses().Admin
			var running sync.WaitGroup
			defer running.Wait()
			defer func() { _ = unfinished.Close() }()
			running.Go(func() { _, _ = o.Operator(0).Do(http.MethodPatch, "/api/admin/settings", nil, body) })
			_, err := unfinished.Write([]byte("{"))
			o.must(err)
			o.doctor(admin) // by now the node is reading the request
			running.Go(func() { o.Stop(0) })
			o.readAdviceAt(admin, health.CodeClosing)
		},
		follow: func(o *operator) {
			o.told("start the node again")
			o.Restart(0)
		},
	},
	{
		code: health.CodeSkew, nodes: 3,
		provoke: func(o *operator) { o.SetClock(0, time.Minute) },
		follow: func(o *operator) {
			o.told("Fix its time synchronisation")
			o.SetClock(0, 0)
		},
	},
	{
		code: health.CodeRoundTrip, nodes: 3, realTime: true, // a simulation has only random delays
		configure: func(_ *operator, _ int, c *node.Config) { c.RaftMultiplier = 1 },
		provoke:   func(o *operator) { o.SetLinkFaultsOf(2, testcluster.LinkFaults{Delay: 60 * time.Millisecond}) },
		follow: func(o *operator) {
			o.named("n2")
			o.told("Restart the nodes one at a time")
			needed, err := strconv.Atoi(o.detail("--raft-multiplier "))
			o.must(err)
			for i := range 3 {
				o.restartWith(i, func(c *node.Config) { c.RaftMultiplier = needed })
			}
		},
	},
	{
		code: health.CodeOtherSecret, nodes: 3,
		provoke: func(o *operator) {
			o.restartWith(2, func(c *node.Config) { c.Secret = []byte(cluster.NewSecret()) })
		},
		follow: func(o *operator) {
			o.named("n2")
			o.told("copy another member's file to it, and restart its node")
			o.Kill(2)
			o.restartWith(2, func(c *node.Config) { c.Secret = o.Config(0).Secret })
		},
	},
	{code: health.CodeOlderNode, unprovoked: "each case begins past the floor, so package release follows this advice with a released program"},
	{
		code: health.CodeUpgrade, nodes: 2,
		configure: func(_ *operator, i int, c *node.Config) {
			if c.RaftMultiplier = 10; i == 1 { // fewer heartbeats make the hour pass faster
				c.Level = new(meta.LevelFloor)
			}
		},
		provoke: func(*operator) { time.Sleep(time.Hour) }, // for which the upgrade is left unfinished
		follow: func(o *operator) {
			o.named("n1")
			o.told("Install the new version on the named machines")
			o.restartWith(1, func(c *node.Config) { c.Level = nil })
			o.WaitFor("the newest level", func() bool { s := o.Status(0); return s.Level == s.Newest })
		},
	},
	{
		code: health.CodeZoneMajority, name: "with two zones", nodes: 3, options: oneSpareNode, configure: inZones("a", "a", "b", "c"),
		provoke: func(*operator) {},
		follow: func(o *operator) {
			o.told("add a node in another zone; one with --no-content is enough")
			o.Reconfigure(3, func(c *node.Config) { c.NoContent = true })
			o.Join(3)
		},
	},
	{
		code: health.CodeZoneMajority, name: "with three zones", nodes: 5, configure: inZones("a", "a", "a", "b", "c"),
		provoke: func(*operator) {},
		follow:  func(o *operator) { o.run("settings set voter_target") },
	},
}

func inZones(zones ...string) func(*operator, int, *node.Config) {
	return func(_ *operator, i int, c *node.Config) { c.Zone = zones[i] }
}

// loseThirdAndElect loses the third member, and waits until the others have a leader.
func (o *operator) loseThirdAndElect() {
	o.Lose(2)
	o.WaitLeader()
	o.WaitReady()
}

// replaceLostMember starts a spare node with the options of the suggested command, in a cluster that needs every member.
func (o *operator) replaceLostMember(spare int) {
	o.t.Helper()
	o.notTold("remove")
	o.told("start a new node with --replace")
	serve, err := parseLine(strings.TrimPrefix(o.finding.Members[0].Replace, "ringbin "))
	o.must(err)
	o.Reconfigure(spare, func(c *node.Config) {
		c.Replace, c.Name = serve.Flag("replace").Value.String(), serve.Flag("name").Value.String()
		c.Join, err = serve.Flags().GetStringSlice("join")
	})
	o.must(err)
	o.Join(spare)
	o.checkRedundancy()
}

// checkRedundancy checks that the cluster ends up with all replicas and three voters.
func (o *operator) checkRedundancy() {
	o.t.Helper()
	o.waitHealthy()
	o.WaitConverged()
	s, copies := o.Status(o.asked), o.Node(o.asked).Service().Settings().Copies
	voters := len(slices.DeleteFunc(s.Nodes, func(m operations.MemberStatus) bool { return !m.Voter }))
	if s.R != copies || voters < 3 {
		o.t.Fatalf("%d of %d replicas and %d voters are left", s.R, copies, voters)
	}
}

// foundOtherCluster starts a spare node as a cluster of its own.
func (o *operator) foundOtherCluster(spare int) {
	o.Reconfigure(spare, func(c *node.Config) { c.Join = nil })
	o.Join(spare)
	o.WaitReady()
}

// removeFromJoin removes the node of another cluster from the first node's --join, and then from the test.
func (o *operator) removeFromJoin(other int) {
	o.t.Helper()
	addr := o.Config(other).RPC
	o.named(addr)
	o.told("the named addresses from --join")
	o.told("restart the node")
	o.restartWith(0, func(c *node.Config) {
		c.Join = slices.DeleteFunc(slices.Clone(c.Join), func(a string) bool { return a == addr })
	})
	o.waitCleared()
	o.Gone(other)
}

// forkState gives a node the metadata of a history that the others do not have. Only the first two nodes run afterwards.
func (o *operator) forkState(victim int) {
	o.t.Helper()
	each := func(do func(i int)) {
		for i := range o.Len() {
			do(i)
		}
	}
	write := func(settings ...string) {
		each(o.Restart)
		o.WaitReady()
		for _, s := range settings {
			o.cli("settings", "set", s)
		}
		o.WaitConverged()
		each(o.Stop)
	}
	saved := func(i int) string { return o.path(o.Config(i).Name) }
	metadata := filepath.Join(o.DataDir(victim), datadir.Meta)

	each(o.Stop)
	each(func(i int) { o.must(os.CopyFS(saved(i), os.DirFS(o.DataDir(i)))) })
	write("contact=fork@example.com")
	o.must(os.Rename(metadata, o.path("fork")))
	each(func(i int) { o.must(errors.Join(os.RemoveAll(o.DataDir(i)), os.Rename(saved(i), o.DataDir(i)))) })
	write(slices.Repeat([]string{"unlimited_ok=true"}, 20)...) // this log must be the longer one
	o.must(errors.Join(os.RemoveAll(metadata), os.Rename(o.path("fork"), metadata)))
	o.Restart(0)
	o.Restart(1)
}

// stalledNonLeader keeps node 2 from storing entries for a while.
func stalledNonLeader(code string, d time.Duration, advice string) adviceCase {
	var resume func()
	return adviceCase{
		code: code, nodes: 3,
		provoke: func(o *operator) {
			if o.WaitLeader() == 2 {
				o.must(o.Node(2).HandOver(context.Background()))
				o.WaitConverged()
			}
			resume = o.Sim().StallDisks(2)
			o.storeContent()
			time.Sleep(d)
		},
		follow: func(o *operator) {
			defer resume()
			o.named("n2")
			o.told(advice)
		},
	}
}
