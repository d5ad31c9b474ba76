package operate

import (
	"strings"
	"testing"

	"ringbin/node/offline"
)

func TestRecoverySuggestsRemovalOnlyWithAQuorum(t *testing.T) {
	t.Parallel()
	for majority, want := range map[int]bool{1: true, 2: false} {
		var out strings.Builder
		printRecovery(&out, offline.RecoverReport{Voter: true, Majority: majority, Removed: make([]offline.RemovedMember, 1)})
		if strings.Contains(out.String(), "cluster remove") != want {
			t.Errorf("with a majority of %d:\n%s", majority, &out)
		}
	}
}

func TestRecoveryReportSeparatesCodedContent(t *testing.T) {
	t.Parallel()
	report := offline.RecoverReport{Blobs: 10, BlobBytes: 1000, Lost: 1, LostBytes: 100}
	var plain, coded strings.Builder
	printRecovery(&plain, report)
	if strings.Contains(plain.String(), "shards") {
		t.Errorf("without coded content:\n%s", &plain)
	}
	report.Coded, report.CodedBytes = 2, 300
	printRecovery(&coded, report)
	for _, want := range []string{"7 blobs (600 bytes)\n", "lost        1 blobs", "coded       2 more blobs (300 bytes)", "ringbin cluster rejoin"} {
		if !strings.Contains(coded.String(), want) {
			t.Errorf("no %q in:\n%s", want, &coded)
		}
	}
}
