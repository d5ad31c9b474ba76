// Package backup creates, lists, verifies, prunes and restores backups in directories and S3 buckets.
// A function that changes a backup or opens a data directory locks it.
package backup
