package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/backup"
)

// packagedMachine is a directory that stands for a machine with the package. In texts, @ stands for its path.
type packagedMachine struct {
	t   *testing.T
	dir string
}

func newPackagedMachine(t *testing.T, config string) packagedMachine {
	t.Helper()
	m := packagedMachine{t, t.TempDir()}
	key, err := backup.NewKey()
	m.check(err)
	m.write("@/etc/key", key)
	m.write("@/etc/ringbin.toml", config)
	return m
}

func (m packagedMachine) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m packagedMachine) expand(text string) string { return strings.ReplaceAll(text, "@", m.dir) }

func (m packagedMachine) write(path, text string) {
	m.t.Helper()
	m.check(os.MkdirAll(filepath.Dir(m.expand(path)), 0o700))
	m.check(os.WriteFile(m.expand(path), []byte(m.expand(text)), 0o600))
}

// run runs a command line. If `work` is not nil, it takes the place of the command's own work.
func (m packagedMachine) run(line string, work func(*cobra.Command, []string) error) error {
	root := newRootCommand(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
	args := strings.Fields(m.expand(line))
	if cmd, _, err := root.Find(args); err == nil && work != nil {
		cmd.RunE = work
		cli.AdaptToLocalNode(cmd)
	}
	root.SetArgs(args)
	return root.ExecuteContext(cli.WithPackagedConfig(m.t.Context(), m.expand("@/etc/ringbin.toml")))
}

const configWithBackup = `data-dir = "@/data"
drive = ["@/drive"]
cluster-secret-file = "@/etc/secret"
backup-to = "@/saved"
backup-key-file = "@/etc/key"
`

func TestBackupCommandsDefaultToTheNode(t *testing.T) {
	t.Parallel()
	m := newPackagedMachine(t, configWithBackup)
	m.write("@/etc/secret", "text")
	m.write("@/other.toml", `backup-to = "@/other"`)
	for line, want := range map[string]string{
		"backup list":                            "[@/saved] @/etc/key",
		"backup verify @/saved/":                 "[@/saved/] @/etc/key",
		"backup verify --backup-key-file=@/mine": "[@/saved] @/mine",
		"backup refill":                          "[@/saved] @/etc/key",
		"backup create --url=https://x.example":  "[@/saved] @/etc/key",
		"backup create @/other":                  "[@/other]",
		"backup list --config=@/other.toml":      "[@/other]",

		"backup restore":                            "[@/saved] @/etc/key @/etc/secret @/data @/drive",
		"backup restore --data-dir=@/trial":         "[@/saved] @/etc/key @/etc/secret @/trial",
		"backup restore @/other --data-dir=@/trial": "[@/other] @/trial",

		"bucket import b": "[b]",
		"bucket import b --at=latest --url=http://127.0.0.1:1": "[b] @/saved @/etc/key @/etc/secret",
		"bucket import b --at=latest --url=https://x.example":  "[b] @/saved @/etc/key",
		"bucket import b --at=latest --from=https://x.example": "[b]",
		"bucket import b --from-backup=@/saved":                "[b] @/saved @/etc/key",
		"bucket import b --from-backup=@/other":                "[b] @/other",
		"account export out --at=latest":                       "[out] @/saved @/etc/key",
	} {
		var got string
		m.check(m.run(line, func(cmd *cobra.Command, args []string) error {
			got = fmt.Sprint(args)
			for _, option := range []string{"from-backup", "backup-key-file", "cluster-secret-file", "data-dir", "drive"} {
				got = strings.TrimSpace(got + " " + cli.FlagText(cmd, option))
			}
			return nil
		}))
		if got != m.expand(want) {
			t.Errorf("%s\n got %s\nwant %s", line, got, m.expand(want))
		}
	}

	m.write("@/etc/ringbin.toml", "")
	if err := m.run("backup list", nil); err == nil || !strings.Contains(err.Error(), "needs DIR") {
		t.Errorf("without a target: %v", err)
	}
}

func TestNamedPlainTargetGetsNoKey(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	m := newPackagedMachine(t, configWithBackup)
	newObjectRig(t, 1).must("backup", "create", m.expand("@/saved"))
	m.check(m.run("backup verify @/saved", nil))
}
