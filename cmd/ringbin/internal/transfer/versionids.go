package transfer

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"

	"ringbin/storage/meta"
)

// versionIDLine is a line of the file that maps the version ids of a bucket.
type versionIDLine struct {
	Key    string `json:"key"`
	Source string `json:"source_version_id"`
	ID     string `json:"version_id"`
}

// openVersionIDs creates the directory for the files of version ids, and makes sure that files can be written there.
func openVersionIDs(dir string) (*directory, error) {
	d := &directory{}
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		d.root, err = os.OpenRoot(dir)
	}
	if err == nil {
		if err = d.root.MkdirAll(partFolder, 0o700); err != nil {
			d.close()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("version-ids-dir: %w. Give a directory that you can write to", err)
	}
	return d, nil
}

// writeVersionIDs replaces the bucket's file. ringbin knows the origin of every version, so the file is complete however
// many runs have copied them.
func (b *bucketImport) writeVersionIDs(ctx context.Context) error {
	name := b.name + ".jsonl"
	err := b.versionIDs.writeAtomically(name, func(w io.Writer) error {
		buffer := bufio.NewWriter(w)
		encoder := newJSONEncoder(buffer)
		err := b.to.listAll(ctx, func(v version) error {
			if v.isDirect() || v.Origin == meta.OriginExpiry || v.Origin == originLost {
				return nil
			}
			return encoder.Encode(versionIDLine{v.Key, v.sourceID(), v.ID})
		})
		if err != nil {
			return err
		}
		return buffer.Flush()
	})
	if err != nil {
		return fmt.Errorf("the version ids of bucket %s: %w", b.name, err)
	}
	return nil
}
