package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
)

// Users of aws, mc and rclone name buckets as they do there. No command that transfers files supports that.

const s3Advice = "this command does not work with buckets: use an S3 client such as aws, mc or rclone"

var (
	// s3URL matches s3://BUCKET/KEY, and s3:https://HOST/BUCKET as the backup commands take it.
	s3URL = regexp.MustCompile(`(?i)^s3a?:(https?:)?//`)
	// rcloneRemote matches REMOTE:PATH. A file may have such a name, too.
	rcloneRemote = regexp.MustCompile(`^:?[\pL\pN_.+@][\pL\pN_.+@ -]*:`)
)

// s3AddressError returns the error for an operand that is an address for an S3 client. It omits the rest of a URL,
// which may have a secret.
func s3AddressError(arg string) error {
	if scheme := s3URL.FindString(arg); scheme != "" {
		return fmt.Errorf("%s... is an S3 address, and %s", scheme, s3Advice)
	}
	return fmt.Errorf("%q is no file. If it is an rclone remote, note that %s", arg, s3Advice)
}

// explainS3Address points to an S3 client if an operand looks like an address for one, and err says that no file has
// this name or that the key for looking it up is missing. It keeps the exit code, and returns other errors unchanged.
func explainS3Address(arg string, err error) error {
	code := exitcode.ForError(err)
	if !isS3Address(arg) || code != exitcode.NotFound && !errors.Is(err, errNoKey) && !errors.Is(err, errNameNeedsKey) {
		return err
	}
	if code != exitcode.NotFound && !s3URL.MatchString(arg) {
		return fmt.Errorf("%w. If %q is an rclone remote, note that %s", err, arg, s3Advice)
	}
	return exitcode.Attach(code, s3AddressError(arg))
}

// rejectS3Destination refuses to create a local folder named "s3:" for an S3 URL.
func rejectS3Destination(path string) error {
	if !s3URL.MatchString(path) {
		return nil
	}
	if first, _, _ := strings.Cut(path, "/"); isFolder(first) {
		return nil
	}
	return exitcode.Attach(exitcode.Usage, s3AddressError(path))
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// withS3Advice explains a wrong number of operands if one of them is an address for an S3 client, as in
// "get s3://photos/a.jpg .".
func withS3Advice(checkCount cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		err := checkCount(cmd, args)
		if err != nil && slices.ContainsFunc(args, isS3Address) {
			return fmt.Errorf("%w; %s", err, s3Advice)
		}
		return err
	}
}

// isS3Address reports whether an operand looks like an address for an S3 client.
func isS3Address(arg string) bool {
	return s3URL.MatchString(arg) || rcloneRemote.MatchString(arg) && !strings.Contains(arg, "://")
}
