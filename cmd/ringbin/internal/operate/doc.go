// Package operate has the commands with which an operator looks after a cluster: cluster, settings, drive, doctor, fsck,
// backup, secret, admin and bench.
package operate
