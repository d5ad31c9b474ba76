package serve

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"ringbin/cmd/ringbin/internal/cli"
)

// devJSON is what "ringbin dev --output json" prints.
type devJSON struct {
	Key        string        `json:"key"`
	URLs       []string      `json:"urls"`
	Account    string        `json:"account"`
	AdminToken string        `json:"admin_token"`
	DataDir    string        `json:"data_dir"`
	Nodes      []devNodeJSON `json:"nodes"`
	S3         devS3JSON     `json:"s3"`
}

type devNodeJSON struct {
	Name     string `json:"name"`
	URL      string `json:"url"`
	AdminURL string `json:"admin_url"`
	PID      int    `json:"pid"`
}

type devS3JSON struct {
	Endpoint string `json:"endpoint"`
	Region   string `json:"region"`
	KeyID    string `json:"access_key_id"`
	Secret   string `json:"secret_access_key"`
}

// announce prints the addresses and keys of the ready cluster. JSON is one line, because a script cannot wait for the
// end of the output.
func (d *devCluster) announce(out io.Writer) error {
	if !d.o.json {
		d.printUsageHints(out, cli.IsTerminal(out))
		return nil
	}

	all := devJSON{
		Key: d.state.Key, URLs: d.publicURLs(), Account: d.state.Account, AdminToken: d.token, DataDir: d.absoluteDir(),
		S3: devS3JSON{Endpoint: d.s3Endpoint(), Region: s3Region, KeyID: d.state.S3ID, Secret: d.state.S3Secret},
	}
	for i, p := range d.nodes {
		all.Nodes = append(all.Nodes, devNodeJSON{Name: nodeName(i), URL: all.URLs[i], AdminURL: "http://" + d.addr(i, adminOffset), PID: p.cmd.Process.Pid})
	}
	return json.NewEncoder(out).Encode(all)
}

func (d *devCluster) absoluteDir() string {
	dir, err := filepath.Abs(d.o.dir)
	if err != nil {
		return d.o.dir
	}
	return dir
}

func (d *devCluster) s3Endpoint() string {
	if d.o.s3 != "" {
		return "http://" + d.o.s3
	}
	return "http://" + d.addr(0, 0)
}

// devExport is a shell variable that "ringbin dev" prints.
type devExport struct {
	name, value string
	sameAs      string // an earlier variable with the same value, or ""
	joins       bool   // on a terminal, it shares the line of the previous variable
	piped       bool   // it is left out on a terminal, because the full-access key does the same
}

// exports returns the variables for the client, for S3 clients and for the examples in the manual. They are paired so
// that shared lines fit in 80 columns.
func (d *devCluster) exports(urls []string, endpoint string) []devExport {
	return []devExport{
		{name: "RINGBIN_URL", value: strings.Join(urls, ",")},
		{name: "RINGBIN_DEV_DIR", value: d.absoluteDir()},
		{name: "RINGBIN_ADMIN_TOKEN", value: d.token},
		{name: "RINGBIN_KEY", value: d.state.Key},
		{name: "ACCOUNT", value: d.state.Account},
		{name: "KEY", value: d.state.Key, sameAs: "RINGBIN_KEY", joins: true},
		{name: "RINGBIN_PASTE_KEY", value: d.state.PasteKey, piped: true},
		{name: "P69", value: d.state.PasteKey, piped: true},
		{name: "T", value: d.state.WizardKey, piped: true},
		{name: "MASTER", value: d.state.BinKey, piped: true},
		{name: "AWS_ENDPOINT_URL", value: endpoint},
		{name: "AWS_REGION", value: s3Region, joins: true},
		{name: "AWS_ACCESS_KEY_ID", value: d.state.S3ID},
		{name: "AWS_DEFAULT_REGION", value: s3Region, joins: true},
		{name: "AWS_SECRET_ACCESS_KEY", value: d.state.S3Secret},
	}
}

// printUsageHints prints the nodes' addresses and the export lines, in at most 24 lines for three nodes. For a terminal
// it prints one API key. Scripts parse the lines, so otherwise each API has its key, and each variable a line and a literal value.
func (d *devCluster) printUsageHints(out io.Writer, terminal bool) {
	urls := make([]string, len(d.nodes))
	pids := make([]string, len(d.nodes))
	for i, p := range d.nodes {
		urls[i] = "http://" + d.addr(i, 0)
		pids[i] = strconv.Itoa(p.cmd.Process.Pid)
	}

	var b bytes.Buffer
	fmt.Fprintf(&b, "ringbin %s: %d nodes on loopback, data in %s, processes %s\n", d.o.version, len(d.nodes), d.o.dir, strings.Join(pids, " "))
	for i, u := range urls {
		fmt.Fprintf(&b, "  %s  %s   admin http://%s\n", nodeName(i), u, d.addr(i, adminOffset))
	}
	endpoint := d.s3Endpoint()
	if d.o.s3 != "" {
		fmt.Fprintf(&b, "  S3  %s   on n1\n", endpoint)
	}
	fmt.Fprintf(&b, "Log in at %s/login (RINGBIN_KEY) or /admin (admin token).\n", urls[0])

	b.WriteString("Paste these lines into another shell. KEY works with every API except S3.")
	if _, err := exec.LookPath("ringbin"); err != nil {
		if program, err := os.Executable(); err == nil {
			fmt.Fprintf(&b, "\n  export PATH=\"$PATH:%s\"", filepath.Dir(program))
		}
	}
	for _, v := range d.exports(urls, endpoint) {
		if terminal && v.piped {
			continue
		}
		if !terminal || !v.joins {
			b.WriteString("\n  export")
		}
		if terminal && v.sameAs != "" {
			fmt.Fprintf(&b, ` %s="$%s"`, v.name, v.sameAs)
		} else {
			fmt.Fprintf(&b, " %s='%s'", v.name, strings.ReplaceAll(v.value, "'", `'\''`))
		}
	}

	b.WriteString("\nCtrl-C stops it; the next run reuses the data.\n")
	_, _ = out.Write(b.Bytes()) // an error of standard output can't be reported anywhere
}
