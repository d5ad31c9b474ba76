package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unique"

	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/table"
)

// A continuous backup stores the cluster's committed entries in segments:
//
//	log/NUMBER-RANDOM/AFTER-LAST-FROM-TO-MISSING.seg
//
// Each folder is one *log*: an unbroken part of one history, numbered like a backup at its first position. After a gap or
// a fork, a new one begins. A snapshot whose manifest names a log can be advanced to any later entry in it.
//
// A segment is written only after its blobs are durable. Its name has all that a list of the restorable times needs. Two
// leaders may write overlapping segments, which agree because the cluster has confirmed the position of both.
const (
	logsDir        = "log"
	segmentFormat  = 1
	segmentForm    = "%d-%d-%d-%d-%d.seg"
	segmentsMax    = 20_000_000 // six years
	segmentsAtOnce = 8
)

// segment is the content of a file: compressed CBOR, followed by its SHA-256. Fields may be added but never changed.
type segment struct {
	Format    int           `cbor:"1,keyasint"`
	Name      string        `cbor:"2,keyasint"` // so that a file cannot take the place of another
	After     feed.Position `cbor:"3,keyasint"`
	Entries   []feed.Entry  `cbor:"4,keyasint"`           // at least one; their dates never fall
	StateHash []byte        `cbor:"5,keyasint,omitempty"` // after the last entry, if the node knew it
	Missing   []storage.CID `cbor:"6,keyasint,omitempty"` // blobs of the entries that the cluster had erased, or could not read
	Burned    []storage.CID `cbor:"7,keyasint,omitempty"` // erased blobs of burn-after-read notes, which no restore needs
	Cluster   string        `cbor:"8,keyasint"`

	HandedOver bool `cbor:"9,keyasint,omitempty"` // as in a [Manifest], when the entries were read
	// QuietUntil is not 0 if the follower writes no further segment before this date, unless something changes or it stops.
	QuietUntil int64 `cbor:"10,keyasint,omitempty"`
}

func (s *segment) end() feed.Position { return s.Entries[len(s.Entries)-1].Position() }

func (s *segment) blobs() (all []storage.CID) {
	for _, e := range s.Entries {
		all = append(all, e.Blobs...)
	}
	slices.SortFunc(all, storage.CID.Compare)
	return slices.Compact(all)
}

// segmentFile is the parsed name of a segment.
type segmentFile struct {
	log         string
	after, last uint64
	// from and to are the dates of those two entries. If the clocks jumped in between, from is that of the first entry.
	from, to int64
	missing  int
}

func (f segmentFile) name() string {
	return logsDir + "/" + f.log + "/" + fmt.Sprintf(segmentForm, f.after, f.last, f.from, f.to, f.missing)
}

// parseSegmentName returns false for a file that no backup has written.
func (tg *target) parseSegmentName(name string) (f segmentFile, ours bool) {
	f.log = unique.Make(path.Base(path.Dir(name))).Value()
	_, err := fmt.Sscanf(path.Base(name), segmentForm, &f.after, &f.last, &f.from, &f.to, &f.missing)
	if err != nil || logNumber(f.log) == 0 || f.after >= f.last {
		return f, false
	}
	return f, tg.storedName(f.name()) == name
}

func logNumber(log string) uint64 {
	text, _, _ := strings.Cut(log, "-")
	number, _ := strconv.ParseUint(text, 10, 64) // 0 for other names
	return number
}

func logGeneration(log string) uint64 { return logNumber(log) / generationUnit }

// segmentList has segments of one log, in order. Each ends after the one before it.
type segmentList []segmentFile

// end returns the last segment, or the zero value.
func (l segmentList) end() segmentFile {
	if len(l) == 0 {
		return segmentFile{}
	}
	return l[len(l)-1]
}

// following returns the segments with the entries after an index, up to the first hole.
func (l segmentList) following(index uint64) segmentList {
	l = l[sort.Search(len(l), func(i int) bool { return l[i].last > index }):]
	for i, f := range l {
		if f.after > index {
			return l[:i]
		}
		index = f.last
	}
	return l
}

// through returns the segments that can have entries up to an index.
func (l segmentList) through(index uint64) segmentList {
	return l[:sort.Search(len(l), func(i int) bool { return l[i].after >= index })]
}

// logs are the logs at a target, by name.
type logs map[string]segmentList

// listLogs lists the segments. It leaves out those whose entries are all in another one.
func (tg *target) listLogs(ctx context.Context) (logs, error) {
	var files []segmentFile
	err := tg.files.list(ctx, logsDir, func(name string, _ int64) error {
		if f, ours := tg.parseSegmentName(name); ours {
			files = append(files, f)
		}
		if len(files) > segmentsMax {
			return fmt.Errorf("%s has more than %d segments: delete the oldest, and set a retention period", logsDir, segmentsMax)
		}
		return nil
	})
	slices.SortFunc(files, func(x, y segmentFile) int { return cmp.Or(cmp.Compare(x.after, y.after), cmp.Compare(y.last, x.last)) })
	all := logs{}
	for _, f := range files {
		if f.last > all[f.log].end().last {
			all[f.log] = append(all[f.log], f)
		}
	}
	return all, err
}

func (l logs) count() (total int) {
	for _, segments := range l {
		total += len(segments)
	}
	return total
}

// newest returns the log that reaches furthest in the last generation, or nil.
func (l logs) newest() (newest segmentList) {
	for _, segments := range l {
		x, y := segments.end(), newest.end()
		if cmp.Or(cmp.Compare(logGeneration(x.log), logGeneration(y.log)), cmp.Compare(x.last, y.last), cmp.Compare(x.log, y.log)) > 0 {
			newest = segments
		}
	}
	return newest
}

func (tg *target) writeSegment(ctx context.Context, f segmentFile, s segment) error {
	s.Format, s.Name = segmentFormat, f.name()
	plain, err := table.Marshal(s)
	if err != nil {
		return storage.E("backup.writeSegment", storage.KindInternal, err)
	}
	data := newCompressor().EncodeAll(plain, nil)
	sum := sha256.Sum256(data)
	data = append(data, sum[:]...)
	if err := tg.writeFile(ctx, s.Name, bytes.NewReader(data), int64(len(data))); err != nil {
		return err
	}
	return tg.files.sync()
}

// readSegment has the errors of [target.readFile], and KindConflict for the format of a newer version.
func (tg *target) readSegment(ctx context.Context, f segmentFile) (*segment, error) {
	refusal := func(kind storage.Kind, why string) error {
		return &storage.Error{Op: "backup.readSegment", Kind: kind, Text: tg.storedName(f.name()) + why}
	}
	s := &segment{}
	return s, tg.readFile(ctx, f.name(), func(r io.Reader) error {
		data, _ := io.ReadAll(io.LimitReader(r, feed.EncodedMax)) // readFile reports the errors of r
		end := len(data) - sha256.Size
		if end < 0 || sha256.Sum256(data[:end]) != [sha256.Size]byte(data[end:]) {
			return refusal(storage.KindCorrupt, " does not match its checksum")
		}
		plain, err := decompress(data[:end], feed.EncodedMax)
		decodeErr := table.Unmarshal(plain, s) // also after an error, because a newer format must not pass for damage
		switch {
		case s.Format > segmentFormat:
			return refusal(storage.KindConflict, " has a format that this version does not support: use a newer version")
		case err != nil, decodeErr != nil, s.Name != f.name(), len(s.Entries) == 0:
			return refusal(storage.KindCorrupt, " is not the segment that its name describes")
		}
		return nil
	})
}
