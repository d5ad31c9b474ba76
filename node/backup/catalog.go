package backup

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"ringbin/node/datadir"
	"ringbin/storage"
)

// A Raft index neither identifies nor orders backups, because a recovery or a rollback of the cluster's disks repeats
// indexes. So the name of a backup is the number generation*generationUnit + index. The generation starts at 1, and
// grows whenever the cluster's history does not continue that of an earlier backup.
//
// The backups that versions up to 1.0.0 have stored are named by their index alone, and share a target with newer ones.
const (
	generationUnit   = 1_000_000_000_000_000
	generationsMax   = 18_000 // names fit into a uint64
	snapshotFilesMax = 1_000_000
)

// Listed is one of the backups at a target.
type Listed struct {
	Manifest

	// Problem is why the manifest can't be read. Only Name and Index are then known.
	Problem string `json:"problem,omitempty"`
	// Default marks the newest complete backup, whose cluster owns the target, and which is verified unless another one is selected.
	Default bool `json:"default"`

	err        error  // of which Problem is the text
	number     uint64 // Name as a number
	generation uint64
}

// IncompleteReason returns why the backup is not complete, or "".
func (l Listed) IncompleteReason() string {
	if len(l.Missing) > 0 {
		return fmt.Sprintf("incomplete: %d blobs are missing", len(l.Missing))
	}
	return l.Problem
}

// catalog has all backups at a target, oldest first.
type catalog []Listed

// List returns the backups at an address, oldest first. It takes no lock.
func List(ctx context.Context, address string, access Access) ([]Listed, error) {
	tg, err := openTarget(address, access, nil)
	if err != nil {
		return nil, err
	}
	defer tg.files.close()
	return tg.listBackups(ctx)
}

func (tg *target) listBackups(ctx context.Context) (catalog, error) {
	if _, err := tg.checkEncryptionKey(ctx); err != nil {
		return nil, err
	}
	c, err := tg.readCatalog(ctx)
	if err == nil && len(c) == 0 {
		err = tg.noBackupError()
	}
	return c, err
}

func (tg *target) noBackupError() error {
	return &storage.Error{Op: "backup.readCatalog", Kind: storage.KindNotFound, Text: fmt.Sprintf("%s holds no backup: it has no %s. Check the address, and that its disk is mounted", tg.address, tg.storedName(manifestFile))}
}

func manifestName(name string) string { return snapshotsDir + "/" + name + ".json" }

// parseSnapshotName returns the number of the backup to which a file in snapshots/ belongs, and whether the file is a
// manifest. `ours` is false for files that no backup has written.
func (tg *target) parseSnapshotName(file string) (number uint64, isManifest, ours bool) {
	name, kind, _ := strings.Cut(path.Base(file), ".")
	if kind == tg.storedName("snap") {
		name, _, _ = strings.Cut(name, "-")
	}
	number, err := strconv.ParseUint(name, 10, 64)
	isManifest = kind == tg.storedName("json")
	return number, isManifest, err == nil && path.Dir(file) == snapshotsDir && (isManifest || kind == tg.storedName("snap"))
}

// readManifest reads a manifest. It returns KindConflict if the manifest has the format of a newer version.
func (tg *target) readManifest(ctx context.Context, file string) (Listed, error) {
	const op = "backup.readManifest"
	var m Manifest
	if err := tg.readJSON(ctx, file, &m); err != nil {
		return Listed{}, err
	}
	if m.Format > formatChunked {
		return Listed{}, &storage.Error{
			Op: op, Kind: storage.KindConflict,
			Text: fmt.Sprintf("%s of %s has format %d, but this version supports only %d: use a newer version", file, tg.address, m.Format, formatChunked),
		}
	}
	m.Name = cmp.Or(m.Name, strconv.FormatUint(m.Index, 10)) // the manifests of versions up to 1.0.0 have none
	number, err := strconv.ParseUint(m.Name, 10, 64)
	ofSnapshot, _, ours := tg.parseSnapshotName(tg.storedName(m.snapshotName()))
	if err != nil || !ours || ofSnapshot != number || number%generationUnit != m.Index || m.Format < datadir.FormatReleased ||
		file != manifestFile && file != manifestName(m.Name) {
		return Listed{}, &storage.Error{Op: op, Kind: storage.KindCorrupt, Text: tg.storedName(file) + " is damaged: its fields contradict each other"}
	}
	return Listed{Manifest: m, number: number}, nil
}

// readCatalog reads all manifests. A damaged one is an entry with a Problem, not an error.
func (tg *target) readCatalog(ctx context.Context) (catalog, error) {
	// manifest.json is read first, so that the list includes the backup that it names even if another run publishes.
	head, err := tg.readManifest(ctx, manifestFile)
	if err != nil && !isMissingOrCorrupt(err) {
		return nil, err
	}
	hasHead := err == nil
	c, err := tg.readManifests(ctx)
	if err != nil {
		return nil, err
	}
	if hasHead && !slices.ContainsFunc(c, func(l Listed) bool { return l.number == head.number && l.err == nil }) {
		c = append(slices.DeleteFunc(c, func(l Listed) bool { return l.number == head.number }), head)
	}
	c.sort(head.Name)
	for _, acceptable := range []func(Listed) bool{
		func(l Listed) bool { return l.IncompleteReason() == "" },
		func(l Listed) bool { return l.err == nil }, // a restore refuses it without AllowLost
	} {
		for i, l := range slices.Backward(c) {
			if acceptable(l) {
				c[i].Default = true
				return c, nil
			}
		}
	}
	return c, nil
}

// readManifests reads the manifests in snapshots/.
func (tg *target) readManifests(ctx context.Context) (catalog, error) {
	var c catalog
	err := tg.files.list(ctx, snapshotsDir, func(file string, _ int64) error {
		if number, isManifest, ours := tg.parseSnapshotName(file); ours && isManifest {
			c = append(c, Listed{Manifest: Manifest{Name: strconv.FormatUint(number, 10), Index: number % generationUnit}, number: number})
		}
		if len(c) > snapshotFilesMax {
			return fmt.Errorf("%s has more than %d manifests", snapshotsDir, snapshotFilesMax)
		}
		return nil
	})
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return nil, err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(fetchersMax)
	for i := range c {
		g.Go(func() error {
			switch l, err := tg.readManifest(ctx, manifestName(c[i].Name)); {
			case err == nil:
				c[i] = l
			case isMissingOrCorrupt(err) || storage.KindOf(err) == storage.KindConflict:
				c[i].err, c[i].Problem = err, ErrorMessage(err)
			default:
				return err
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	// Another process may have pruned since the listing.
	return slices.DeleteFunc(c, func(l Listed) bool { return storage.KindOf(l.err) == storage.KindNotFound }), nil
}

// sort puts the backups in order. `head` is the name of the backup in manifest.json.
//
// A backup of a version up to 1.0.0 has no generation in its name. It belongs to the last generation whose history it
// continues, or else to generation 0, of which manifest.json names the newest backup.
func (c catalog) sort(head string) {
	first := map[uint64]Manifest{} // the oldest readable backup of each generation
	for _, l := range c {
		g := l.number / generationUnit
		if m, found := first[g]; l.err == nil && (!found || l.Index < m.Index) {
			first[g] = l.Manifest
		}
	}
	for i := range c {
		l := &c[i]
		if l.generation = l.number / generationUnit; l.err != nil {
			l.Epoch = first[l.generation].Epoch
		}
		for g, m := range first {
			if l.number < generationUnit && compareLogPositions(l.Manifest, m) > 0 && !l.Time.Before(m.Time) {
				l.generation = max(l.generation, g)
			}
		}
	}
	rank := func(l Listed) uint64 {
		if l.generation == 0 && l.Name != head {
			return 0
		}
		return l.generation + 1
	}
	slices.SortFunc(c, func(x, y Listed) int {
		return cmp.Or(cmp.Compare(rank(x), rank(y)), compareLogPositions(x.Manifest, y.Manifest), cmp.Compare(x.number, y.number))
	})
}

// compareLogPositions compares the positions of two backups in the cluster's history.
func compareLogPositions(x, y Manifest) int {
	return cmp.Or(cmp.Compare(x.Epoch, y.Epoch), cmp.Compare(x.Index, y.Index))
}

// newBackupName returns the name for a new backup. The catalog must have been read before the backup's snapshot was
// taken, so that a higher index in the catalog proves that the cluster's history was rewound.
func (c catalog) newBackupName(m Manifest, leastGeneration uint64) (string, error) {
	generation := max(m.Epoch+1, leastGeneration)
	for _, l := range c {
		continued := l.Index < m.Index || l.Index == m.Index && l.StateHash == m.StateHash
		sameFounding := l.Epoch == m.Epoch && l.Cluster == m.Cluster // two restores from one epoch get the same number
		if continued && (sameFounding || l.err != nil) {
			generation = max(generation, l.generation)
		} else {
			generation = max(generation, l.generation+1)
		}
	}
	if generation > generationsMax {
		return "", &storage.Error{Op: "backup.newBackupName", Kind: storage.KindConflict, Text: "the backup target has no names left: use a new directory or prefix"}
	}
	return strconv.FormatUint(generation*generationUnit+m.Index, 10), nil
}

// defaultIndex returns the position of the default backup, or -1 if no manifest can be read.
func (c catalog) defaultIndex() int {
	return slices.IndexFunc(c, func(l Listed) bool { return l.Default })
}

func (c catalog) has(number uint64) bool {
	return slices.ContainsFunc(c, func(l Listed) bool { return l.number == number })
}

// cluster returns the id of the cluster that the target belongs to, or "".
func (c catalog) cluster() string {
	if at := c.defaultIndex(); at >= 0 {
		return c[at].Cluster
	}
	return ""
}

// baseFor returns a log's last snapshot up to an index.
func (c catalog) baseFor(log string, index uint64) (base Listed, found bool) {
	for _, l := range slices.Backward(c) {
		if log != "" && l.Log == log && l.Index <= index {
			return l, true
		}
	}
	return base, false
}

// selection selects a backup by its name or its Raft index. The zero value selects the default backup.
type selection struct {
	name  string
	index uint64
}

// selectManifest returns the manifest of the selected backup. For the default backup it also describes the newer ones.
func (tg *target) selectManifest(ctx context.Context, s selection) (m Manifest, skipped []string, err error) {
	const op = "backup.selectManifest"
	if _, err := strconv.ParseUint(s.name, 10, 64); s.name != "" && (err != nil || s.index != 0) {
		return m, nil, badOptionError("backup-name", "use a name from \"ringbin backup list\", without --index")
	}
	c, err := tg.readCatalog(ctx)
	if storage.KindOf(err) == storage.KindForbidden { // the credentials may allow reading but not listing
		l, err := tg.readManifest(ctx, s.manifestFile())
		return l.Manifest, nil, err
	}
	if err != nil {
		return m, nil, err
	}
	if s == (selection{}) {
		return tg.selectDefaultManifest(c)
	}
	c = slices.DeleteFunc(c, func(l Listed) bool { return l.Name != s.name && (s.index == 0 || l.Index != s.index) })
	if len(c) == 0 {
		return m, nil, &storage.Error{Op: op, Kind: storage.KindNotFound, Text: tg.address + " has no such backup: see \"ringbin backup list\""}
	}
	last := c[len(c)-1]
	if slices.ContainsFunc(c, func(l Listed) bool { return l.StateHash != last.StateHash }) {
		return m, nil, badOptionError("index", "%d backups have the index %d: select one with --backup-name, see \"ringbin backup list\"", len(c), s.index)
	}
	return last.Manifest, nil, last.err
}

// manifestFile returns the manifest that can be found for a selection without a listing.
func (s selection) manifestFile() string {
	if s == (selection{}) {
		return manifestFile
	}
	return manifestName(cmp.Or(s.name, strconv.FormatUint(s.index, 10)))
}

func (tg *target) selectDefaultManifest(c catalog) (m Manifest, skipped []string, err error) {
	if len(c) == 0 {
		return m, nil, tg.noBackupError()
	}
	at := c.defaultIndex()
	if at < 0 {
		return m, nil, c[len(c)-1].err
	}
	for _, l := range c[at+1:] {
		skipped = append(skipped, l.Name+": "+l.IncompleteReason())
	}
	return c[at].Manifest, skipped, nil
}
