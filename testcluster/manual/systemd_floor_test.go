package manual

import (
	"strings"
	"testing"
)

// TestRefusedUpgradeUnderSystemd installs the package on one machine after the other, in a cluster below the floor.
func TestRefusedUpgradeUnderSystemd(t *testing.T) {
	all := bootMachines(t, hosts[:3])
	a, b, c := all[0], all[1], all[2]
	startRefusedCluster(t, all)
	b.putObject("first")

	printed := a.must(installPackage + " 2>&1")
	for _, want := range []string{"did not restart", "stop all nodes", "upgrade the cluster to 1.4.0"} {
		if !strings.Contains(printed, want) {
			t.Errorf("the installation does not print %q:\n%s", want, printed)
		}
	}
	a.wantOutput("dpkg-query --show --showformat '${Status}' ringbin", "install ok installed")

	// The node alone stays just below the default limit of five starts in ten seconds, which one manual start would exceed.
	a.eventually("[ $(" + property(nodeUnit, "NRestarts") + ") -gt 7 ]")
	a.wantOutput(property(nodeUnit, "StartLimitIntervalUSec"), "0")
	b.putObject("second")

	b.must(installPackage)
	c.must("systemctl stop ringbin")
	a.wantObjects("first", "second")
	b.wantObjects("first", "second")

	c.must(installPackage + "; systemctl start ringbin")
	c.wantObjects("first", "second")
}

// startRefusedCluster sets up the manual's minimal cluster with the package of a release below the floor.
func startRefusedCluster(t *testing.T, all []machine) {
	t.Helper()
	for _, m := range all {
		m.must("dpkg -i /srv/released/refused/ringbin_*_amd64.deb")
	}
	all[0].exchangeCopies()
	for _, m := range all[1:] {
		m.must("scp root@a.example:/etc/ringbin/cluster.secret /etc/ringbin/")
	}
	for _, m := range all {
		m.must(section(t, clusterPage, minimalHeading)[0].text)
	}

	all[0].awaitReady()
	printed := all[0].must("ringbin init")
	for _, m := range all {
		m.pasteExports(printed)
	}
}
