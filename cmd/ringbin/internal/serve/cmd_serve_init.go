package serve

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/service/accounts"
	"ringbin/node/shell"
)

// addInitFlags adds the options with which a node creates the first account of a new cluster.
func addInitFlags(f *pflag.FlagSet, c *node.InitConfig) {
	f.BoolVar(&c.Auto, "auto-init", false, "set up a new node as a private server before it serves requests; without init-access-key, generate keys into DATA-DIR/"+
		datadir.KeysFile+" and create the bucket \"files\"; default: off, but on for a single node with plain-http in the container image")
	f.StringVar(&c.AccessKey, "init-access-key", "", "set up a new cluster as a private server, as \"ringbin init\" does, with this S3 access key id; ignored if the cluster has or had accounts")
	f.StringVar(&c.SecretFile, "init-secret-file", "", "file with the S3 secret key for init-access-key, 8 to 128 characters; RINGBIN_INIT_SECRET can hold the secret itself")
	cli.AddSecretOption(f, &c.Secret, "init-secret", "init-secret-file", "the S3 secret key for init-access-key")
	f.StringSliceVar(&c.Buckets, "init-buckets", nil, "buckets to create for init-access-key or auto-init, separated by commas")
}

// loadInitOptions reads the secret's file, and removes the white space that files and lists tend to have.
func loadInitOptions(c *node.InitConfig) (err error) {
	c.AccessKey = strings.TrimSpace(c.AccessKey)
	for i, name := range c.Buckets {
		c.Buckets[i] = strings.TrimSpace(name)
	}
	c.Buckets = slices.DeleteFunc(c.Buckets, func(name string) bool { return name == "" })

	if c.Secret, err = cli.SecretOrFile(c.Secret, "init-secret-file", c.SecretFile); err != nil {
		return err
	}
	return loadMinIODeclaration(c)
}

// checkAutoInit refuses to generate keys in a cluster, where each node would save others, and only one set would work.
func checkAutoInit(serve *cobra.Command, c node.InitConfig) error {
	if c.Auto && c.AccessKey == "" && cli.HasOtherNodes(serve) {
		return exitcode.Usagef("auto-init: generates keys only on a single node: with join or other-site, give init-access-key and its secret")
	}
	return nil
}

// awaitNextStep waits until the node is ready, and returns what the operator should do next, or "".
func awaitNextStep(ctx context.Context, n *node.Node, cfg node.Config, hasOtherSite bool) string {
	if n.WaitReady(ctx) != nil {
		return ""
	}
	isNew, err := n.IsClusterNew()
	if err != nil { // a failed read stops the node, which reports it
		return ""
	}

	isClosed := cli.InImage() && cfg.HTTP == cli.DefaultHTTP && cfg.S3 == ""
	hasPeers := len(cfg.Join) > 0 || hasOtherSite
	staysPublic := !isNew && !n.Service().Accounts.IsPrivateServer()

	var steps []string
	switch site := n.Service().SiteURL(); {
	case isClosed && hasPeers:
		steps = append(steps, closedMemberAdvice)
		if isNew {
			steps = append(steps, `This cluster has no accounts yet. First run "ringbin init" in the container, to make it private.`)
		}
	case isClosed:
		steps = append(steps, closedPortAdvice)
		if isNew {
			steps = append(steps, `This cluster has no accounts yet. Those options create the first one, and so does "ringbin init" in the container.`)
		}
	case isNew && cfg.Init.AccessKey == "":
		steps = append(steps, "This cluster has no accounts yet. To set it up as a private server, run:",
			commandForOperator(initCommandLine(cfg, site, n.Addresses().Admin)), "Then log in at "+site+"/login")
	case cfg.Init.Auto && !staysPublic:
		steps = loginSteps(cfg)
	}

	if staysPublic && (isClosed || cfg.Init.Auto) {
		steps = append(steps, "Warning: this server is not private, so anyone who reaches its port can upload or get a key. Unless that is intended, run:",
			commandForOperator("ringbin settings set paste69.anonymous_uploads=false paste69.keys_mode=closed jsonbin.public_update=false"))
	}

	hasOwnSecret := len(cfg.Secret) == 0 && cfg.SecretFile == ""
	if hasOwnSecret && (cli.InImage() || cfg.Init.Auto) {
		steps = append(steps, "A restore needs the cluster secret, which backups do not contain. Keep a copy on another machine:",
			commandToPrint(filepath.Join(cfg.DataDir, datadir.SecretFile)))
	}

	if len(steps) == 0 {
		return ""
	}
	return "\n" + strings.Join(steps, "\n\n") + "\n\n"
}

const closedPortAdvice = `The node listens on loopback only, so a published port cannot reach it. To serve a trusted network, add
--plain-http after the image's name. Behind a proxy that terminates TLS, add --behind-tls --auto-init.`

// closedMemberAdvice is for a node with peers or another site, whose port the image never opens by default.
const closedMemberAdvice = `The node listens on loopback only, so a published port cannot reach it. Add --http ` + cli.ImageHTTP + `,
with --plain-http on a trusted network, or with --behind-tls behind a proxy that terminates TLS.`

// loginSteps tells the operator how to get a key. The keys themselves must stay out of the log.
func loginSteps(cfg node.Config) []string {
	keys := filepath.Join(cfg.DataDir, datadir.KeysFile)
	if _, err := os.Stat(keys); err == nil {
		return []string{"This command prints the S3 key, and the RINGBIN_KEY with which you log in at /login:", commandToPrint(keys)}
	}
	if !cli.InImage() { // the command would need options
		return nil
	}
	return []string{
		"If you have no key to log in with at /login, create one:",
		commandForOperator("ringbin key create --account " + accounts.FirstEmail + " --name browser"),
	}
}

func commandToPrint(path string) string { return commandForOperator("cat " + shell.Quote(path)) }

// commandForOperator indents a command line, and in the image makes it one for the host.
func commandForOperator(line string) string {
	if cli.InImage() {
		return "  docker exec CONTAINER " + line
	}
	return "  " + line
}

// initCommandLine returns the command that initializes the node with these options, public URL and admin address.
func initCommandLine(cfg node.Config, site, admin string) string {
	if cli.InImage() {
		return "ringbin init"
	}

	// The packaged service reads a private copy of the secret, and init finds the original.
	if dir := os.Getenv("CREDENTIALS_DIRECTORY"); dir != "" && filepath.Dir(cfg.SecretFile) == dir {
		return "sudo ringbin init"
	}

	line := "RINGBIN_CLUSTER_SECRET=SECRET ringbin init"
	if len(cfg.Secret) == 0 {
		file := cmp.Or(cfg.SecretFile, filepath.Join(cfg.DataDir, datadir.SecretFile))
		if absolute, err := filepath.Abs(file); err == nil {
			file = absolute
		}
		line = "ringbin init --cluster-secret-file " + shell.Quote(file)
	}

	switch {
	case site == "http://"+cli.DefaultHTTP:
		return line
	case admin != "": // it needs no certificate
		site = "http://" + cli.DialableAddress(admin)
	}
	return line + " --url " + shell.Quote(site)
}
