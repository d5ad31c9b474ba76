package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// restore is one run of [Restore]. Only content and the node's identity carry over to the next run. Each run loads the
// metadata again, so it may select another moment, and knows the latest revocations.
type restore struct {
	*target

	o        RestoreOptions
	fs       vfs.FS
	dir      *datadir.Restoring
	markers  []drive.Marker // of o.Drives, before this run
	manifest Manifest
	meter    restoreMeter
	hasWork  bool // the directory may have content, which a failure must not undo

	mayCompress bool // a file system may hold more than its free space

	mu     sync.Mutex // protects report while blobs are read
	report RestoreReport
}

// findBackup checks the address and the key. It waits for the store only if the address has worked before, so that a
// mistyped one fails quickly. All later reads wait.
func (r *restore) findBackup(ctx context.Context, workedBefore bool) error {
	if workedBefore {
		r.waitOutOutages()
	}
	_, err := r.latestManifest(ctx)
	r.waitOutOutages()
	return err
}

func (r *restore) waitOutOutages() {
	if b, remote := r.files.(*bucket); remote {
		b.outage = outagePolicy{wait: r.o.OutageWait, onWait: r.meter.announceOutage}
	}
}

// run locks the data directory and fills it. A restore that is refused before it has copied content leaves nothing behind.
func (r *restore) run(ctx context.Context) (err error) {
	if r.dir, err = datadir.OpenForRestore(r.fs, r.o.DataDir); err != nil {
		return err
	}
	r.hasWork = r.dir.IsResumed()

	err = r.fill(ctx)
	if err == nil {
		return r.dir.Close()
	}
	err = r.explainFailure(err)
	if r.hasWork {
		return errors.Join(err, r.dir.Close())
	}
	if claimed := r.releaseDrives(); claimed != nil { // the next run needs the identity that the drives name
		return errors.Join(err, claimed, r.dir.Close())
	}
	return errors.Join(err, r.dir.Abandon())
}

// explainFailure names a full or closed directory as the cause, and says that the work is kept.
func (r *restore) explainFailure(err error) error {
	err = datadir.ExplainAccessError(r.o.DataDir, err)
	var explained storage.Error
	if known, ok := errors.AsType[*storage.Error](err); ok {
		explained = *known
	}
	if isFull := explained.Kind == storage.KindFull || drive.IsFull(err); isFull && explained.Text == "" {
		places := strings.Join(append([]string{r.o.DataDir}, r.o.Drives...), " or ")
		explained = storage.Error{Op: "backup.Restore", Kind: storage.KindFull, Text: "there is no space left in " + places + ": free some space, or add a --drive"}
	}
	if explained.Text == "" {
		return err
	}
	if r.hasWork && explained.Err == nil {
		explained.Text += fmt.Sprintf(". The next run continues with the content that %s already has", r.o.DataDir)
	}
	return &explained
}

func (r *restore) fill(ctx context.Context) error {
	if r.dir.IsResumed() { // first, because the temporary files of a run that has exited may fill the volume
		if err := r.dir.Empty(datadir.RestoreWork); err != nil {
			return err
		}
	}
	at, err := r.writeMarker()
	if err != nil {
		return err
	}
	if err := errors.Join(r.dir.Empty(datadir.RestoreWork), r.dir.Empty(datadir.Raft)); err != nil {
		return err
	}
	if err := r.requireSpace(0); err != nil {
		return err
	}

	r.work = r.dir.Path(datadir.RestoreWork)
	r.workFS = watchFull(ctx, r.fs, r.fullError)
	if err := r.fs.MkdirAll(r.work, 0o700); err != nil {
		return err
	}
	finished, err := r.restoreState(ctx, at)
	if err := errors.Join(err, r.fs.RemoveAll(r.work)); err != nil {
		return err
	}
	return r.dir.UpdateIdentity(func(id *datadir.Identity) { *id = finished })
}

// writeMarker records the restore in node.json, and returns the moment to restore. If --at is repeated, a time such as
// "20 minutes ago" keeps its first meaning, because by now it may lie after the mistake that the restore is to undo.
func (r *restore) writeMarker() (at string, _ error) {
	id := r.dir.Identity()
	if !r.dir.IsResumed() {
		id = newRestoredIdentity()
	}
	at = r.o.At
	asked := datadir.Restore{Source: r.o.Dir, At: at}
	if at != "" {
		m, err := parseMoment(at)
		if err != nil {
			return "", err
		}
		asked.Time = m.time.UTC()
	}
	if earlier := id.Restore; earlier.At == at && !earlier.Time.Equal(asked.Time) {
		r.meter.notify("--at %q still means %s, as when this restore began", at, earlier.Time.Format(time.RFC3339))
		asked.Time = earlier.Time
		at = earlier.Time.Format(time.RFC3339Nano)
	}

	if earlier := id.Restore; earlier.At != "" && earlier.At != Latest && at == "" {
		r.meter.notify("this restore began with --at %q, and continues with another moment: to keep the first, interrupt it and repeat the option", earlier.At)
	}

	id.Restore = asked
	return at, r.dir.UpdateIdentity(func(stored *datadir.Identity) { *stored = id })
}

// restoreState writes all files of the new node except node.json, whose final content it returns.
func (r *restore) restoreState(ctx context.Context, at string) (finished datadir.Identity, err error) {
	r.meter.begin(stageReadMetadata, 0, 0)
	var v VerifyReport
	past, err := r.openSelected(ctx, selection{r.o.Name, r.o.Index}, at, r.o.AllowLostHistory, &v)
	if err != nil {
		return finished, err
	}
	defer func() { err = errors.Join(err, past.close()) }()
	fsm := past.fsm
	if len(v.Problems) > 0 {
		text := "the backup is damaged: " + v.Problems[0] + `. Select an older one from "ringbin backup list" with --at`
		return finished, &storage.Error{Op: "backup.restoreState", Kind: storage.KindCorrupt, Text: text}
	}

	id := r.dir.Identity()
	r.manifest = v.Manifest
	r.report = RestoreReport{
		Node: id.Node, Cluster: id.Cluster, From: v.Cluster, Index: v.Index, Counts: v.Counts, Lost: []storage.CID{},
		PausedWebhooks: []string{}, Point: v.Point, Resumed: r.dir.IsResumed(),
	}
	if r.report.LostSecrets, err = r.o.checkMasterKeys(fsm.MasterKeys()); err != nil {
		return finished, err
	}
	if err := past.protect(ctx); err != nil {
		return finished, err
	}
	if err := r.checkStoredSecrets(fsm); err != nil {
		return finished, err
	}
	r.announceWarnings()
	if err := r.restoreContent(ctx, fsm); err != nil {
		return finished, err
	}

	r.meter.begin(stageWriteMetadata, 0, 0)
	return r.writeRaftLog(fsm)
}

// announceWarnings lets the operator choose another moment or fetch a secret before the long work, instead of after it.
func (r *restore) announceWarnings() {
	warnings := slices.Clone(r.report.Point.Warnings)
	if text := r.report.SecretsWarning(); text != "" {
		warnings = append(warnings, text)
	}
	for _, text := range warnings {
		r.meter.notify("%s", text)
	}
}
