package containers

import (
	"strings"
	"testing"
)

func TestDisposableDirectoriesCauseAWarning(t *testing.T) {
	t.Parallel()
	const warning = "can be lost with the container"
	e := newEngine(t)
	node := e.start("node", "-v", e.name("backup")+":/backup", e.image(""), "--plain-http", "--ballast-bytes=0", "--backup-to=/tmp/scheduled")
	e.awaitHealthy(node)

	log, err := e.try("logs", node)
	for _, want := range []string{"data-dir: /data is in an anonymous volume", "backup-to: /tmp/scheduled is in the container's writable layer"} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %q: %v\n%s", want, err, log)
		}
	}

	for _, c := range []struct {
		command string
		warns   bool
	}{
		{"create /backup/kept", false},
		{"create /tmp/backup", true},
		{"restore /backup/kept --cluster-secret-file /data/cluster.secret --data-dir /backup/restored", false},
		{"restore /backup/kept --cluster-secret-file /data/cluster.secret --data-dir /tmp/restored", true},
	} {
		out, err := e.try(strings.Fields("exec " + node + " ringbin backup " + c.command)...)
		if err != nil || strings.Contains(out, warning) != c.warns {
			t.Errorf("backup %s: %v\n%s", c.command, err, out)
		}
	}
}
