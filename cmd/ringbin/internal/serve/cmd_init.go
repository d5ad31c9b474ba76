package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/datadir"
	"ringbin/node/optionfile"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/node/shell"
	"ringbin/storage/errcode"
	"ringbin/storage/quantity"
)

// trialDataDir is the data directory in the examples of "ringbin serve".
const trialDataDir = "data"

// initResult is what "ringbin init" prints: the node's response, and the keys that the command generated.
type initResult struct {
	Account    string   `json:"account"`
	Email      string   `json:"email"`
	Public     bool     `json:"public"`
	URL        string   `json:"url"`
	S3Endpoint string   `json:"s3_endpoint"`
	Buckets    []string `json:"buckets"`
	Key        string   `json:"key"`
	AccessKey  string   `json:"access_key"`
	Secret     string   `json:"secret"`
	Warnings   []string `json:"warnings"`

	Missing []operations.SetupStep `json:"missing,omitempty"`
}

// InitCommand returns the command "init".
func InitCommand() *cobra.Command {
	var first accounts.FirstAccount
	var dataDir string
	cmd := &cobra.Command{
		Use: "init", Short: "Set up a new node or cluster as a private server", Args: cobra.NoArgs,
		Long: `Create the first account with a full-access key, an S3 key and a bucket, and turn off
billing, anonymous writes and the free quota. The keys are printed only once.

Run it once per cluster, after starting the nodes. It waits until the cluster is ready,
and changes nothing if the cluster has or ever had an account.

Without options, it connects to the node on this machine. It finds the cluster secret
through ` + cli.PackagedConfig + `, which requires sudo, and falls back to
./` + trialDataDir + `/cluster.secret. For containers, see --auto-init of "ringbin serve".`,
	}

	o := cli.AddOperatorFlags(cmd)
	f := cmd.Flags()
	f.BoolVar(&first.Public, "public", false, "set up a public service (billing, anonymous pastes, the free quota and Paste69 keys by mail), and list what it still lacks")
	f.StringVar(&first.Email, "email", accounts.FirstEmail, "email address that identifies the account; with email_login, its mailbox can log in, unless it is at localhost")
	f.StringSliceVar(&first.Buckets, "bucket", []string{"files"}, "buckets to create, separated by commas; --bucket= creates none")
	f.StringVar(&dataDir, "data-dir", "", "data directory of a node that generated its own cluster secret")
	cli.IgnoreEnvironment(f, "public")
	cli.IgnoreEnvironment(f, "bucket")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		first = first.WithRandomKeys()
		if err := first.Validate(); err != nil {
			return exitcode.Attach(exitcode.Usage, err)
		}

		if err := findLocalSecret(o, cli.PackagedConfig, &dataDir); err != nil {
			return err
		}
		return runInit(cmd, o, first)
	}
	return cmd
}

// findLocalSecret makes the command use the secret of the node on this machine, unless it already has a credential. It
// loads the configuration file `packaged` if no option describes the node, which may set *dataDir.
func findLocalSecret(o *cli.ClientOptions, packaged string, dataDir *string) error {
	if !o.HasOperatorCredential() && *dataDir == "" {
		// A URL may come from a login to another cluster, which must not get this machine's secret.
		if i := slices.IndexFunc(o.URLs, func(u string) bool { return !cli.IsLoopbackURL(u) }); i >= 0 {
			return exitcode.Attach(exitcode.Denied, fmt.Errorf("cluster-secret-file: required to initialize %s. Give the file that its nodes use", o.URLs[i]))
		}
		if err := o.UsePackagedNode(packaged); err != nil {
			return err
		}
		if err := o.UseContainerSecret(); err != nil {
			return err
		}
	}

	guessed := !o.HasOperatorCredential()
	if guessed {
		o.SecretFile = filepath.Join(cmp.Or(*dataDir, trialDataDir), datadir.SecretFile)
	}
	if err := o.AwaitGeneratedSecret(); err != nil {
		return err
	}

	info, err := os.Stat(o.SecretFile)
	if guessed && errors.Is(err, fs.ErrNotExist) {
		return exitcode.Attach(exitcode.Denied, fmt.Errorf("found no cluster secret in %s. Start a node first, and run the \"ringbin init\" "+
			"command that it prints, or give --cluster-secret-file", o.SecretFile))
	}
	if err == nil && info.Mode().IsRegular() { // a pipe can be read only once
		_, err = optionfile.Read(o.SecretFile) // other errors are reported when the secret is loaded
	}
	return cli.AdviseSudo(err)
}

// runInit sends the request and prints the result. The client retries with the same keys, which the cluster recognizes.
func runInit(cmd *cobra.Command, o *cli.ClientOptions, first accounts.FirstAccount) error {
	c, err := o.OperatorClient()
	if err != nil {
		return err
	}
	if report := c.Waiting; report != nil {
		c.Waiting = func(last error, left time.Duration) {
			if e, ok := errors.AsType[*client.Error](last); ok && e.Code() == errcode.NoLeader { // normal while the nodes start
				cli.Warn(cmd, "waiting up to %s for the nodes to form the cluster", quantity.FormatDuration(left))
				return
			}
			report(last, left)
		}
	}

	in := struct {
		Email     string   `json:"email"`
		Key       string   `json:"key"`
		AccessKey string   `json:"access_key"`
		Secret    string   `json:"secret"`
		Buckets   []string `json:"buckets,omitempty"`
		Public    bool     `json:"public"`
	}(first)
	r := initResult{Public: first.Public, Key: first.Key, AccessKey: first.AccessKey, Secret: first.Secret}
	newKey := operatorCommandLine(o, "key create --account "+shell.Quote(first.Normalized().Email)+" --name new", true)
	err = c.Call(cmd.Context(), http.MethodPost, "/api/admin/init", in, &r)

	refused, responded := errors.AsType[*client.Error](err)
	switch {
	case responded && refused.Code() == errcode.AlreadyInitialized:
		guide := ""
		if first.Public {
			guide = `. For the remaining steps, see "Run a public service" in the manual`
		}
		return exitcode.Attach(exitcode.Refused, fmt.Errorf("nothing was changed, because this cluster already has or had accounts. "+
			"\"%s\" lists them. To create a new key for one, run \"%s\"%s", operatorCommandLine(o, "account list", true),
			operatorCommandLine(o, "key create --account EMAIL --name new", true), guide))
	case client.Unclear(err):
		return fmt.Errorf("%w. Run init again. If it then reports existing accounts, this attempt succeeded, and \"%s\" creates a key", err, newKey)
	case err != nil:
		return err
	}

	for _, warning := range r.Warnings {
		cli.Warn(cmd, "%s", warning)
	}
	printText := func(w io.Writer) { r.print(w, operatorCommandLine(o, "admin token", false)) }
	if err := cli.PrintResult(cmd, r, printText); err != nil {
		return fmt.Errorf("%w. The cluster is initialized, and \"%s\" creates another key", err, newKey)
	}
	if len(r.Missing) > 0 {
		cli.PrintNotice(cmd, "%s", describeMissingSteps(o, r.Missing))
	}
	return nil
}

func describeMissingSteps(o *cli.ClientOptions, steps []operations.SetupStep) string {
	lines := []string{`still missing (see "Run a public service" in the manual):`}
	for _, step := range steps {
		lines = append(lines, "  - "+step.Text)
		if step.Command != "" {
			lines = append(lines, "      "+operatorCommandLine(o, step.Command, true))
		}
	}
	return strings.Join(lines, "\n")
}

// operatorCommandLine returns a command line that uses the same secret file as this command and, if withURL is set, the
// same nodes. It never contains a secret.
func operatorCommandLine(o *cli.ClientOptions, command string, withURL bool) string {
	line := "ringbin " + command
	if os.Getenv("SUDO_USER") != "" {
		line = "sudo " + line
	}
	if o.SecretFile != "" {
		line += " --cluster-secret-file " + shell.Quote(o.SecretFile)
	}
	if urls := strings.Join(o.URLs, ","); withURL && urls != "http://"+cli.DefaultHTTP {
		line += " --url " + shell.Quote(urls)
	}
	return line
}

// s3Region is the region in the printed export lines. Nodes accept any region, but some clients require one.
const s3Region = "ringbin"

// print writes the addresses and the lines to paste. tokenCommand is the command that prints the admin token.
func (r initResult) print(w io.Writer, tokenCommand string) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) } // cli.PrintResult reports an error of w
	if r.Public {
		line("Initialized a public server with the default billing and quotas.\n")
	} else {
		line("Initialized a private server: no billing, no anonymous uploads, no quota.\n")
	}

	line("  Account      %s", r.Email)
	line("  Dashboard    %s/login (log in with the RINGBIN_KEY below)", r.URL)
	line("  Admin pages  %s/admin (log in with the admin token)", r.URL)
	line("  Admin token  %s", tokenCommand)
	line("  S3 endpoint  %s", r.S3Endpoint)
	line("  Buckets      %s", cmp.Or(strings.Join(r.Buckets, ", "), "none"))

	line("\nSave these lines and paste them into your shell. The keys are shown only once.\n")
	for _, v := range [][2]string{
		{"RINGBIN_URL", r.URL},
		{"RINGBIN_KEY", r.Key},
		{"AWS_ENDPOINT_URL", r.S3Endpoint},
		{"AWS_ACCESS_KEY_ID", r.AccessKey},
		{"AWS_SECRET_ACCESS_KEY", r.Secret},
	} {
		line("  export %s=%s", v[0], shell.Quote(v[1]))
	}
	line("  export AWS_REGION=%s AWS_DEFAULT_REGION=%[1]s", s3Region)

	if len(r.Buckets) == 0 {
		line("\nThen create a bucket with \"ringbin bucket create NAME\".")
		return
	}
	line("\nThen store a file with restic, rclone, any other S3 client, or curl:\n")
	line(`  curl -fsS --aws-sigv4 aws:amz:%s:s3 -H x-amz-content-sha256:UNSIGNED-PAYLOAD \`, s3Region)
	line(`    -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -T FILE $AWS_ENDPOINT_URL/%s/`, r.Buckets[0])
}
