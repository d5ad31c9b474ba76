package membership

import (
	"fmt"
	"sync"

	"ringbin/node/shell"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// CheckMayFoundCluster returns an error if a listed drive belongs to a node. An empty data directory beside
// such a drive is usually a mount point, and a new cluster would look healthy while it serves none of the content.
func CheckMayFoundCluster(cfg Config) error {
	markers := make([]drive.Marker, len(cfg.Drives))
	var wg sync.WaitGroup
	for i, path := range cfg.Drives {
		wg.Go(func() {
			d := drive.New(path, drive.Options{FS: cfg.FS, Timeout: cfg.DriveTimeout, ReadOnly: true})
			if err := d.LoadMarker(); err == nil { // a drive that appears later is foreign
				markers[i] = d.Marker()
			}
		})
	}
	wg.Wait()
	for i, m := range markers {
		if !m.Claimed() {
			continue
		}
		return &storage.Error{
			Op: "membership.CheckMayFoundCluster", Kind: storage.KindConflict, Code: "drives_of_other_cluster",
			Text: fmt.Sprintf("no new cluster was created: the data directory %s has no cluster, "+
				"but the drive %s belongs to %s. Is the data directory mounted? "+
				"If it is lost, replace the node by naming a running member in --join, "+
				"or restore a backup (docs/operate/hardware.md#replace-a-failed-ssd). "+
				"Before a restore, stop the service or remove the container, so that this node is not restarted. "+
				"To create an empty cluster anyway, first run \"ringbin drive add %s --take-over\"",
				cfg.DataDir, cfg.Drives[i], m.DescribeOwner(), shell.Quote(cfg.Drives[i])),
		}
	}
	return nil
}
