package offline

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/optionfile"
	"ringbin/storage/drive"
	"ringbin/storage/meta"
	"ringbin/storage/pebbledb"
)

// This file has the checks of all but the metadata and the content, and the remedies.

func (f *fsck) checkLog() {
	f.report.Log = cluster.CheckLog(f.d.Path(datadir.Raft), meta.CheckEntry, func(p string) { f.addProblem("%s", p) })
	f.denied = f.report.Log.Denied
}

func (f *fsck) logRemedy() string {
	if f.report.Log.Damaged {
		return f.d.LogRemedy()
	}
	return "check the disk, and start the node, which replaces a damaged snapshot or archive within about 15 minutes if it needs them " +
		"(docs/operate/troubleshooting.md#damaged-log-archive)"
}

func (f *fsck) checkSecret() {
	path := f.d.Path(datadir.SecretFile)
	secret, err := f.d.ReadFile(datadir.SecretFile)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		f.addOpenFailure(path, err)
		return
	}

	trust, err := optionfile.LoadClusterSecret(secret, "")
	if err != nil {
		f.addProblem("%s: it has no valid cluster secret", path)
		return
	}
	used := f.d.Identity().SecretMarks
	wasUsed := func(mark string) bool { return slices.Contains(used, mark) }
	if len(used) > 0 && !slices.ContainsFunc(trust.Fingerprints(), wasUsed) {
		f.addProblem("%s: it is not the secret with which the node ran last", path)
	}
}

func secretRemedy() string {
	return "put back your copy of the secret before you start the node. If the node uses another secret file, move this one away"
}

func (f *fsck) checkStamps() {
	path := f.d.Path(datadir.DriveStamps)
	stamps, err := drive.LoadStamps(vfs.Default, f.o.DataDir)
	if err != nil {
		f.addOpenFailure(path, err)
	} else if stamps.WasDamaged() {
		f.addProblem("%s: it is damaged, so the node does not recognize its drives", path)
	}
}

func stampsRemedy() string {
	return `run "ringbin drive add --take-over PATH" for each drive, which keeps its content`
}

func (f *fsck) checkRequestLog(ctx context.Context) {
	if !f.d.HasEntries(datadir.Logs) {
		return
	}
	if err := pebbledb.Check(ctx, vfs.Default, f.d.Path(datadir.Logs), nil); err != nil {
		f.addOpenFailure("request log", err)
	}
}

func requestLogRemedy() string {
	return "move this folder away, which loses only this node's record of past requests"
}

func (f *fsck) contentRemedy() string {
	if len(f.d.Identity().OtherMembers()) > 0 {
		return `start the node, which repairs damaged content from the other members when it reads or scrubs it, and run "ringbin doctor" for its drives`
	}
	if f.unopenable != "" {
		return datadir.BlobStoreRemedy(f.unopenable)
	}
	return `start the node, and run "ringbin doctor". Damaged content needs "ringbin backup refill" (docs/operate/backup.md#recover-lost-content)`
}
