package files

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// Users of aws, mc and rclone name buckets as they do there. No command that transfers files supports that.

// explainS3Address points to an S3 client if an operand looks like an address for one, and err says that no file has
// this name or that the key for looking it up is missing. It keeps the exit code, and returns other errors unchanged.
func explainS3Address(arg string, err error) error {
	code := exitcode.ForError(err)
	lacksKey := errors.Is(err, cli.ErrNoKey) || errors.Is(err, errNameNeedsKey)
	mayBeExplained := code == exitcode.NotFound || lacksKey
	if !cli.IsS3Address(arg) || !mayBeExplained {
		return err
	}

	if code != exitcode.NotFound && !cli.S3URL.MatchString(arg) {
		return fmt.Errorf("%w. If %q is an rclone remote, note that %s", err, arg, cli.S3Advice)
	}
	return exitcode.Attach(code, cli.S3AddressError(arg))
}

// withS3Advice explains a wrong number of operands if one of them is an address for an S3 client, as in
// "get s3://photos/a.jpg .".
func withS3Advice(checkCount cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		err := checkCount(cmd, args)
		if err != nil && slices.ContainsFunc(args, cli.IsS3Address) {
			return fmt.Errorf("%w; %s", err, cli.S3Advice)
		}
		return err
	}
}
