//go:build !quick

package release_test

import (
	"encoding/json"
	"net/http"
	"os/exec"
	"slices"
	"testing"

	"ringbin/node"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// importArgs returns the arguments that import Joe's buckets from one address to another.
func (f *fixture) importArgs(t *testing.T, from, to, operator string, flags ...string) []string {
	t.Helper()
	return append([]string{
		"bucket", "import", "--output", "json", "--version-ids-dir", t.TempDir(),
		"--from", "http://" + from, "--from-access-key", f.Vars["SOURCESID"], "--from-secret-file", tempFile(t, f.Vars["SOURCESKEY"]),
		"--url", "http://" + to, "--key-file", tempFile(t, f.Vars["JOEKEY"]), "--admin-token-file", tempFile(t, operator),
	}, flags...)
}

// importBucket imports a bucket from another released node, and keeps that node's directory. A second run is killed
// when it has copied the small part of an object, and not the large one.
func (f *fixture) importBucket(t *testing.T, p *processes.Cluster) {
	t.Helper()
	source := processes.Start(t, releasedBin, 1, processes.Options{
		Args: func(int) []string { return []string{"--ballast-bytes", "0"} },
	})
	f.SourceSecret = string(source.Secret())
	data.RunFile(t, attach(source), f.script("source"), f.Vars)
	run(t, releasedBin, f.importArgs(t, source.Addr(0), p.Addr(0), p.OperatorToken())...)

	data.RunFile(t, attach(source), f.script("source-late"), f.Vars)
	cmd := exec.CommandContext(t.Context(), releasedBin, f.importArgs(t, source.Addr(0), p.Addr(0), p.OperatorToken(), "--bandwidth", "64KiB")...)
	cmd.Env = cleanEnvironment(t)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	joe := p.Client(0, f.Vars["JOESKEY"])
	joe.KeyID = f.Vars["JOESID"]
	p.WaitFor("a copied part", func() bool {
		uploads, err := joe.Do(http.MethodGet, "/legacy?uploads", nil, nil)
		if err != nil || element(uploads, "UploadId") == "" {
			return false
		}
		parts, err := joe.Do(http.MethodGet, "/legacy/film?uploadId="+element(uploads, "UploadId"), nil, nil)
		return err == nil && element(parts, "PartNumber") == "2"
	})
	if err := cmd.Process.Kill(); err != nil || cmd.Wait() == nil {
		t.Fatalf("the import was not interrupted: %v", err)
	}
	source.Stop(0)
	writeArchive(t, source.Dir(0), f.archive("source"))
}

// importCount is a line of an import's report.
type importCount struct {
	Kind              string
	Copied, Unchanged int
}

// TestFixtureBucketImport continues an import that a release began. It must recognize what the release has copied, copy
// only the rest, and then find both sides equal.
func TestFixtureBucketImport(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	bin := processes.Build(t)
	for name, f := range fixtures(t) {
		if f.SourceSecret == "" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source, _ := f.open(t, extractArchive(t, f.archive("source")), f.Time, func(c *node.Config) { c.Secret = []byte(f.SourceSecret) })
			r, _ := f.open(t, extractArchive(t, f.archive("data")), f.Time)
			f.play(t, r, f.script("members"))
			check := func(want importCount, flags ...string) {
				t.Helper()
				out := run(t, bin, f.importArgs(t, source.Node.Addresses().HTTP, r.Node.Addresses().HTTP, r.Node.AdminToken(), flags...)...)
				var report struct{ Kinds []importCount }
				if err := json.Unmarshal([]byte(out), &report); err != nil || !slices.Contains(report.Kinds, want) {
					t.Errorf("the import with %q reports %s, want %+v: %v", flags, out, want, err)
				}
			}
			check(importCount{Kind: "object", Copied: 1, Unchanged: 5})
			check(importCount{Kind: "object", Unchanged: 6}, "--verify")
			f.play(t, r, f.script("source-copied"))
		})
	}
}
