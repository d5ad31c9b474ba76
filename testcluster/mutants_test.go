//go:build mutants

package testcluster_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// mutant is a bug that is built in on purpose, with the test that must catch it.
type mutant struct {
	bug  storage.Bug
	pkg  string // package of the test; "": this one
	test string // name of the test
	says string // regular expression for the failure; any other failure proves nothing
	form string // kind of test, for the table
}

// seedsMax is the number of seeds within which a test must catch its bug.
const seedsMax = 10

// mutantTime is the time limit of one run.
const mutantTime = 3 * time.Minute

const (
	formCluster = "cluster in one process"
	formSim     = "cluster in virtual time"
	formStore   = "power loss at each write of one store"
	formBlobs   = "blob store alone"
	formUnit    = "one package alone"
	formFSM     = "metadata alone"
	formRaft    = "Raft alone, in virtual time"
)

var mutants = []mutant{
	{storage.BugNoRequestIDs, "", "TestRetriesChargeOnce", `I8: account \S+: ([2-9]|\d\d+) times`, formCluster},
	{storage.BugStaleLeaderRead, "", "TestNewLeaderKnowsAll", `I4: node`, formCluster},
	{storage.BugNoBarrier, "", "TestNewLeaderKnowsAll", `I4: node`, formCluster},
	{storage.BugReceiptUnsynced, "", "TestPowerLossOfAll", `I1: acknowledged`, formCluster},
	{storage.BugReceiptUnsynced, "storage/blob", "TestPowerLossAtEveryWrite", `Stat of .* bytes: .* false, <nil>`, formStore},
	{storage.BugDriveDirUnsynced, "storage/blob", "TestPowerLossWithDrives", `the file is missing, unreadable or damaged`, formStore},
	{storage.BugReceiptWithoutFile, "storage/blob", "TestNoReceiptWithoutFile", `I3: a receipt`, formBlobs},
	{storage.BugOneCopy, "", "TestOneCopyIsNotEnough", `I1: `, formCluster},
	{storage.BugSkipUnknown, "storage/meta", "TestHalts", `OnHalt's calls: got 0, want 1`, formFSM},
	{storage.BugRingFromGossip, "", "TestGossipPlacesNothing", `I11: gossip`, formCluster},
	{storage.BugDeleteByAbsence, "", "TestAbsenceErasesNothing", `I1, I13: node`, formCluster},
	{storage.BugLogUnsynced, "", "TestSimAllLosePower", `I1: acknowledged`, formSim},
	{storage.BugChargeFirst, "", "TestRefusedIsFree", `I7: a refused`, formCluster},
	{storage.BugExpiredServed, "", "TestExpiry", `I14: node \d answers 200`, formCluster},
	{storage.BugEvictByName, "", "TestCloneEvictsNobody", `I15: a silent member lost its place`, formSim},
	{storage.BugReadyEarly, "", "TestReadyMeansCaughtUp", `node \d is ready at entry`, formSim},
	{storage.BugBurnAfterSend, "", "TestBurnRaces", `I9: ([2-9]|\d\d+) readers got the bytes`, formCluster},
	{storage.BugMatchEarly, "", "TestOneConditionalWriteWins", `writer \d got "", and writer \d succeeded`, formCluster},
	{storage.BugPartAsWhole, "cluster", "TestPartIsNotTheWhole", `is acknowledged, and the only other node has entries to`, formRaft},
	{storage.BugRulesUnlock, "storage/meta", "TestRulesSpareLocks", `a rule has deleted a locked version`, formFSM},
	{storage.BugLogGap, "", "TestLifecycle", `raft log: entry \d+: log not found`, formCluster},
	{storage.BugLogIgnoresReaders, "", "TestReplacementNeedsOneSnapshot", `the new node needed [2-9] snapshots`, formCluster},
	{storage.BugSplitCommit, "cluster", "TestSplitAppendCommitsOnlyItsEntries", `have applied different commands`, formRaft},
	{storage.BugFinalVerdict, "testcluster/mistakes", "TestOperatorMistakes", `invariant 2: b\d+ is not served`, formSim},
	{storage.BugCopyOwnsDrives, "testcluster/mistakes", "TestOperatorMistakes", `invariant 1: after "start a copy`, formSim},
	{storage.BugFoundBesideDrives, "testcluster/mistakes", "TestOperatorMistakes", `invariant 1: after "(boot without|start an empty)`, formSim},
	{storage.BugRecordedNamesOnly, "testcluster/mistakes", "TestOperatorMistakes", `invariant 2: b\d+ is not served`, formSim},
	{storage.BugRingUnchecked, "testcluster/mistakes", "TestOperatorMistakes", `invariant 3: b\d+ would not survive`, formSim},
	{storage.BugUnstampedIsOwn, "testcluster/mistakes", "TestOperatorMistakes", `invariant 1: after "start a copy`, formSim},

	{storage.BugEraseAtCommand, "storage/meta", "TestReplacedReplicaGoesLast", `the form is new: got moved`, formFSM},
	{storage.BugFiveReceipts, "storage/meta", "TestSetFormRefusals", `SetForm is carried out`, formFSM},
	{storage.BugEraseConfirmed, "storage/meta", "TestReplacedReplicaGoesLast", `it has a fresh receipt: got moved`, formFSM},
	{storage.BugUploadKeepsShards, "storage/meta", "TestFormChangesInEveryDirection", `after an upload: got`, formFSM},
	{storage.BugParityUnread, "node/coder", "TestBadShardsAreNeverProposed", `shard [3-5] of \S+: 1 commands`, formUnit},
	{storage.BugOtherMatrix, "storage/erasure", "TestGoldenShards", `the shards of \S+ have the SHA-256`, formUnit},
	{storage.BugShardLeftBehind, "storage/meta", "TestHandOverWaitsForEveryNewOwnerOfAShard", `(the old owners|one of two new owners): got`, formFSM},
	{storage.BugAbortMixesPlaces, "storage/meta", "TestHandOverWaitsForEveryNewOwnerOfAShard", `places after an abort: got .*\[0 0 1 1 2 0\]`, formFSM},
	{storage.BugSiblingsOnPut, "storage/blob", "TestSiblingsGoToTheDrivesWithTheFewest", `a drive has 2 of two siblings`, formBlobs},
	{storage.BugSiblingsOnMove, "storage/blob", "TestSiblingsAreSeparated", `a drive has 2 siblings`, formBlobs},
	{storage.BugSiblingsStay, "storage/blob", "TestSiblingsAreSeparated", `a drive has 2 siblings`, formBlobs},
	{storage.BugPurgeRemains, "", "TestRemainsOfUnreadableContentAreKept", `I13: shard \d of unreadable content`, formSim},
	{storage.BugDecodeFillsDisks, "", "TestDecodingLeavesRoomForUploads", `0 contents are still coded`, formSim},
	{storage.BugShardsFillDrives, "storage/blob", "TestShardsLeaveTheMinimumFree", `a shard took the last free space`, formBlobs},
	{storage.BugBackupSkipsCoded, "", "TestBackupOfCodedClusterIsRestoredAndGrows", `backup: .* does not return what was written`, formCluster},
	{storage.BugRestoreKeepsForm, "storage/meta", "TestRestoreMakesReplicasTheForm", `what repair keeps: got`, formFSM},
	{storage.BugRecoverDropsShards, "storage/meta", "TestRecoveryKeepsShards", `owned: got false`, formFSM},
	{storage.BugShardNamedAsCID, "storage", "TestClientsCannotNameShards", `the name of a shard is accepted as a CID`, formUnit},
	{storage.BugHugeCIDIsShard, "storage/blob", "TestCIDWithTheKeyOfAShard", `put: .*; read: .*; confirmed: `, formBlobs},

	{storage.BugFormStaysPlain, "cmd/ringbin", "TestNoPlaintextAtRest", `the content of \S+/form\S* is in`, formCluster},
	{storage.BugTruncationSealed, "node/internal/encryption", "TestBrokenPlaintextIsNotSealed", `cut after \d+ bytes: the ciphertext is complete`, formUnit},

	{storage.BugFeedUncommitted, "cluster", "TestUncommittedTailIsNotServed", `a follower would get "never`, formRaft},
	{storage.BugFeedOmitsParts, "storage/meta", "TestFeedNamesAllNewContent", `would omit the content of meta.PutPart`, formFSM},
	{storage.BugFeedSplicesForks, "", "TestSimFollowingNoticesRollback", `two histories were spliced`, formSim},
	{storage.BugSilentGap, "node/backup", "TestGapsAreRefused", `is not refused with "in a gap"`, formUnit},
	{storage.BugSegmentUnsynced, "node/backup", "TestPowerCutsWhileFollowing", `is listed, but lacks a blob`, formUnit},
	{storage.BugLostBlobStalls, "node/backup", "TestFollowingOutlivesMissingContent", `following has stopped`, formUnit},
	{storage.BugPruneIgnoresLog, "node/backup", "TestPowerCutsWhileFollowing", `is listed, but lacks a blob`, formUnit},
	{storage.BugPruneRacesLog, "node/backup", "TestUploadDuringPruning", `is listed, but lacks a blob`, formUnit},
	{storage.BugPastRevives, "node/backup", "TestPastKeepsLaterProtections", `the past has revived`, formUnit},
	{storage.BugPastExpiresAgain, "node/backup", "TestPastDoesNotExpireAgain", `expires again`, formUnit},
	{storage.BugFirstMatchingTime, "node/backup", "TestClockJumps", `is not refused with "ambiguous"`, formUnit},
	{storage.BugLogInOldFormat, "node/backup", "TestOlderVersionsRefuseLogs", `an older version would prune`, formUnit},

	{storage.BugHandoverAllowsWrites, "", "TestSimOnlyOneSideAcknowledges", `both sides acknowledge writes: status 20`, formSim},
	{storage.BugCancelAfterPromotion, "", "TestSimOnlyOneSideAcknowledges", `both sides acknowledge writes after`, formSim},
	{storage.BugStandbyIgnoresHash, "", "TestSimStandbyStopsAtWrongEntries", `has not stopped`, formSim},
	{storage.BugStandbyFollowsFork, "", "TestSimStandbyStopsAtRewind", `has not stopped`, formSim},
	{storage.BugStandbySkipsContent, "", "TestSimStandbyMissesErasedContent", `is not promotable`, formSim},
	{storage.BugStandbyUnsynced, "", "TestSimStandbySurvivesPowerCuts", `is not promotable`, formSim},
	{storage.BugStandbyErasesCoded, "", "TestSimStandbyKeepsItsCopy", `is not promotable`, formSim},
	{storage.BugStandbyErasesPending, "", "TestSimStandbyKeepsContentThatReturns", `is not promotable`, formSim},
	{storage.BugStandbyServed, "", "TestSimStandbyKeepsItsCopy", `a node starts on`, formSim},
	{storage.BugReuseErases, "", "TestSimOldPrimaryKeepsItsLastWrites", `the last writes are erased`, formSim},
	{storage.BugPromoteUnchecked, "", "TestSimPromotionNeedsTheSecret", `was not refused`, formSim},
}

// mistakesFeatures has the features that each bug of TestOperatorMistakes needs. Sequences with only those find it sooner.
var mistakesFeatures = map[storage.Bug]string{
	storage.BugFinalVerdict:      "drives",
	storage.BugCopyOwnsDrives:    "datadirs",
	storage.BugFoundBesideDrives: "datadirs",
	storage.BugRecordedNamesOnly: "coding,rollback",
	storage.BugRingUnchecked:     "coding,zones,full",
	storage.BugUnstampedIsOwn:    "upgrade",
}

// TestMutants enables each bug and checks that a test catches it. RINGBIN_MUTANTS may list the bugs to try.
// The same test must pass without the bug. RINGBIN_MUTANTS_CONTROL=0 leaves that to make check and make chaos.
func TestMutants(t *testing.T) {
	if !storage.BugEnabled("") {
		t.Skip("RINGBIN_MUTANT is set, so this process is itself a mutant")
	}
	var chosen []mutant
	bins, controls := map[string]string{}, map[string]*control{}
	for _, m := range mutants {
		if only := os.Getenv("RINGBIN_MUTANTS"); only == "" || strings.Contains(","+only+",", ","+string(m.bug)+",") {
			chosen, controls[m.pkg+m.test] = append(chosen, m), &control{}
			if bins[m.pkg] == "" {
				bins[m.pkg] = buildTests(t, m.pkg)
			}
		}
	}
	rows := make([]string, len(chosen))
	t.Cleanup(func() { // after the subtests
		var table strings.Builder
		out := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
		_, _ = fmt.Fprintf(out, "mutant\tcaught by\tkind of test\tseeds\tit said\n%s", strings.Join(rows, "")) // writing to memory never fails
		_ = out.Flush()
		t.Logf("mutants:\n%s", table.String())
	})
	for i, m := range chosen {
		t.Run(string(m.bug), func(t *testing.T) {
			t.Parallel()
			rows[i] = catchMutant(t, bins[m.pkg], m, controls[m.pkg+m.test])
		})
	}
}

// control is the run of a test without a bug, which all mutants of that test share.
type control struct {
	once   sync.Once
	failed bool
}

func (c *control) passes(t *testing.T, bin string, m mutant) bool {
	t.Helper()
	c.once.Do(func() {
		if said, err := run(t, bin, mutant{test: m.test, pkg: m.pkg}, 1); err != nil || !strings.Contains(said, "--- PASS: "+m.test+" ") {
			t.Errorf("%s does not pass without a mutant (%v):\n%s", m.test, err, said)
			c.failed = true
		}
	})
	return !c.failed
}

// catchMutant tries seeds until the test catches the bug, and returns the mutant's row of the table.
func catchMutant(t *testing.T, bin string, m mutant, c *control) (row string) {
	t.Helper()
	if os.Getenv("RINGBIN_MUTANTS_CONTROL") != "0" && !c.passes(t, bin, m) {
		return fmt.Sprintf("%s\tNOT TRIED: %s fails without it\t%s\t\t\n", m.bug, m.test, m.form)
	}
	for seed := uint64(1); seed <= seedsMax; seed++ {
		if said, caught := tryMutant(t, bin, m, seed); caught {
			t.Logf("%s: caught by %s at seed %d: %s", m.bug, m.test, seed, said)
			return fmt.Sprintf("%s\t%s\t%s\t%d\t%s\n", m.bug, m.test, m.form, seed, said)
		}
	}
	t.Errorf("%s was not caught by %s in %d seeds", m.bug, m.test, seedsMax)
	return fmt.Sprintf("%s\tNOTHING: %s\t%s\t%d\t\n", m.bug, m.test, m.form, seedsMax)
}

// buildTests returns the test binary of a package, built with the bugs.
func buildTests(t *testing.T, pkg string) string {
	t.Helper()
	if pkg == "" {
		return os.Args[0]
	}
	bin := filepath.Join(t.TempDir(), filepath.Base(pkg)+".test")
	cmd := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", processes.TagsFlag(t), "-o", bin, "ringbin/"+pkg)
	if b, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, b)
	}
	return bin
}

// run runs a test with a bug enabled, or with none.
func run(t *testing.T, bin string, m mutant, seed uint64) (said string, err error) {
	t.Helper()
	limit := testenv.Scale(mutantTime)
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, bin, "-test.run", "^"+m.test+"$", "-test.v", "-test.timeout", limit.String())
	cmd.Dir = "."
	if m.pkg != "" {
		cmd.Dir = filepath.Join("..", m.pkg)
	}
	cmd.Env = append(os.Environ(), "RINGBIN_TEST_LONG=1", "RINGBIN_MUTANT="+string(m.bug), "RINGBIN_CHAOS_SEED="+strconv.FormatUint(seed, 10), "RINGBIN_CHAOS_TIME=1s", "RINGBIN_CHAOS_KEEP="+t.TempDir())
	if features := mistakesFeatures[m.bug]; features != "" {
		cmd.Env = append(cmd.Env, "RINGBIN_MISTAKES_FEATURES="+features, "RINGBIN_MISTAKES=6")
	}
	b, err := cmd.CombinedOutput()
	return string(b), err
}

// tryMutant runs a test with a bug enabled. It returns the line of output that shows
// that the test caught the bug.
func tryMutant(t *testing.T, bin string, m mutant, seed uint64) (said string, caught bool) {
	t.Helper()
	all, err := run(t, bin, m, seed)
	if err == nil {
		return "", false
	}
	says := regexp.MustCompile(m.says)
	for line := range strings.Lines(all) {
		if says.MatchString(line) {
			const maximum = 110
			line = strings.TrimSpace(line)
			return line[:min(len(line), maximum)], true
		}
	}
	t.Logf("%s failed by something else with the mutant %s:\n%s", m.test, m.bug, all)
	return "", false
}
