package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestRestoreListsPaymentsToRepeat runs the commands that a restore prints, and then the original requests again.
func TestRestoreListsPaymentsToRepeat(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	saved, restored := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "restored")
	r := &objectRig{Cluster: testcluster.Start(t, 1, testcluster.Options{}), t: t}
	account := r.must("account", "create", "--email=ann@example.com")
	pay := func(request string) string {
		t.Helper()
		return r.must(strings.Fields("account " + strings.Replace(request, "ACCOUNT", account, 1))...)
	}
	pay("deposit ACCOUNT --reference ch_1 --amount-cents 2000")
	r.must("backup", "create", saved)
	moment := strings.TrimSuffix(filepath.Base(firstManifestIn(t, saved)), ".json")

	key := r.must("key", "create", "--account="+account, "--name=k")
	ringbin(t, strings.Repeat("costs a cent ", 10), "put", "-", "--name=a.txt", "--url=http://"+r.Addr(0), "--key="+key)
	later := []string{
		"reverse ACCOUNT --reference ch_1 --amount-cents 700 --refund-id re_2",
		"reverse ACCOUNT --reference ch_1 --amount-cents 700 --refund-id re_1",
		"deposit ACCOUNT --reference ch_3 --amount-cents 900",
		"reverse ACCOUNT --reference ch_3 --amount-cents 100",
		"reverse ACCOUNT --reference ch_3 --up-to-balance",
		"deposit ACCOUNT --reference ch_2 --amount-cents 50",
		"reverse ACCOUNT --reference ch_1",
		"reverse ACCOUNT --reference ch_2 --up-to-balance",
	}
	for _, request := range later {
		pay(request)
	}
	r.must("backup", "create", saved)
	r.Stop(0)

	out := ringbin(t, "", "backup", "restore", saved, "--data-dir="+restored, "--at="+moment, "--allow-lost-secret")
	var listed []string
	for line := range strings.Lines(out) {
		if request, found := strings.CutPrefix(strings.TrimSpace(line), "ringbin account "); found {
			listed = append(listed, strings.Replace(request, account, "ACCOUNT", 1))
		}
	}
	want := slices.Clone(later)
	want[4] = "reverse ACCOUNT --reference ch_3" // the balance has covered it
	want[7] += " --max-cents 49"                 // the restore returns the upload's cent
	if !slices.Equal(listed, want) {
		t.Fatalf("want the commands %q in:\n%s", want, out)
	}

	r.Cluster = testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.DataDir = restored }})
	for _, request := range listed {
		pay(request)
	}
	for _, request := range later {
		if got := pay(request); !strings.Contains(got, "before:") {
			t.Errorf("%s is not a repetition: %s", request, got)
		}
	}
	if got := pay(later[0] + " --output=json"); !strings.Contains(got, `"re_2"`) {
		t.Errorf("the response lacks the refund id: %s", got)
	}
	if got := pay("deposit ACCOUNT --reference probe --amount-cents 1"); !strings.HasSuffix(got, "$0.02") {
		t.Errorf("the balance must have been $0.01: %s", got)
	}
}

func TestRestoreNamesLaterCustomers(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	saved, restored := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "restored")
	r := &objectRig{Cluster: testcluster.Start(t, 1, testcluster.Options{}), t: t}
	r.must("backup", "create", saved)
	moment := strings.TrimSuffix(filepath.Base(firstManifestIn(t, saved)), ".json")

	for _, email := range []string{"late@example.com", "gone@example.com"} {
		account := r.must("account", "create", "--email="+email)
		r.must("account", "deposit", account, "--reference="+email, "--amount-cents=900")
	}
	r.must("account", "reverse", "gone@example.com", "--reference=gone@example.com")
	r.must("account", "delete", "gone@example.com", "--yes")
	r.must("backup", "create", saved)

	out := ringbin(t, "", "backup", "restore", saved, "--data-dir="+restored, "--at="+moment, "--allow-lost-secret")
	for _, want := range []string{
		"--amount-cents 900  # this account of late@example.com was created later",
		"--amount-cents 900  # this account of gone@example.com was created and deleted later",
		"Repeat any later deposits and reversals",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in:\n%s", want, out)
		}
	}
}

func firstManifestIn(t *testing.T, target string) string {
	t.Helper()
	manifests, err := filepath.Glob(filepath.Join(target, "snapshots", "*.json"))
	if err != nil || len(manifests) == 0 {
		t.Fatalf("%s has no manifest: %v", target, err)
	}
	return manifests[0]
}
