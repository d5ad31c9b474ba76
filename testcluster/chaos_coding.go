package testcluster

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/wait"
	"ringbin/testcluster/workload"
)

// The pace of coding during faults.
const (
	chaosGrace     = 4 * time.Second // a receipt lasts half as long, which must be enough for a slow disk
	minSchemeTime  = 15 * time.Second
	schemesPerRun  = 15 // at most
	codableUploads = 2  // after each change of the setting
)

// chaosSchemes has each change between two values of erasure_coding once.
var chaosSchemes = []storage.Scheme{storage.Scheme42, storage.Replicated, storage.Scheme33, storage.Scheme42, storage.Scheme33, storage.Replicated}

// CodingReport counts what happened between the first fault and the last. The test looks after each fault, so it can miss some.
type CodingReport struct {
	Settings int `json:"settings"` // changes of erasure_coding
	Resizes  int `json:"resizes"`  // nodes that joined or left
	Coded    int `json:"coded"`
	Recoded  int `json:"recoded"`
	Decoded  int `json:"decoded"`
	Erased   int `json:"replaced_blobs_erased"`
}

// formWatch counts conversions and erasures by comparing looks at the nodes, whose own counters end with each crash.
type formWatch struct {
	schemes  map[storage.CID]storage.Scheme // by content
	replaced map[nodeBlob]bool              // true while the blob is gone
}

// nodeBlob is a blob on a node.
type nodeBlob struct {
	node int
	name storage.CID
}

// look adds the changes since the last look to a report. The cluster must be able to serve strong reads.
func (f *formWatch) look(c *Cluster, rep *CodingReport) {
	c.tb.Helper()
	if f.schemes == nil {
		f.schemes, f.replaced = map[storage.CID]storage.Scheme{}, map[nodeBlob]bool{}
	}
	for i := range c.nodes {
		if c.Running(i) != nil {
			rep.Erased += f.countErased(c, i)
		}
	}
	n := c.Node(c.anyRunningNode())
	var errs []error
	listed := forEachCatalogued(n, func(name storage.CID) {
		if name.ContentSize() < storage.CodedMin {
			return
		}
		form, err := n.Form(name)
		errs = append(errs, err)
		switch was := f.schemes[form.Content]; {
		case was == form.Scheme:
		case was == storage.Replicated:
			rep.Coded++
		case form.Scheme == storage.Replicated:
			rep.Decoded++
		default:
			rep.Recoded++
		}
		f.schemes[form.Content] = form.Scheme
	})
	if err := errors.Join(append(errs, listed)...); err != nil {
		c.tb.Errorf("forms: %v", err)
	}
}

// countErased returns how many replaced blobs have gone from node i since the last look, less those that have come
// back with their drive or after a crash.
func (f *formWatch) countErased(c *Cluster, i int) (erased int) {
	c.tb.Helper()
	n, held := c.Node(i), map[storage.CID]bool{}
	isReplaced := func(name storage.CID) bool {
		standings, err := n.Standings([]storage.CID{name})
		return err == nil && standings[0].Replaced
	}
	err := forEachReplica(n, func(b storage.BlobInfo) {
		if b.CID.ContentSize() >= storage.CodedMin {
			held[b.CID] = true
		}
	})
	if err != nil {
		c.tb.Errorf("blobs of node %d: %v", i, err)
	}
	for b, wasGone := range f.replaced {
		switch gone := !held[b.name]; {
		case b.node != i:
		case !isReplaced(b.name):
			delete(f.replaced, b)
		case gone && !wasGone:
			f.replaced[b] = true
			erased++
		case wasGone && !gone:
			erased--
		}
	}
	for name := range held {
		if isReplaced(name) {
			f.replaced[nodeBlob{i, name}] = false
		}
	}
	return erased
}

// chaosCoding changes erasure_coding and the members between the faults of a run.
type chaosCoding struct {
	*chaosRun

	watch   formWatch
	grace   time.Duration // before the run
	every   time.Duration // how long a value of the setting lasts at least
	scheme  storage.Scheme
	changed time.Duration // when it was set
	erased  int           // CodingReport.Erased at that time
	spare   int           // the node that joins and leaves, or -1
}

func (run *chaosRun) startCoding(o Chaos) *chaosCoding {
	run.c.tb.Helper()
	x := &chaosCoding{chaosRun: run, every: max(minSchemeTime, o.Time/schemesPerRun)}
	x.grace = time.Duration(run.c.Node(run.c.anyRunningNode()).Service().Settings().DeletionGraceSeconds) * time.Second
	x.spare = slices.IndexFunc(run.c.nodes, func(m *member) bool { return m.gone && m.id == "" })
	x.changeScheme()
	return x
}

// set retries, because the nodes may still be recovering from a fault. New objects are encrypted while the scheme is 4+2.
func (x *chaosCoding) set(scheme storage.Scheme, grace time.Duration) {
	x.c.tb.Helper()
	encryption := meta.EncryptionOff
	if scheme == storage.Scheme42 {
		encryption = meta.EncryptionAlways
	}
	x.c.logStep("erasure_coding=%v s3.encryption=%v", scheme, encryption)
	request := fmt.Sprintf(`{"erasure_coding":%q,"s3.encryption":%q,"deletion_grace_seconds":%.0f}`, scheme, encryption, grace.Seconds())
	wait.Until(x.c.tb, convergeWait, "the setting "+request, func() string {
		a, err := x.c.Operator(x.c.anyRunningNode()).Do(http.MethodPatch, "/api/admin/settings", nil, strings.NewReader(request))
		if err == nil && a.Status == http.StatusOK {
			return ""
		}
		return fmt.Sprintf("%v %d %s", err, a.Status, a.Body)
	})
	x.scheme, x.changed, x.erased = scheme, x.w.Elapsed(), x.rep.Coding.Erased
}

func (x *chaosCoding) changeScheme() {
	x.c.tb.Helper()
	x.set(chaosSchemes[x.rep.Coding.Settings%len(chaosSchemes)], chaosGrace)
	x.rep.Coding.Settings++
	x.w.UploadCodable(codableUploads)
}

// afterFault takes the steps that are due, given the share of the run that is over. It does not wait for conversions or
// for a new node's blobs, so the next fault meets them.
func (x *chaosCoding) afterFault(f Fault, progress float64) {
	x.c.tb.Helper()
	if f.Whole {
		clear(x.watch.replaced) // what the fault has destroyed was not erased
	}
	x.watch.look(x.c, &x.rep.Coding)
	// Faults delay conversions, and a new value would keep the replaced blobs from being erased.
	if lasted := x.w.Elapsed() - x.changed; lasted > x.every && x.rep.Coding.Erased > x.erased || lasted > 3*x.every {
		x.changeScheme()
	}
	if x.spare < 0 || x.rep.Coding.Resizes == 2 || progress < float64(x.rep.Coding.Resizes+1)/3 {
		return
	}
	from := x.w.Elapsed()
	if x.rep.Coding.Resizes++; x.c.isGone(x.spare) {
		x.c.logStep("node %d joins", x.spare)
		x.c.Join(x.spare)
	} else {
		x.shrink()
	}
	x.c.WaitReady()
	x.pauses = append(x.pauses, workload.Span{from, x.w.Elapsed()})
}

// shrink drains the spare node, while another one loses power.
func (x *chaosCoding) shrink() {
	x.c.tb.Helper()
	x.waitFullyReplicated()
	victim := x.r.IntN(x.spare)
	x.c.logStep("node %d leaves, and node %d loses power", x.spare, victim)
	x.c.askToLeave(x.spare, victim, false)
	time.Sleep(time.Duration(x.r.IntN(1500)) * time.Millisecond) // random, to meet any stage of the rebalance
	if x.c.memoryFS(victim) != nil {
		x.c.LosePower(x.r.IntN(101), x.r, victim)
	} else {
		x.c.Kill(victim)
	}
	x.c.Restart(victim)
	x.c.waitLeft(x.spare)
}

// finish leaves all large content coded, so that the audit has shards to check. The clients must have stopped.
func (x *chaosCoding) finish() {
	x.c.tb.Helper()
	x.set(max(x.scheme, storage.Scheme33), codeGrace)
	x.c.WaitCoded(x.scheme)
	x.c.WaitConverged() // a shard that has moved away is kept until all its siblings are repaired
	for i := range x.c.nodes {
		if x.c.Running(i) != nil { // the shards that have moved away would keep their siblings from spreading
			if err := x.c.collect(i); err != nil {
				x.c.tb.Errorf("garbage collection on node %d: %v", i, err)
			}
		}
	}
	x.set(x.scheme, x.grace)
}
