package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/testcluster"
)

// ringbin runs a command as main does, and returns its output without the last line break.
func ringbin(t *testing.T, in string, args ...string) string {
	t.Helper()
	var out, problems bytes.Buffer
	if code := run(streams{in: strings.NewReader(in), out: &out, err: &problems}, args); code != 0 {
		t.Fatalf("%q exits with %d: %s", args, code, problems.String())
	}
	return strings.TrimRight(out.String(), "\n")
}

// TestCommandsOnACluster uses a cluster of three through whichever node answers, and removes a lost
// member by its name.
func TestCommandsOnACluster(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	c := testcluster.Start(t, 3, testcluster.Options{})
	url := func(nodes ...int) string {
		var all []string
		for _, i := range nodes {
			all = append(all, "http://"+c.Addr(i))
		}
		return "--url=" + strings.Join(all, ",")
	}
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(c.Node(0).AdminToken()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	operator := "--admin-token-file=" + token
	account := ringbin(t, "", "account", "create", "--email=a@example.com", "--name=Ada", "--balance-cents=1000", operator, url(0))
	key := "--key=" + ringbin(t, "", "key", "create", "--account="+account, "--name=first", operator, url(1))
	text := strings.Repeat("A text that is longer than what a CID holds by itself. ", 9)
	cid := ringbin(t, text, "put", "-", key, url(2))
	link := ringbin(t, text, "paste", url(1))

	lost := c.Config(2).Name
	c.Lose(2)
	for name, args := range map[string][]string{
		"by its CID": {"get", cid, url(2, 0)},
		"by its URL": {"get", "http://" + c.Addr(1) + "/" + cid + ".txt"},
		"as a paste": {"get", link},
	} {
		if got := ringbin(t, "", args...); got != text {
			t.Errorf("%s: %q", name, got)
		}
	}
	if got := ringbin(t, "", "ls", key, url(2, 1)); !strings.Contains(got, cid) {
		t.Errorf("%s is not in the list: %s", cid, got)
	}
	if got := ringbin(t, "", "cluster", "remove", lost, "--yes", operator, url(2, 1)); !strings.Contains(got, "2 members, 2 of them vote") {
		t.Errorf("removing %s: %s", lost, got)
	}
	c.WaitFor("removal on the other node", func() bool { // only the node that was asked knows it at once
		return !strings.Contains(ringbin(t, "", "cluster", "status", operator, url(0)), "\n"+lost+" ")
	})

	// One of two voters is no majority.
	second := c.Config(1).Name
	c.Kill(1)
	var out, problems bytes.Buffer
	code := run(streams{in: strings.NewReader(""), out: &out, err: &problems}, []string{"cluster", "remove", second, "--yes", operator, url(0)})
	if code != exitcode.Unavailable || !strings.Contains(problems.String(), "1 of 2 voters are reachable, and without a quorum no member can be removed: start "+second) {
		t.Errorf("removing %s exits with %d: %s", second, code, problems.String())
	}
}
