package testcluster

import (
	"fmt"
	"slices"
	"strings"
)

const defaultSpenders = 2

// completeOptions checks the options of a run, and fills in their defaults.
func (c *Cluster) completeOptions(o Chaos) Chaos {
	c.tb.Helper()
	nodes := len(c.members())
	c.require(o.Time >= 0 && o.Kinds >= 0 && o.Spenders >= 0 && o.RetriedWrites >= 0,
		"Chaos.Time, Chaos.Kinds, Chaos.Spenders and Chaos.RetriedWrites must not be negative")
	c.require(!o.Coding || nodes >= 3, "Chaos.Coding needs at least 3 nodes, and the cluster has %d", nodes)
	c.require(o.RefillBytes <= 0 || nodes >= 2, "Chaos.RefillBytes needs at least 2 nodes, and the cluster has %d", nodes)
	for i, step := range o.Workloads {
		c.require(step != nil, "Chaos.Workloads[%d] needs a function, and is nil", i)
	}

	if o.Seed == 0 {
		o.Seed = c.environment.randomSeed()
	}
	if o.Spenders == 0 {
		o.Spenders = defaultSpenders
	}
	return o
}

// faultNamed returns one of [Faults]. The test fails if none has that name.
func (c *Cluster) faultNamed(name string) Fault {
	c.tb.Helper()
	var names []string
	for _, f := range Faults {
		if f.Name == name {
			return f
		}
		names = append(names, f.Name)
	}
	c.tb.Fatalf("unknown fault %q: the faults are %q", name, names)
	return Fault{}
}

// missingFor returns what the cluster lacks for a fault, or "" if the fault can happen.
func (c *Cluster) missingFor(f Fault) string {
	hasDisks := !slices.ContainsFunc(c.members(), func(i int) bool { return c.nodes[i].disk == nil })
	needsPeer := f.peer || f.partial || f.Whole
	switch {
	case f.Drive && !c.hasDrives():
		return "Options.Drives"
	case f.disk && !hasDisks:
		return "Options.Disks"
	case f.power && !hasDisks && c.Sim() == nil:
		return "Options.Disks or Simulate"
	case needsPeer && len(c.members()) < 2:
		return "at least 2 nodes"
	}
	return ""
}

// possibleFaults returns the faults that can happen to this cluster, and logs the others. If `only` is not empty, it
// lists the permitted names.
func (c *Cluster) possibleFaults(only []string) (possible []Fault) {
	c.tb.Helper()
	for _, name := range only {
		c.faultNamed(name)
	}

	var skipped []string
	for _, f := range Faults {
		if len(only) > 0 && !slices.Contains(only, f.Name) {
			continue
		}
		if missing := c.missingFor(f); missing != "" {
			skipped = append(skipped, fmt.Sprintf("%q needs %s", f.Name, missing))
		} else {
			possible = append(possible, f)
		}
	}

	c.require(len(possible) > 0, "none of the faults can happen to this cluster: %s", strings.Join(skipped, "; "))
	for _, reason := range skipped {
		c.tb.Logf("skipped: %s", reason)
	}
	return possible
}

// completeFaults checks the arguments of [Cluster.RunFaults], and looks up the faults that have only a name.
func (c *Cluster) completeFaults(faults []Fault, targets []Target) (complete []Fault) {
	c.tb.Helper()
	c.require(len(targets) >= len(faults), "RunFaults needs a target for each fault, and got %d for %d", len(targets), len(faults))
	known := []Target{Leader, Follower, Owner, Everyone}
	for i, f := range faults {
		if f.do == nil {
			f = c.faultNamed(f.Name)
		}
		missing := c.missingFor(f)
		c.require(missing == "", "the fault %q needs %s", f.Name, missing)
		c.require(targets[i] == "" || slices.Contains(known, targets[i]), "unknown target %q: the targets are %q", targets[i], known)
		complete = append(complete, f)
	}
	return complete
}
