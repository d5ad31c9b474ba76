package powercuts

import (
	"bytes"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/processes"
)

const (
	bucket        = "cuts"
	writerCount   = 6
	keysOfWriter  = 12
	retentionDays = 30
	minBytes      = 300
)

// maxBytes are the upper limits of sizes. They cover small, medium and large blobs, which take different ways to the disk.
var maxBytes = []int{1000, 1000, 5000, 5000, 20_000, 60_000, 200_000, 2_000_000}

// absent stands for the content of a key without an object.
var absent storage.CID

// writers are concurrent clients of S3 and HashBin. The cluster's journal records their HashBin uploads.
type writers struct {
	cluster    *processes.Cluster
	s3Key      processes.S3Key
	hashBinKey string
	all        []*writer
	acked      atomic.Int64 // number of acknowledged writes
}

// writer sends one request at a time, and has keys of its own.
type writer struct {
	*writers

	random     *rand.Rand
	node       int
	keys       [keysOfWriter]string     // in use
	possible   map[string][]storage.CID // for each key that it has ever used, the contents that the cluster may return
	unanswered []upload
}

// upload is a HashBin upload.
type upload struct {
	idempotencyKey string
	content        []byte
}

func newWriters(cluster *processes.Cluster, random *rand.Rand) *writers {
	ws := &writers{cluster: cluster, hashBinKey: cluster.Account(100_000_000), s3Key: cluster.CreateBucket(bucket)}
	cluster.Clients().Configure(0, `{"rate_limit_key_per_minute":0}`)

	for range writerCount {
		w := &writer{writers: ws, random: rand.New(rand.NewPCG(random.Uint64(), 0)), possible: map[string][]storage.CID{}}
		for slot := range w.keys {
			w.replaceKey(slot)
		}
		ws.all = append(ws.all, w)
	}
	return ws
}

// start spreads the writers over the nodes. The returned function stops them after their current requests.
func (ws *writers) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for i, w := range ws.all {
		w.node = i % ws.cluster.Len()
		running.Go(func() { w.run(ctx) })
	}

	return func() {
		cancel()
		running.Wait()
	}
}

func (w *writer) run(ctx context.Context) {
	for ctx.Err() == nil {
		if w.write() {
			w.acked.Add(1)
			continue
		}
		w.node = (w.node + 1) % w.cluster.Len()
		time.Sleep(client.RetryEvery)
	}
}

func (w *writer) write() (acknowledged bool) {
	switch w.random.IntN(6) {
	case 0:
		return w.changeObject(http.MethodDelete, nil, absent)
	case 1, 2:
		return w.upload()
	default:
		content := w.newContent()
		return w.changeObject(http.MethodPut, content, storage.SumCID(content))
	}
}

func (w *writer) newContent() []byte {
	limit := maxBytes[w.random.IntN(len(maxBytes))]
	content := make([]byte, minBytes+w.random.IntN(limit-minBytes+1))
	_, _ = cryptorand.Read(content) // never fails
	return content
}

func (w *writer) replaceKey(slot int) {
	key := "/" + bucket + "/" + cryptorand.Text()
	w.keys[slot] = key
	w.possible[key] = []storage.CID{absent}
}

func (w *writer) changeObject(method string, body []byte, result storage.CID) (acknowledged bool) {
	slot := w.random.IntN(keysOfWriter)
	key := w.keys[slot]

	a, err := w.s3Key.Client(w.cluster, w.node).Do(method, key, nil, bytes.NewReader(body))
	if err == nil && a.Status < http.StatusMultipleChoices {
		w.possible[key] = []storage.CID{result}
		return true
	}

	hadNoEffect := errors.Is(err, syscall.ECONNREFUSED) || a.Header.Get("X-Outcome") == "none"
	if !hadNoEffect {
		w.possible[key] = append(w.possible[key], result)
	}
	w.replaceKey(slot) // a later write would hide this one's effect, or be overtaken by it
	return false
}

func (w *writer) upload() (acknowledged bool) {
	u := upload{cryptorand.Text(), w.newContent()}
	_, _, err := w.cluster.Client(w.node, w.hashBinKey).PutAs(u.idempotencyKey, u.content, retentionDays)
	if err != nil {
		w.unanswered = append(w.unanswered, u)
	}
	return err == nil
}

// check reads everything that the stopped writers have written through one node.
func (ws *writers) check(node int) error {
	var errs []error
	for _, w := range ws.all {
		for key := range w.possible {
			errs = append(errs, w.checkObject(node, key))
		}
	}

	for _, cid := range ws.cluster.Acked() {
		if _, err := ws.cluster.Client(node, "").Get(cid); err != nil {
			errs = append(errs, fmt.Errorf("the acknowledged upload %s is lost: %w", cid, err))
		}
	}

	return errors.Join(append(errs, ws.checkCharges(node))...)
}

// checkObject also settles an unknown outcome, because what a client has read must stay.
func (w *writer) checkObject(node int, key string) error {
	a, err := w.s3Key.Client(w.cluster, node).Do(http.MethodGet, key, nil, nil)
	if err != nil {
		return fmt.Errorf("read %s: %w", key, err)
	}

	got := absent
	if a.Status == http.StatusOK {
		got = storage.SumCID(a.Body)
	} else if a.Status != http.StatusNotFound {
		return fmt.Errorf("read %s: %d %s", key, a.Status, a.Body)
	}

	if !slices.Contains(w.possible[key], got) {
		return fmt.Errorf("%s is not as its last acknowledged write has left it: status %d with %d bytes", key, a.Status, len(a.Body))
	}
	w.possible[key] = []storage.CID{got}
	return nil
}

// checkCharges first repeats the uploads without a response, so that each upload must have been charged exactly once.
func (ws *writers) checkCharges(node int) error {
	hashBin := ws.cluster.Client(node, ws.hashBinKey)
	for _, w := range ws.all {
		for _, u := range w.unanswered {
			if _, _, err := hashBin.PutAs(u.idempotencyKey, u.content, retentionDays); err != nil {
				return fmt.Errorf("repeat an upload: %w", err)
			}
		}
		w.unanswered = nil
	}

	balance, err := hashBin.Balance()
	if err != nil {
		return err
	}
	account := ws.cluster.Clients().Journal.Accounts()[0]
	if charged := account.Opening - balance; charged != account.Charged {
		return fmt.Errorf("the account was charged %d cents, but its acknowledged uploads cost %d", charged, account.Charged)
	}
	return nil
}
