package operate

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/datadir"
	"ringbin/node/service/accounts"
	"ringbin/node/standby"
)

var errRefillWithBackupToken = exitcode.Attach(exitcode.Denied,
	errors.New("the backup token can only read: give --cluster-secret-file with a copy of the primary's secret, or --admin-token-file with its admin token"))

// refillFromStandby runs "ringbin backup refill" for the data directory of a standby.
func refillFromStandby(cmd *cobra.Command, o *cli.ClientOptions, dir string, id datadir.Identity) error {
	// The node's configuration file on this machine would select the standby's own port.
	if !o.OnCommandLine["url"] && os.Getenv(cli.EnvName("url")) == "" {
		o.URLs = id.Standby.Link.URLs
	}
	if o.CAFile == "" {
		o.CAFile = id.Standby.Link.CAFile
	}

	c, err := o.OperatorClient()
	if err != nil {
		return err
	}
	if accounts.KindOfSecret(c.Key) == accounts.KindBackupToken {
		return errRefillWithBackupToken
	}

	source, err := standby.OpenRefiller(standby.Options{DataDir: dir}, id)
	if err != nil {
		return err
	}
	defer source.Close()

	r := newRefill(cmd, source, c)
	r.left.readStandby = id.Standby.Link.Name
	r.advice = `Fix the listed cause and run the command again, or run "ringbin backup refill DIR" with a backup`
	if drives := source.UnreadDrives(); len(drives) > 0 {
		r.advice = fmt.Sprintf("It may be on the standby's drive %s, which is %s. Mount that, and run the command again", drives[0].Path, drives[0].StateText())
	}
	return r.run(cmd)
}
