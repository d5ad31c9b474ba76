package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"ringbin/cmd/internal/exitcode"
)

var (
	// s3URL matches s3://BUCKET/KEY, and s3:https://HOST/BUCKET as the backup commands take it.
	s3URL = regexp.MustCompile(`(?i)^s3a?:(https?:)?//`)
	// rcloneRemote matches REMOTE:PATH. A file may have such a name, too.
	rcloneRemote = regexp.MustCompile(`^:?[\pL\pN_.+@][\pL\pN_.+@ -]*:`)
)

const s3Advice = "this command does not work with buckets: use an S3 client such as aws, mc or rclone"

// isS3Address reports whether an operand looks like an address for an S3 client.
func isS3Address(arg string) bool {
	return s3URL.MatchString(arg) || rcloneRemote.MatchString(arg) && !strings.Contains(arg, "://")
}

// s3AddressError returns the error for an operand that is an address for an S3 client. It omits the rest of a URL,
// which may have a secret.
func s3AddressError(arg string) error {
	if scheme := s3URL.FindString(arg); scheme != "" {
		return fmt.Errorf("%s... is an S3 address, and %s", scheme, s3Advice)
	}
	return fmt.Errorf("%q is no file. If it is an rclone remote, note that %s", arg, s3Advice)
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
