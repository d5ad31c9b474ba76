package manual

import (
	"encoding/json"
	"testing"
)

const quickStartPage = "docs/start/quickstart.md"

// checkOnlyPartMoved checks what the quick start says about the figures of the grown cluster. The comparison with the
// page accepts any numbers there.
func checkOnlyPartMoved(t *testing.T, d *dev) {
	t.Helper()
	var status struct {
		Stored struct{ Contents int }
		Nodes  []struct{ Partitions, Blobs int }
	}
	out, _ := d.run("ringbin cluster status --output json")
	if err := json.Unmarshal([]byte(out), &status); err != nil || len(status.Nodes) != 5 {
		t.Fatalf("no status of five nodes: %v\n%s", err, out)
	}

	const threeFifths = 1024 * 3 / 5
	for i, n := range status.Nodes {
		if n.Partitions != threeFifths && n.Partitions != threeFifths+1 {
			t.Errorf("n%d owns %d partitions", i+1, n.Partitions)
		}
		if isNew := i >= 3; isNew && (n.Blobs == 0 || n.Blobs >= status.Stored.Contents) {
			t.Errorf("n%d fetched %d of %d blobs", i+1, n.Blobs, status.Stored.Contents)
		}
	}
}
