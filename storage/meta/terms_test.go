package meta

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/table"
)

// The times of a trial are midnights that lie far apart, so a rule that reads the wrong clock fails its table.
const (
	atRunning = int64(19_700 * dayMillis)
	atSettled = int64(19_800 * dayMillis)
	atDate    = int64(19_900 * dayMillis)

	trialGrace = 60 * minute
	trialIndex = 100
)

// term is a row in the table of a rule: one difference from the base case, and the outcome or error code that follows.
type term struct {
	name   string
	change func()
	want   any
}

// trial tests a rule in transactions that are never committed. Its cluster has the accounts "ann" and "bob". Ann has
// 1000 cents, and the bucket "one" with object locks. A GiB costs one cent a day.
type trial struct {
	*tx
	t *testing.T
	w *world
}

func newTrial(t *testing.T) *trial {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(LevelNewest))
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
	w.must(CreateBucket{Name: "one", Account: "ann", Lock: true})
	w.must(SetSettings{Patch: SettingsPatch{DeletionGraceSeconds: new(trialGrace / 1000), PriceCentsPerGiB: new(int64(30))}})
	return &trial{t: t, w: w}
}

// check runs a rule for its base case, in which it must return true, and for each term. The rule sets up the base
// case, calls vary, and returns the outcome.
func (x *trial) check(rule func(vary func()) any, terms []term) {
	x.t.Helper()
	for _, row := range append(terms, term{"the base case", func() {}, true}) {
		x.tx = x.w.f.newTx(x.w.f.state.Load())
		x.cache = new(*x.cache)
		x.index = trialIndex
		x.now.Running, x.now.Settled, x.now.Date = atRunning, atSettled, atDate

		var got any
		if err := table.Try(func() { got = rule(row.change) }); storage.CodeOf(err) != "" {
			got = storage.CodeOf(err)
		} else if err != nil {
			got = err
		}

		equal(x.t, row.name, got, row.want)
		equal(x.t, "closing the transaction", x.Close(), nil)
	}
}

// both returns a change that makes two, for a term that counts only beside another one.
func both(first, second func()) func() {
	return func() {
		first()
		second()
	}
}

// assign returns a change that assigns a value.
func assign[T any](variable *T, value T) func() { return func() { *variable = value } }

func (x *trial) atLevel(level Level) func() { return func() { x.cache.level = level } }

func (x *trial) disableAnn() {
	x.updateAccount(Header{}, UpdateAccount{ID: "ann", Disabled: new(true)})
}

func (x *trial) deleteAnn() { x.deleteAccount(Header{}, DeleteAccount{ID: "ann"}) }

// withKey stores a key, and returns the header of a command that is sent with it.
func (x *trial) withKey(k Key) Header {
	keys.put(x.tx, k)
	return Header{Actor: Actor{Account: k.Account, Key: k.ID}}
}

// quorum returns just enough receipts for a write.
func (x *trial) quorum(cid storage.CID) []storage.Receipt {
	return []storage.Receipt{
		{Node: "n1", Incarnation: 1, CID: cid, Generation: trialIndex, Time: x.now.Running},
		{Node: "n2", Incarnation: 1, CID: cid, Generation: trialIndex, Time: x.now.Running},
	}
}

var oneGiB = sized(gib, 1)

// addUpload gives ann an upload of oneGiB, without a charge.
func (x *trial) addUpload(r refRecord) {
	x.addReference(new(x.mustGetOwner("ann")), uploadRef(oneGiB, "ann"), blobRecord{}, false, nil, r, Entry{})
}

func (x *trial) takeDown() { x.blockContent(Header{}, BlockContent{CID: oneGiB, Block: true}) }

// addObject stores o as a current version in b, with the content oneGiB.
func (x *trial) addObject(b Bucket, o Object) {
	o.CID = oneGiB
	buckets.put(x.tx, b)
	x.writeObject(b, nil, nil, o, Call{}, func(*heldContent) {
		x.addContentRef(b.objectContentRef(o.Key, o), blobRecord{}, false, nil)
	})
}

func (x *trial) isUnreferenced() bool {
	b, _ := readBlobRecord(x, oneGiB)
	return b.References == 0
}
