package main

import (
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// units are the words after a number in a comment, as factors.
var units = map[string]int64{
	"": 1, "MiB": 1 << 20, "s": int64(time.Second), "seconds": int64(time.Second), "minutes": int64(time.Minute), "weeks": int64(7 * 24 * time.Hour),
}

// inDigits are the numbers that comments spell out.
var inDigits = strings.NewReplacer("two", "2", "ten", "10")

// TestCommentsGiveDefaults: where a comment says which value a zero stands for, it is
// the value of the constant.
func TestCommentsGiveDefaults(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, field, constantFile, constant string }{
		{"node/config.go", "Capacity", "storage/ring.go", "DefaultCapacity"},
		{"node/config.go", "CacheBytes", "storage/blob/store.go", "defaultCacheBytes"},
		{"node/config.go", "ScrubEvery", "storage/replica/scrub.go", "scrubEvery"},
		{"node/config.go", "MaxStale", "node/config.go", "defaultMaxStale"},
		{"node/config.go", "CollectEvery", "storage/replica/gc.go", "collectEvery"},
		{"node/config.go", "RebuildKeep", "storage/replica/rebuild.go", "rebuildKeep"},
		{"storage/blob/store.go", "CacheBytes", "storage/blob/store.go", "defaultCacheBytes"},
		{"storage/meta/state_fsm.go", "CacheBytes", "storage/table/db.go", "defaultCacheBytes"},
		{"storage/meta/state_fsm.go", "MemTableBytes", "storage/table/db.go", "defaultMemTableBytes"},
		{"storage/replica/replicator.go", "CollectEvery", "storage/replica/gc.go", "collectEvery"},
		{"storage/replica/replicator.go", "ScrubEvery", "storage/replica/scrub.go", "scrubEvery"},
		{"storage/replica/replicator.go", "RebuildKeep", "storage/replica/rebuild.go", "rebuildKeep"},
		{"testcluster/client/client.go", "Patience", "testcluster/client/client.go", "RequestTimeout"},
		{"testcluster/workload/writers.go", "Patience", "testcluster/client/client.go", "RequestTimeout"},
	} {
		said, ok := zeroValue(t, c.file, c.field)
		if !ok {
			t.Errorf("%s: the comment of %s gives no value for 0", c.file, c.field)
			continue
		}
		if is := evaluate(t, c.constantFile, c.constant); said != is {
			t.Errorf("%s: 0 in %s stands for %d by its comment, and %s is %d", c.file, c.field, said, c.constant, is)
		}
	}
}

// source reads a file of the repository.
func source(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "..", filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// zeroValue returns what the comment of a field says that 0 stands for. The comment is
// behind the field or above it.
func zeroValue(t *testing.T, file, field string) (int64, bool) {
	t.Helper()
	text := source(t, file)
	at := regexp.MustCompile(`(?m)((?:^\t+// .*\n)*)^\t+` + field + `\s+\S+(.*)$`).FindStringSubmatch(text)
	if at == nil {
		t.Fatalf("%s has no field %s", file, field)
	}
	comment := strings.Join(strings.Fields(strings.ReplaceAll(inDigits.Replace(at[1]+at[2]), "//", "")), " ")
	m := regexp.MustCompile(`\b0: (\d+) ?(MiB|s|seconds|minutes|weeks)?\b`).FindStringSubmatch(comment)
	if m == nil {
		return 0, false
	}
	return evaluateText(t, m[1]) * units[m[2]], true
}

// evaluate returns the value of a constant, whose definition has numbers and times only.
func evaluate(t *testing.T, file, name string) int64 {
	t.Helper()
	m := regexp.MustCompile(`(?m)^\s*(?:const )?` + name + `\s*=\s*([^/\n]+)`).FindStringSubmatch(source(t, file))
	if m == nil {
		t.Fatalf("%s has no constant %s", file, name)
	}
	return evaluateText(t, m[1])
}

func evaluateText(t *testing.T, text string) int64 {
	t.Helper()
	text = strings.NewReplacer("time.Hour", "3600000000000", "time.Minute", "60000000000", "time.Second", "1000000000").Replace(text)
	v, err := types.Eval(token.NewFileSet(), nil, token.NoPos, text)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	n, exact := constant.Int64Val(v.Value)
	if !exact {
		t.Fatalf("%q is no integer", text)
	}
	return n
}
