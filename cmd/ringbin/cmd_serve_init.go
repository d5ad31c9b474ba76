package main

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/health"
)

// addInitFlags adds the options with which a node creates the first account of a new cluster.
func addInitFlags(f *pflag.FlagSet, c *node.InitConfig) {
	f.StringVar(&c.AccessKey, "init-access-key", "", "set up a new cluster as a private server, as \"ringbin init\" does, with this S3 access key id; ignored if the cluster has or had accounts")
	f.StringVar(&c.SecretFile, "init-secret-file", "", "file with the S3 secret key for init-access-key, 8 to 128 characters; RINGBIN_INIT_SECRET can hold the secret itself")
	addSecretOption(f, &c.Secret, "init-secret", "init-secret-file", "the S3 secret key for init-access-key")
	f.StringSliceVar(&c.Buckets, "init-buckets", nil, "buckets to create for init-access-key, separated by commas")
}

// loadInitOptions reads the secret's file, and removes the white space that files and lists tend to have.
func loadInitOptions(c *node.InitConfig) (err error) {
	c.AccessKey = strings.TrimSpace(c.AccessKey)
	for i, name := range c.Buckets {
		c.Buckets[i] = strings.TrimSpace(name)
	}
	c.Buckets = slices.DeleteFunc(c.Buckets, func(name string) bool { return name == "" })
	c.Secret, err = secretOrFile(c.Secret, "init-secret-file", c.SecretFile)
	return err
}

// awaitNextStep waits until the node is ready. It returns a message that names "ringbin init" if the cluster has never
// had an account, and otherwise "".
func awaitNextStep(ctx context.Context, n *node.Node, cfg node.Config) string {
	if cfg.Init.AccessKey != "" || n.WaitReady(ctx) != nil {
		return ""
	}
	if isNew, err := n.IsClusterNew(); err != nil || !isNew { // a failed read stops the node, which reports it
		return ""
	}
	site := n.Service().SiteURL()
	return "\nThis cluster has no accounts yet. To set it up as a private server, run:\n\n  " +
		initCommandLine(cfg, site, n.Addresses().Admin) + "\n\nThen log in at " + site + "/login\n\n"
}

// initCommandLine returns the command that initializes the node with these options, public URL and admin address.
func initCommandLine(cfg node.Config, site, admin string) string {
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
		line = "ringbin init --cluster-secret-file " + health.ShellQuote(file)
	}
	switch {
	case site == "http://"+defaultHTTP:
		return line
	case admin != "": // it needs no certificate
		site = "http://" + dialableAddress(admin)
	}
	return line + " --url " + health.ShellQuote(site)
}
