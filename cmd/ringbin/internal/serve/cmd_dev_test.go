package serve

import (
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestDevOutputFitsOneScreen also checks that a pipe gets the variables of a terminal, and the key of each API.
func TestDevOutputFitsOneScreen(t *testing.T) {
	t.Parallel()
	d := &devCluster{o: devOptions{dir: "dev", httpPort: devHTTPPort}, token: "secret-admin", state: devState{
		Key: "secret-hashbin", PasteKey: "secret-paste69", BinKey: "$2b$secret-jsonbin", WizardKey: "secret-wizard", S3Secret: "secret-s3",
	}}
	for range 3 {
		d.nodes = append(d.nodes, &devProcess{cmd: &exec.Cmd{Process: &os.Process{Pid: 1}}})
	}
	environments := map[bool]string{}
	for terminal, secrets := range map[bool]int{true: 3, false: 8} {
		var out strings.Builder
		d.printUsageHints(&out, terminal)
		if text := out.String(); strings.Count(text, "\n") > 24 || strings.Count(text, "secret-") != secrets {
			t.Errorf("want at most 24 lines with %d secrets:\n%s", secrets, text)
		}
		sh := exec.CommandContext(t.Context(), "sh", "-c", `eval "$(grep '^  export')"; env | sort`)
		sh.Stdin = strings.NewReader(out.String())
		env, err := sh.Output()
		if err != nil {
			t.Fatal(err)
		}
		environments[terminal] = string(env)
	}
	for line := range strings.Lines(environments[true] + "P69=secret-paste69\n") {
		if !strings.Contains(environments[false], line) {
			t.Errorf("the export lines for a pipe lack %s", line)
		}
	}
	if !strings.Contains(environments[true], "\nKEY=secret-hashbin\n") {
		t.Error("the export lines on a terminal do not set KEY")
	}
}

// TestFirstChoiceOfPorts checks that a cluster returns to the ports of the manual, unless the user chose others.
func TestFirstChoiceOfPorts(t *testing.T) {
	t.Parallel()
	for last, want := range map[int]int{8080: 8080, 8180: 8080, 7000: 7000, 9000: 9000, 40_080: 40_080} {
		if got := candidateBasePorts(last)[0]; got != want {
			t.Errorf("after a run at %d: %d, not %d", last, got, want)
		}
	}
}

func TestDevOrderNeedsItsToken(t *testing.T) {
	t.Parallel()
	for sent, want := range map[string]bool{"token": true, "": false, "toke": false, "tokens": false, "Token": false} {
		sender, receiver := net.Pipe()
		orders := make(chan devOrder)
		go func() {
			handleControlConn(t.Context(), receiver, "token", orders)
			close(orders)
		}()
		if err := json.NewEncoder(sender).Encode(devOrder{Token: sent}); err != nil {
			t.Fatal(err)
		}
		_ = sender.Close()

		accepted := false
		for o := range orders {
			accepted = true
			o.done <- devResult{}
		}
		if accepted != want {
			t.Errorf("%q: accepted is %t", sent, accepted)
		}
	}
}
