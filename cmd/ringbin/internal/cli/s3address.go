package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"ringbin/cmd/internal/exitcode"
)

var (
	// S3URL matches s3://BUCKET/KEY, and s3:https://HOST/BUCKET as the backup commands take it.
	S3URL = regexp.MustCompile(`(?i)^s3a?:(https?:)?//`)
	// RcloneRemote matches REMOTE:PATH. A file may have such a name, too.
	RcloneRemote = regexp.MustCompile(`^:?[\pL\pN_.+@][\pL\pN_.+@ -]*:`)
)

// S3Advice ends the error of a command that was given an address for an S3 client.
const S3Advice = "this command does not work with buckets: use an S3 client such as aws, mc or rclone"

// IsS3Address reports whether an operand looks like an address for an S3 client.
func IsS3Address(arg string) bool {
	return S3URL.MatchString(arg) || RcloneRemote.MatchString(arg) && !strings.Contains(arg, "://")
}

// S3AddressError returns the error for an operand that is an address for an S3 client. It omits the rest of a URL,
// which may have a secret.
func S3AddressError(arg string) error {
	if scheme := S3URL.FindString(arg); scheme != "" {
		return fmt.Errorf("%s... is an S3 address, and %s", scheme, S3Advice)
	}
	return fmt.Errorf("%q is no file. If it is an rclone remote, note that %s", arg, S3Advice)
}

// RejectS3Destination refuses to create a local folder named "s3:" for an S3 URL.
func RejectS3Destination(path string) error {
	if !S3URL.MatchString(path) {
		return nil
	}
	if first, _, _ := strings.Cut(path, "/"); isFolder(first) {
		return nil
	}
	return exitcode.Attach(exitcode.Usage, S3AddressError(path))
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
