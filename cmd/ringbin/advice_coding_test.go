package main

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// codingAdviceCases are the cases about coded content.
var codingAdviceCases = []adviceCase{
	{
		code: health.CodeNoMargin, nodes: 3, options: oneSpareNode,
		provoke: func(o *operator) {
			o.storeCoded()
			o.loseThirdAndElect()
		},
		follow: func(o *operator) {
			o.named("n2")
			o.told("start a new node with --replace and its name")
			o.Reconfigure(3, func(c *node.Config) { c.Replace = "n2" })
			o.Join(3)
			o.checkRedundancy()
		},
	},
	{
		code: health.CodeNoMargin, name: "after a failed SSD and a failed drive", nodes: 3, options: withDrives(2),
		provoke: (*operator).strandDrives,
		follow: func(o *operator) {
			o.checkOnlyTakeOverIsAdvised()
			o.told(o.DrivePath(2, 0) + " on n2, " + o.DrivePath(2, 1) + " on n2")
			o.quoted("drive add PATH --take-over")
			o.must(errors.Join(o.TakeOverDrive(2, 0), o.TakeOverDrive(2, 1))) // it does to a simulated drive what that command does
			o.run("drive list")
			o.until("readable content", func() string {
				if _, err := o.try("cluster", "lost"); err != nil {
					return err.Error()
				}
				return ""
			})
			o.ReplaceDrive(1, 0)
			o.run("drive list")
		},
	},
	{
		code: health.CodeNodeDown, name: "lost, with a zone that coded content needs", nodes: 3, options: testcluster.Options{Joining: 1, Later: 1},
		configure: func(_ *operator, i int, c *node.Config) { c.Zone = []string{"a", "b", "c", "a", "c"}[i] },
		provoke: func(o *operator) {
			o.storeCoded()
			o.loseThirdAndElect()
		},
		follow: func(o *operator) { o.replaceLostMember(4) },
	},
	{
		code: health.CodeUnprotected, nodes: 3, options: testcluster.Options{Joining: 1, Later: 1},
		configure: func(_ *operator, i int, c *node.Config) {
			c.Zone, c.NoContent = []string{"a", "b", "c", "a", "c"}[i], i == 3
		},
		provoke: func(o *operator) {
			o.storeCoded()
			o.Stop(3) // nothing is decoded while a member is down
			o.restartWith(2, func(c *node.Config) { c.Zone = "b" })
			o.readAdvice(health.CodeRingHeld)
			o.run("cluster resume-move --force")
		},
		follow: func(o *operator) {
			o.named("4+2")
			o.told("Add a node, in another zone")
			o.Join(4)
			o.waitCleared()
			o.Restart(3)
		},
	},
	{
		code: health.CodeRingHeld, name: "for a zone", nodes: 3,
		configure: func(_ *operator, i int, c *node.Config) { c.Zone = []string{"rack1", "", ""}[i] },
		provoke: func(o *operator) {
			o.storeCoded()
			o.restartWith(1, func(c *node.Config) { c.Zone = "rack1" })
		},
		follow: func(o *operator) {
			o.named("n1 moves to the zone rack1 is held, because one zone would hold 3 of the 6 shards, and 2.0 MiB of content coded with 4+2 can lose only 2")
			o.named("restart n1 without --zone")
			o.told("undo the change")
			o.restartWith(1, func(c *node.Config) { c.Zone = "" })
		},
	},
	{
		code: health.CodeRebalanceStalled, nodes: 4, options: withDrives(1),
		provoke: func(o *operator) {
			o.storeCoded()
			o.Lose(3)
			for i := range 3 {
				o.FillDrive(i, 0)
			}
			o.WaitLeader()
			o.Remove(3, 0)
		},
		follow: func(o *operator) {
			o.named("iB: there is not enough free space")
			o.told("If a node lacks free space")
			for i := range 3 {
				o.HealDrives(i)
			}
			o.run("drive list")
		},
	},
	{
		code: health.CodeSharedDrive, nodes: 3, options: withDrives(2),
		provoke: func(o *operator) {
			o.storeCoded()
			o.pullDrive(0)
		},
		follow: func(o *operator) {
			o.named("n0")
			o.told("replace the drives that are out of service")
			o.ReplaceDrive(0, 0)
			o.run("drive list")
		},
	},
	{
		code: health.CodeCodingStalled, nodes: 3,
		provoke: func(o *operator) {
			o.storeCoded()
			o.HoldRebalancing(0, true)
			o.cli("settings", "set", "erasure_coding=off", "deletion_grace_seconds=20min", "--yes")
			time.Sleep(9 * time.Minute)
			if slices.ContainsFunc(o.checkNow(0), func(f health.Finding) bool { return f.Code == health.CodeCodingStalled }) {
				o.t.Error("a pause of a few minutes counts as a stall")
			}
		},
		follow: func(o *operator) {
			o.named("2.0 MiB of content is not being converted: rebalancing is paused")
			o.run("cluster resume-move")
		},
	},
}

// storeCoded uploads content, and codes it with 4+2.
func (o *operator) storeCoded() {
	o.t.Helper()
	b := randomContent(storage.CodedMin)
	_, err := o.PutUntil(o.t.Context(), o.asked, o.key, b, 30)
	o.must(err)
	o.contents = append(o.contents, b)
	o.Code(storage.Scheme42)
}

// strandDrives replaces n2 by a new node with the same drives, while n1 lacks a drive. Only three shards are then usable.
func (o *operator) strandDrives() {
	o.t.Helper()
	o.storeCoded()
	o.Kill(2)
	o.WaitLeader()
	o.PullDrive(1, 0)
	o.Node(1).ProbeDrives(o.t.Context())
	o.readAdvice(health.CodeNodeDown)
	if command := o.finding.Members[0].Replace; !strings.HasSuffix(command, " --drive PATHS") {
		o.t.Errorf("the replacement gets no drives: %s", command)
	}
	o.Wipe(2)
	o.Restart(2)
	o.WaitDrive(2, 0, storage.DriveForeign)
	o.WaitDrive(2, 1, storage.DriveForeign)
	o.readAdvice(health.CodeNoMargin, health.CodeDriveForeign)
}

// checkOnlyTakeOverIsAdvised checks that each command advises the takeover, and neither a loss nor another replacement.
func (o *operator) checkOnlyTakeOverIsAdvised() {
	o.t.Helper()
	findings := o.checkNow(0)
	old := findings[slices.IndexFunc(findings, func(f health.Finding) bool { return f.Code == health.CodeNodeDown })].Members[0]
	_, lost := o.try("cluster", "lost")
	_, removal := o.try("cluster", "remove", old.ID, "--yes")
	all := o.cli("cluster", "status")
	for _, first := range []string{findings[0].Do, fmt.Sprint(lost), fmt.Sprint(removal), old.RemovalAdvice()} {
		if all += first; !strings.Contains(first, "--take-over") {
			o.t.Errorf("no takeover in: %s", first)
		}
	}
	for _, f := range findings {
		all += f.Do
	}
	for _, harmful := range []string{"--force", "--replace", "Start them"} {
		if strings.Contains(all, harmful) {
			o.t.Errorf("%q in: %s", harmful, all)
		}
	}
}

func TestStatusAndRemoveDescribeCodedContent(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		o := &operator{t: t, Cluster: testcluster.Start(t, 3, withDrives(2))}
		_, o.key = o.Account(1_000_000)
		mustContain := func(got string, parts ...string) {
			t.Helper()
			for _, want := range parts {
				if !strings.Contains(got, want) {
					t.Errorf("no %q in:\n%s", want, got)
				}
			}
		}
		if out := o.cli("cluster", "status"); strings.Contains(out, "survives") {
			t.Errorf("without coding:\n%s", out)
		}
		o.storeCoded()
		mustContain(o.cli("cluster", "status"), "erasure coding 4+2: 0 B in 0 blobs due for conversion, 0 B in 0 blobs waiting for the grace period\n",
			"on disk: 0 B of replicas, 3.0 MiB of shards\n", "survives the loss of any two nodes\n",
			"coded with 4+2: 2.0 MiB in 1 blob; when complete, survives the loss of one node, or any two drives\n", "can lose two more shards\n")
		o.loseThirdAndElect()
		mustContain(o.cli("cluster", "status"), "margin now: coded content can lose no more shards\n")

		var out bytes.Buffer
		root := newRootCommand(streams{in: strings.NewReader(""), out: &out, err: &out})
		root.SetArgs([]string{"cluster", "remove", "n2", "--yes", "--url=http://" + o.Addr(0), "--admin-token=" + o.AdminToken()})
		o.must(root.ExecuteContext(cli.WithTransport(t.Context(), o.Transport())))
		mustContain(out.String(), "store 1.0 MiB more", "its replicas take 4.0 MiB", "start a new one with --replace n2.\nremoved ")
		o.checkContent()
	})
}

func TestMarginIsMeasured(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	for want, observe := range map[string]func(o *operator) string{
		"can lose no more shards": func(o *operator) string { return o.cli("cluster", "status") },
		health.CodeNoMargin:       func(o *operator) string { return fmt.Sprint(o.doctor(o.Node(0).Addresses().Admin)) },
		"may lose coded content": func(o *operator) string {
			_, err := o.try("cluster", "remove", "n2", "--yes")
			return fmt.Sprint(err)
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			testcluster.Simulate(t, 1, func(t *testing.T) {
				t.Helper()
				o := &operator{t: t, Cluster: testcluster.Start(t, 3, withDrives(1))}
				_, o.key = o.Account(1_000_000)
				o.storeCoded()
				time.Sleep(2 * time.Minute) // the last stamp is written
				o.PullDrive(1, 0)
				time.Sleep(time.Minute)
				if out := o.cli("cluster", "status", "--cached"); !strings.Contains(out, "two more shards\nidle drives were not tested") {
					t.Fatalf("without a test of the drives:\n%s", out)
				}
				if out := observe(o); !strings.Contains(out, want) || strings.Contains(out, "not tested") {
					t.Errorf("no %q in:\n%s", want, out)
				}
			})
		})
	}
}

// TestDoctorDistrustsUntestedDrives hangs an idle drive, which the node counts as failed only after doctor has its response.
func TestDoctorDistrustsUntestedDrives(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		o := &operator{t: t, Cluster: testcluster.Start(t, 3, withDrives(1))}
		_, o.key = o.Account(1_000_000)
		o.storeCoded()
		time.Sleep(2 * time.Minute) // the last stamp is written
		o.HangDrive(1, 0)
		defer o.HealDrives(1)
		if out := fmt.Sprint(o.doctor(o.Node(0).Addresses().Admin)); !strings.Contains(out, health.CodeNoMargin) {
			t.Errorf("no %q in:\n%s", health.CodeNoMargin, out)
		}
	})
}
