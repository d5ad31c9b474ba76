package workload

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"sync/atomic"

	"ringbin/testcluster/client"
)

const (
	writesPerRetrier = 20 // at least, because each first opens an account
	retriersMax      = 64
	sampleEvery      = 8 // one item in so many is compared with its text at the end
)

// The requests that create a retrier's keys. JSONBin gets the account's own key, because over a breaking link, an
// abandoned request for a master key can arrive late and replace the key that its retry has returned.
const pasteKeyRequest = `{"name":"test","api":"paste69","rate_limit_per_minute":0}`

var noteKeyRequest = client.TokenRequestBody(0, "read", "write")

// retriedWrite is one kind of write.
type retriedWrite struct {
	keyRequest string                                    // "": the account's own key
	do         func(o *owner, text string) (item, error) // the item is zero if it must not be read
	recordsAck bool                                      // do itself records the acknowledgement
}

var retriedWrites = []retriedWrite{
	{do: permanent((*owner).createUpload), recordsAck: true},
	{do: func(o *owner, _ string) (item, error) { return item{}, o.extendRetention() }, recordsAck: true},
	{keyRequest: pasteKeyRequest, do: permanent((*owner).createPaste)},
	{keyRequest: pasteKeyRequest, do: permanent((*owner).createLink)},
	{keyRequest: noteKeyRequest, do: permanent((*owner).createNote)},
	{keyRequest: noteKeyRequest, do: (*owner).createSecret},
	{do: permanent((*owner).createBin)},
	{do: (*owner).createPatchedBin},
}

func permanent(create func(*owner, string, bool) (item, error)) func(*owner, string) (item, error) {
	return func(o *owner, text string) (item, error) { return create(o, text, true) }
}

func (o *owner) createSecret(text string) (item, error) {
	_, err := o.postJSON(http.MethodPost, "/api/v1/paste_create.php", fmt.Sprintf(`{"content":%q,"language":"plaintext","burn_after_read":1}`, text))
	return item{}, err
}

func (o *owner) createPatchedBin(text string) (item, error) {
	made, err := o.postJSON(http.MethodPost, "/v3/b", `{"text":""}`)
	if err != nil {
		return item{}, err
	}

	path := "/v3/b/" + made.Metadata.ID
	_, err = o.postJSON(http.MethodPatch, path, fmt.Sprintf(`{"text":%q}`, text))
	return item{path: path + "/latest", header: map[string]string{"X-Master-Key": o.apiKey}, text: text}, err
}

// Retriers are clients of HashBin, Paste69, PasteWizard and JSONBin on a link that breaks. They repeat each write with
// its Idempotency-Key until a node acknowledges it. Call their methods after [Clients.Stop].
type Retriers struct {
	Retried atomic.Int64 // acknowledged writes that were sent more than once

	all []*retrier
}

type retrier struct {
	owner

	accountKeys []string          // of all accounts that it has opened
	apiKeys     map[string]string // of the current account, by the request that created them
	samples     []item
}

// AddRetriers starts enough retriers for a number of writes.
func (w *Clients) AddRetriers(writes int) *Retriers {
	group := &Retriers{}
	for range min(1+writes/writesPerRetrier, retriersMax) {
		r := &retrier{}
		group.all = append(group.all, r)
		w.startClient(func(cl *worker) error {
			r.worker, cl.breaks = cl, true
			return r.write(&group.Retried)
		})
	}
	return group
}

func (r *retrier) write(retried *atomic.Int64) error {
	kind := retriedWrites[r.r.IntN(len(retriedWrites))]
	if err := r.chooseKey(kind.keyRequest); err != nil {
		return err
	}

	resent := r.resent
	it, err := kind.do(&r.owner, hex.EncodeToString(r.randomBytes(itemBytesMin)))
	if err != nil {
		return err
	}
	retried.Add(r.resent - resent)

	if !kind.recordsAck {
		r.w.recordWriteAck()
	}
	if it.path != "" && r.r.IntN(sampleEvery) == 0 {
		r.samples = append(r.samples, it)
	}
	return nil
}

// chooseKey sets apiKey, and opens the account and creates the key if necessary.
func (r *retrier) chooseKey(request string) error {
	previous := r.me
	if err := r.ensureAccount(); err != nil {
		return err
	}
	if r.me != previous {
		r.accountKeys = append(r.accountKeys, r.me.key)
		r.apiKeys = map[string]string{"": r.me.key}
	}

	if r.apiKeys[request] == "" {
		if err := setUpWithKey(request)(&r.owner); err != nil {
			return err
		}
		r.apiKeys[request] = r.apiKey
	}
	r.apiKey = r.apiKeys[request]
	return nil
}

// Keys returns the full-access key of each account that the retriers have used.
func (g *Retriers) Keys() (keys []string) {
	for _, r := range g.all {
		keys = append(keys, r.accountKeys...)
	}
	return keys
}

// CheckTexts reads a sample of the items through their own APIs, and compares them with what was sent last.
func (g *Retriers) CheckTexts() error {
	for _, r := range g.all {
		for _, it := range r.samples {
			r.breaks, r.patient = false, true
			a, _, err := r.retryUntilFinal(it.key, it.get)
			if err != nil {
				return fmt.Errorf("read %s: %w", it.path, err)
			}
			if err := it.checkLive(a); err != nil {
				return err
			}
		}
	}
	return nil
}
