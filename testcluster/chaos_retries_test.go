//go:build !quick

package testcluster_test

import (
	"os"
	"strconv"
	"testing"

	"ringbin/api/chaos"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// retriesChaos returns a run whose schedule has the faults of the clients' link, and those that leave outcomes unknown.
func retriesChaos(writes int) testcluster.Chaos {
	o := testcluster.Chaos{RetriedWrites: writes, Spenders: 1, Kinds: 1, Only: []string{"kill", "restart", "isolated", "leadership flaps"}}
	for _, f := range chaos.Faults {
		o.Only = append(o.Only, string(f))
	}
	return o
}

// TestChaosRetries retries RINGBIN_RETRIED_WRITES writes on four APIs. None may be lost, duplicated or charged wrongly.
func TestChaosRetries(t *testing.T) {
	text := os.Getenv("RINGBIN_RETRIED_WRITES")
	if text == "" {
		t.Skip("make chaos runs it")
	}
	writes, err := strconv.Atoi(text)
	if err != nil || writes < 1 {
		t.Fatalf("RINGBIN_RETRIED_WRITES: %q is not a positive number", text)
	}

	testcluster.Parallel(t)
	testcluster.Start(t, 3, chaosOptions).RunChaos(retriesChaos(writes)).Print(t.Output())
}

func TestSimRetriedWrites(t *testing.T) {
	testenv.Long(t)
	const writes = 100
	testcluster.Simulate(t, testenv.Seed(t), func(t *testing.T) { //nolint:thelper // the body of a test
		rep := testcluster.Start(t, 3, testcluster.Options{}).RunChaos(retriesChaos(writes))
		if rep.RetriedWrites < writes || rep.Verdict.Acknowledged < writes {
			t.Errorf("%d writes were retried, and the relay saw %d acknowledged", rep.RetriedWrites, rep.Verdict.Acknowledged)
		}
	})
}
