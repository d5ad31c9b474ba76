// Package s3 serves the S3 API: buckets, objects and uploads in parts, for clients such as
// rclone, restic and the AWS command line.
//
// A request with an AWS signature goes to this API, whatever its path. The package checks the signature, then
// the headers, and only then reads the body. It removes the framing of the body and verifies every checksum
// before anything is stored.
package s3
