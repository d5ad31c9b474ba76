package testcluster

import (
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/testenv"
)

// documentedFaults returns the sorted names in the manual's table of faults.
func documentedFaults(t *testing.T) (names []string) {
	t.Helper()
	page, err := os.ReadFile("../docs/use/chaos-testing.md")
	if err != nil {
		t.Fatal(err)
	}

	_, table, _ := strings.Cut(string(page), "| The cluster needs | Faults |")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, match := range regexp.MustCompile(" `([a-z][a-z ]+)`").FindAllStringSubmatch(table, -1) {
		names = append(names, match[1])
	}
	slices.Sort(names)
	return names
}

func TestSimHasEveryFault(t *testing.T) {
	c := &Cluster{tb: t, dir: t.TempDir(), environment: newSim(t, 1), opts: Options{Disks: true}}
	for i := range 2 {
		c.nodes = append(c.nodes, c.newMember(i, 2))
	}
	c.AddDrive(0, 1<<30)

	var possible []string
	for _, f := range c.possibleFaults(nil) {
		possible = append(possible, f.Name)
	}
	slices.Sort(possible)

	if want := documentedFaults(t); !slices.Equal(possible, want) || len(possible) != len(Faults) {
		t.Errorf("of %d faults, a simulation has\n%q\nand the manual lists\n%q", len(Faults), possible, want)
	}
}

// TestSimDiskFaultsDelayWrites checks that the faults take effect with Options.Disks, and that virtual time passes during them.
func TestSimDiskFaultsDelayWrites(t *testing.T) {
	testenv.Long(t)
	const lasts = 3 * time.Second
	Simulate(t, 1, func(t *testing.T) { //nolint:thelper // the body of a test
		c := Start(t, 1, Options{Disks: true})
		timeWrites := func() time.Duration {
			began := time.Now()
			for range 5 {
				c.Account(1)
			}
			return time.Since(began)
		}
		healthy := timeWrites()

		for name, atLeast := range map[string]time.Duration{"slow disk": healthy + 100*time.Millisecond, "stalled disk": lasts} {
			mend := c.faultNamed(name).do(&faultSite{c: c, r: rand.New(rand.NewPCG(1, 1))})
			time.AfterFunc(lasts, mend)
			if took := timeWrites(); took < atLeast {
				t.Errorf("writes took %v with a %s, and %v without", took, name, healthy)
			}
			time.Sleep(lasts)
		}

		time.AfterFunc(lasts, c.Sim().StallDisks(0))
		if took := timeWrites(); took < lasts {
			t.Errorf("writes took %v during StallDisks, which has lasted %v", took, lasts)
		}
	})
}
