package meta

import (
	"cmp"
	"slices"

	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Follower is a reader of the log that is not a member, such as a continuous backup. From Level6 on.
type Follower struct {
	Last      ReportFollower `cbor:"1,keyasint"` // with the last Reaches and Problem that were set
	Since     int64          `cbor:"2,keyasint"` // date of its first report
	Reported  int64          `cbor:"3,keyasint"`
	ProblemAt int64          `cbor:"4,keyasint,omitempty"`
}

// Lag returns how many milliseconds of writes the follower cannot restore at a date.
func (f Follower) Lag(now int64) int64 { return max(now-cmp.Or(f.Last.Reaches, f.Since), 0) }

// ReportFollower records the progress of the follower with this Name or Log. Applying it returns nothing.
type ReportFollower struct {
	Name    string `cbor:"1,keyasint"`
	Log     string `cbor:"2,keyasint"`
	Index   uint64 `cbor:"3,keyasint"`
	Reaches int64  `cbor:"4,keyasint,omitempty"`
	Problem string `cbor:"5,keyasint,omitempty"`
	Standby bool   `cbor:"6,keyasint,omitempty"` // each of its reports replaces Reaches and Problem
}

// RemoveFollower deletes the record of a follower. Applying it returns nothing.
type RemoveFollower struct {
	Name string `cbor:"1,keyasint"`
}

// FollowersMax limits the followers of a cluster.
const FollowersMax = 4

const singleFollowers = "followers" // []Follower

func readFollowers(r table.Reader) []Follower {
	all, _ := table.Get[[]Follower](r, singletonKey(singleFollowers))
	return slices.Clone(all)
}

func (t *tx) reportFollower(_ Header, c ReportFollower) none {
	c.Name, c.Log, c.Problem = truncateActivityText(c.Name), truncateActivityText(c.Log), truncateActivityText(c.Problem)
	refuseInvalidIf(c.Name == "", "name", "required")
	refuseInvalidIf(c.Log == "", "log", "required")
	f := Follower{Since: t.now.Date}
	var all []Follower
	for _, other := range readFollowers(t) {
		if other.Last.Name == c.Name || other.Last.Log == c.Log {
			f = other
		} else {
			all = append(all, other)
		}
	}
	refuseIf(len(all) >= FollowersMax, storage.KindConflict, errcode.Conflict)
	if c.Problem != "" {
		f.ProblemAt = t.now.Date
	}
	if !c.Standby {
		c.Reaches, c.Problem = cmp.Or(c.Reaches, f.Last.Reaches), cmp.Or(c.Problem, f.Last.Problem)
	}
	f.Last, f.Reported = c, t.now.Date
	all = append(all, f)
	slices.SortFunc(all, func(a, b Follower) int { return cmp.Compare(a.Last.Name, b.Last.Name) })
	table.Put(t, singletonKey(singleFollowers), all)
	return none{}
}

func (t *tx) removeFollower(_ Header, c RemoveFollower) none {
	all := readFollowers(t)
	at := slices.IndexFunc(all, func(f Follower) bool { return f.Last.Name == c.Name })
	refuseMissingIf(at < 0)
	table.Put(t, singletonKey(singleFollowers), slices.Delete(all, at, at+1))
	return none{}
}

// Followers returns the followers, sorted by name.
func (f *FSM) Followers() (all []Follower, err error) {
	err = f.view("Followers", func(r table.Reader) { all = readFollowers(r) })
	return all, err
}

// EntrySummary is what a follower must know about a log entry without applying it.
type EntrySummary struct {
	Stamp           clock.Stamp
	Blobs, Burnable []storage.CID // the content that its commands bring, and the part of it in burn-after-read notes
	Changes         bool          // it has more than ticks and the reports of followers
	HasWrites       bool          // it has more than the cluster's own housekeeping
}

// SummarizeEntry decodes the data of a log entry.
func SummarizeEntry(data []byte) (s EntrySummary, err error) {
	var commands [][]byte
	s.Stamp, commands, err = table.DecodeEntry(data)
	for i := 0; err == nil && i < len(commands); i++ {
		var d decoded
		d, err = decodeCommand(commands[i])
		r := rulesOf(d.body)
		s.Changes = s.Changes || !r.whenIdle
		s.HasWrites = s.HasWrites || !r.housekeeping
		if cid, burnable := newContentOf(d.body); !cid.Inline() {
			if s.Blobs = append(s.Blobs, cid); burnable {
				s.Burnable = append(s.Burnable, cid)
			}
		}
	}
	return s, storage.Wrap("meta.SummarizeEntry", storage.KindCorrupt, err)
}

// newContentOf returns the content for which a command has receipts, or the zero CID. Only such a command can give content
// its first reference. SetForm has receipts too, but only for content that has one. Followers do not copy the blob of an
// [AppendPiece].
func newContentOf(command Command) (cid storage.CID, burnable bool) {
	var receipts []storage.Receipt
	switch c := command.(type) {
	case CommitUpload:
		receipts = c.Receipts
	case Extend:
		receipts = c.receipts()
	case RetryRenewal:
		receipts = c.Receipts
	case CreatePaste:
		receipts = c.Receipts
	case CreateBin:
		receipts = c.Receipts
	case UpdateBin:
		receipts = c.Receipts
	case CreateSchemaDoc:
		receipts = c.Receipts
	case UpdateSchemaDoc:
		receipts = c.Receipts
	case CreateNote:
		receipts, burnable = c.Receipts, len(c.Sealed) > 0
	case EditNote:
		if c.Content != nil {
			receipts, burnable = c.Content.Receipts, len(c.Content.Sealed) > 0
		}
	case PutObject:
		receipts = c.Receipts
	case PutPart:
		receipts = c.Receipts
	case RestoreObject:
		receipts = c.Receipts
	case RestorePart:
		receipts = c.Receipts
	case RestoreItem:
		receipts = c.Receipts
	case RestoreBinVersion:
		receipts = c.Receipts
	case CopyObject:
		if c.Content != nil {
			receipts = c.Content.Receipts
		}
	}
	if len(receipts) == 0 {
		return storage.CID{}, false
	}
	return receipts[0].CID, burnable
}

// HasJustApplied reports whether the state contains a log entry. It recognizes the entries of its last 15 minutes.
func (f *FSM) HasJustApplied(data []byte) bool {
	_, commands, err := table.DecodeEntry(data)
	return err == nil && !slices.ContainsFunc(commands, func(c []byte) bool {
		d, err := decodeCommand(c)
		_, found := f.appliedResult(d.header.ID)
		return err != nil || !found
	})
}
