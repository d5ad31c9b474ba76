package testcluster

import (
	"context"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// namesWhatIsMissing matches a failure that says what to change, or passes on a node's own explanation.
var namesWhatIsMissing = regexp.MustCompile(`needs |: call [A-Z]|Options\.\w+|the APIs are|must be running|is running, or|secret|"error":`)

// exportedMethods returns the names of a type's methods, without those of export_test.go.
func exportedMethods[T any]() (names []string) {
	for m := range reflect.TypeFor[T]().Methods() {
		pc := m.Func.Pointer()
		if file, _ := runtime.FuncForPC(pc).FileLine(pc); !strings.HasSuffix(file, "_test.go") {
			names = append(names, m.Name)
		}
	}
	return names
}

// defaultArguments returns zero values, except that every int is `index`. It reports whether there is an int.
func defaultArguments(ctx context.Context, method reflect.Type, index int) (args []reflect.Value, indexed bool) {
	for k := range method.NumIn() {
		switch in := method.In(k); {
		case in == reflect.TypeFor[int](), in == reflect.TypeFor[[]int]():
			args, indexed = append(args, reflect.ValueOf(index)), true
		case in == reflect.TypeFor[context.Context]():
			args = append(args, reflect.ValueOf(ctx))
		case !method.IsVariadic() || k < method.NumIn()-1:
			args = append(args, reflect.Zero(in))
		}
	}
	return args, indexed
}

// callWithDefaults calls a method for node 0. It must work, or name what is missing.
func callWithDefaults(r *recorder, receiver reflect.Value, name string) {
	ctx, cancel := context.WithTimeout(r.Context(), 100*time.Millisecond)
	defer cancel()
	method := receiver.MethodByName(name)
	args, _ := defaultArguments(ctx, method.Type(), 0)
	failure := r.failureOf(func() {
		for _, result := range method.Call(args) {
			switch started := result.Interface().(type) {
			case interface{ Close(context.Context) error }:
				if name == "Resurrect" {
					_ = started.Close(cancelledContext())
				}
			case *clusterWorkload:
				_ = started.Stop()
			case *workload.Writers:
				_ = started.End()
			case *Disk:
				started.Set(Trouble{})
			case func():
				started()
			}
		}
	})
	if failure != "" && !namesWhatIsMissing.MatchString(failure) {
		r.TB.Errorf("%s does not name what is missing: %s", name, failure)
	}
}

// After these methods, a single node may be of no further use, so each gets a cluster of its own.
var disruptiveMethods = []string{"Gone", "Grow", "JoinThrough", "Lose", "LoseDisk", "Recover", "Rejoin", "Remove", "RotManifest", "Wipe", "WipeBlobs"}

// These methods take seconds, or wait for a minute before they fail, so they are called only in virtual time.
var slowMethods = []string{"HoldRebalancing", "RunChaos", "RunFaults", "WaitLeader", "WaitLeft", "WaitCollected"}

// methodGroups returns all methods of a cluster, in groups that can share one.
func methodGroups() [][]string {
	groups := [][]string{nil}
	for _, name := range exportedMethods[*Cluster]() {
		if slices.Contains(disruptiveMethods, name) || slices.Contains(slowMethods, name) {
			groups = append(groups, []string{name})
		} else {
			groups[0] = append(groups[0], name)
		}
	}
	return groups
}

// callOnOneNode calls methods for a running node, and then for a stopped one. `run` is record or recordSimulated.
func callOnOneNode(t *testing.T, names []string, run func(*testing.T, func(*recorder)) (string, string)) {
	t.Helper()
	for _, down := range []bool{false, true} {
		if !down && names[0] == "RunChaos" {
			continue // it starts a stopped node, so one run covers both
		}
		failures, _ := run(t, func(r *recorder) {
			c := Start(r, 1, Options{})
			r.cleanups = r.cleanups[:len(r.cleanups)-1] // without Check, because the methods may destroy the cluster
			for _, name := range names {
				if down {
					c.Stop(0)
				} else {
					c.Restart(0)
					c.WaitReady()
				}
				callWithDefaults(r, reflect.ValueOf(c), name)
			}
		})
		if failures != "" {
			t.Errorf("around %v, with the node down=%t: %s", names, down, failures)
		}
	}
}

func TestSimEveryMethod(t *testing.T) {
	testenv.Long(t)
	for _, names := range methodGroups() {
		callOnOneNode(t, names, recordSimulated)
	}
}

func TestEveryMethodInRealTime(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	var groups sync.WaitGroup
	for _, names := range methodGroups() {
		if !slices.Contains(slowMethods, names[0]) {
			groups.Go(func() { callOnOneNode(t, names, record) })
		}
	}
	groups.Wait()
}

func TestSimEveryMethodChecksItsIndex(t *testing.T) {
	check := func(r *recorder, receiver reflect.Value, name string) {
		for _, index := range []int{-1, 1} {
			method := receiver.MethodByName(name)
			args, indexed := defaultArguments(r.Context(), method.Type(), index)
			wrapsAround := name == "PutUntil" && index > 0
			if !indexed || wrapsAround || name == "Rand" || name == "StartWorkload" {
				continue
			}
			if failure := r.failureOf(func() { method.Call(args) }); !strings.HasPrefix(failure, "there is no node") {
				r.TB.Errorf("%s for node %d fails with %q", name, index, failure)
			}
		}
	}
	failures, _ := recordSimulated(t, func(r *recorder) {
		c := Start(r, 1, Options{})
		for _, name := range exportedMethods[*Cluster]() {
			check(r, reflect.ValueOf(c), name)
		}
		for _, name := range exportedMethods[*Sim]() {
			check(r, reflect.ValueOf(c.Sim()), name)
			callWithDefaults(r, reflect.ValueOf(c.Sim()), name)
		}
	})
	if failures != "" {
		t.Error(failures)
	}
}

func TestSimBadOptionsAreNamed(t *testing.T) {
	recordSimulated(t, func(r *recorder) {
		c := Start(r, 1, Options{})
		for want, call := range map[string]func(){
			`unknown fault "Kill": the faults are ["kill" "restart"`: func() { c.RunChaos(Chaos{Only: []string{"kill", "Kill"}}) },
			`"disk full" needs Options.Disks`:                        func() { c.RunChaos(Chaos{Only: []string{"disk full"}}) },
			`"isolated" needs at least 2 nodes`:                      func() { c.RunFaults(Chaos{}, []Fault{{Name: "isolated"}}, []Target{Leader}) },
			"a target for each fault":                                func() { c.RunFaults(Chaos{}, Faults, nil) },
			"Chaos.Coding needs at least 3 nodes":                    func() { c.RunChaos(Chaos{Coding: true}) },
			"Start needs at least 1 node":                            func() { Start(r, 0, Options{}) },
			"the program that Build returns":                         func() { processes.Start(r, "", 1, processes.Options{}) },
		} {
			if got := r.failureOf(call); !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}

func TestSimFaultsTakeEffect(t *testing.T) {
	testenv.Long(t)
	Simulate(t, testenv.Seed(t), func(t *testing.T) { //nolint:thelper // the body of a test
		c := Start(t, 3, Options{})
		old := c.WaitLeader()
		c.Isolate(old)
		if c.WaitLeader() == old {
			t.Error("WaitLeader returned the isolated node")
		}
		c.Heal()
		c.WaitReady()

		c.SetLinkFaultsOf(old, LinkFaults{Delay: 50 * time.Millisecond})
		began := time.Now()
		if err := c.CatchUp(t.Context(), old); err != nil || time.Since(began) < 100*time.Millisecond {
			t.Errorf("a round trip over slow links took %v: %v", time.Since(began), err)
		}
		c.Heal()

		c.WaitFor("gossip from node 0", func() bool { return c.Node(1).GossipAlive(c.ID(0)) })
		c.CutGossip(0)
		c.WaitFor("silence of node 0", func() bool { return !c.Node(1).GossipAlive(c.ID(0)) })
		c.Heal()

		added := c.Grow()
		c.SetClock(added, time.Second)
		c.Sim().Clock(added, time.Second)
		if ahead := time.Until(c.Config(added).Clock()); ahead != 2*time.Second {
			t.Errorf("the clock is %v ahead, want 2s", ahead)
		}

		c.WipeBlobs(0)
		if left, err := c.MachineFS(0).List(c.DataDir(0) + "/blobs"); err != nil || len(left) > 0 {
			t.Errorf("WipeBlobs has left %q: %v", left, err)
		}
	})
}

func TestSimDiskFaultsAreListed(t *testing.T) {
	failures, log := recordSimulated(t, func(r *recorder) {
		c := Start(r, 1, Options{Disks: true})
		key := c.Key(HashBin)
		c.Disk(0).Set(Trouble{Full: true})
		c.WaitFor("full disk", func() bool { return c.Node(0).Full() != "" })
		_, a, _ := c.Client(0, key.Secret).Put(make([]byte, 100), 30)
		c.PowerLoss(0)
		r.Errorf("status %d", a.Status)
	})
	want := regexp.MustCompile(`Disk\(0\).Set\(.*Full:true.*\n.* PowerLoss\(0\)\n$`)
	if failures != "status 507" || !want.MatchString(log) {
		t.Errorf("got %s, and the log:\n%s", failures, log)
	}
}

func TestSimulatedBoltLogIsTemporary(t *testing.T) {
	c := &Cluster{tb: t, environment: newSim(t, 1)}
	c.opts.Configure = func(_ int, cfg *node.Config) { cfg.RaftLog = cluster.LogBolt }
	if dir := c.nodeConfig(0, 1).DataDir; dir == simDataDir {
		t.Errorf("the log would be in the machine's own %s", dir)
	}
}

func TestEveryNodeGetsTheRaftMultiplier(t *testing.T) {
	c := &Cluster{tb: t, environment: newEnvironment(t, t.TempDir()), raftMultiplier: 3}
	founder := c.nodeConfig(0, 2)
	added := c.nodeConfig(2, 0)
	if founder.RaftMultiplier != 3 || added.RaftMultiplier != 3 {
		t.Errorf("a founder has %d and an added node %d, want 3", founder.RaftMultiplier, added.RaftMultiplier)
	}
}
