package offline

import (
	"fmt"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// probeBytes is the room in which a node's databases can be opened. Pebble panics if it cannot write its first files.
const probeBytes = 16 << 20

// explainFullDisk adds advice to an error that is due to a full disk, and returns other errors unchanged.
func explainFullDisk(d *datadir.Dir, err error) error {
	if !drive.IsFull(err) {
		return err
	}
	text := fmt.Sprintf("there is no space left in %s: free some space, and run the command again", d.Path(""))
	if d.Exists(datadir.Ballast) {
		text += fmt.Sprintf(". The file %s only reserves space, and can be deleted", d.Path(datadir.Ballast))
	}
	return &storage.Error{Op: "offline.explainFullDisk", Kind: storage.KindFull, Text: text}
}
