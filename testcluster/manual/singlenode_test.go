package manual

import (
	"strings"
	"testing"

	"ringbin/testcluster/processes"
)

const singleNodePage = "docs/start/single-node.md"

// TestSingleNodeOnMachines types the page about a single node on a machine with the package.
func TestSingleNodeOnMachines(t *testing.T) {
	t.Parallel()
	needMachines(t)
	all := startMachines(t, processes.Build(t), hosts[:1])
	server := all[0]
	server.must("/usr/share/ringbin/setup.sh")
	const asUser = "setpriv --reuid=65534 --regid=65534 --clear-groups env HOME=/nonexistent "
	if out, ok := server.run(asUser + "ringbin init"); ok || !strings.Contains(out, "sudo ringbin init") {
		t.Errorf("init does not ask a normal user for sudo: %s", out)
	}
	// This function stands for the reader, who pastes the lines that init prints.
	server.must(`ringbin() { command ringbin "$@" >/run/printed || return; cat /run/printed; eval "$(grep '^  export' /run/printed)"; }`)
	typePage(t, singleNodePage, all, func(string) bool { return true })
	if out, ok := server.run("ringbin init"); ok || !strings.Contains(out, "nothing was changed") {
		t.Errorf("a second init prints: %s", out)
	}
}
