package bench

import (
	"bytes"
	"context"
	crand "crypto/rand"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"ringbin/api/client"
	"ringbin/storage"
)

// Ways to choose the content that is read.
const (
	keysUniform = "uniform"
	keysZipf    = "zipf"

	zipfSkew = 1.1
)

// hashEvery is the sampling rate for verifying downloads: on average, one in this many is hashed. The others
// are only checked for their length. Hashing all of them would use more CPU time than the nodes do.
const hashEvery = 64

// content generates upload and download requests for blobs of one size, and remembers the blobs that it has uploaded.
type content struct {
	size     int64
	o        *Options
	client   *loadClient
	template *template
	prefix   string // of the keys of S3 objects

	mu     sync.Mutex // protects cids during uploads
	cids   []storage.CID
	choose func(*rand.Rand) uint64
}

// template is the random prefix that all uploads of one size share. Only their last bytes differ,
// so each CID is computed cheaply from the saved hash state of the prefix.
type template struct {
	size  int64
	head  []byte
	state hash.Cloner // hash state after head
}

// tailBytes is the number of random bytes at the end of each content.
const tailBytes = 32

func newTemplate(size int64) *template {
	t := &template{size: size, head: make([]byte, size-tailBytes)}
	_, _ = crand.Read(t.head) // never fails

	h, ok := sha512.New().(hash.Cloner)
	if !ok {
		panic("SHA-512 of the standard library can't be cloned")
	}
	_, _ = h.Write(t.head) // never fails
	t.state = h
	return t
}

// nextContent makes new content, which differs from the template in its last bytes only. It returns these
// bytes and the CID of the whole content.
func (t *template) nextContent() (storage.CID, []byte, error) {
	tail := make([]byte, tailBytes)
	_, _ = crand.Read(tail) // never fails

	h, err := t.state.Clone()
	if err != nil {
		return storage.CID{}, nil, err
	}
	_, _ = h.Write(tail) // never fails

	name := binary.BigEndian.AppendUint64(nil, uint64(t.size))[2:]
	cid, err := storage.CIDFromBinary(h.Sum(name))
	return cid, tail, err
}

// uploadRequest returns a function that uploads one new blob.
func (c *content) uploadRequest(w *loadWorker) (send, error) {
	cid, tail, err := c.template.nextContent()
	if err != nil {
		return nil, err
	}
	return c.uploadRequestWithTail(w, cid, tail), nil
}

// uploadRequestWithTail returns a function that uploads the template with the given last bytes.
func (c *content) uploadRequestWithTail(w *loadWorker, cid storage.CID, tail []byte) send {
	header := http.Header{
		"Authorization":    {"Bearer " + c.o.Key},
		"Content-Type":     {"application/octet-stream"},
		"X-Content-Hash":   {cid.String()},
		"X-Retention-Days": {"30"},
	}
	if c.o.IdempotencyKeys {
		header.Set("Idempotency-Key", crand.Text())
	}

	url := c.nextNodeURL(w) + "/api/content"
	return func(ctx context.Context) error {
		err := c.client.upload(ctx, http.MethodPost, url, header, c.template.head, tail)
		return c.recordStored(cid, err)
	}
}

// rereads is the number of downloads that follow each upload in the workload "reread".
const rereads = 10

// uploadThenReadRequest returns a function that uploads one new blob, and then downloads it from the nodes in turn.
func (c *content) uploadThenReadRequest(w *loadWorker) (send, error) {
	cid, tail, err := c.template.nextContent()
	if err != nil {
		return nil, err
	}

	put := c.uploadRequestWithTail(w, cid, tail)
	return func(ctx context.Context) error {
		if err := put(ctx); err != nil {
			return err
		}

		for i := range rereads {
			url := c.o.URLs[(w.turn+i)%len(c.o.URLs)] + "/api/content/" + cid.String()
			if err := c.client.get(ctx, url, nil, cid.Size()); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

// recordStored remembers cid for later reads if its upload succeeded, that is, if err is nil. It returns err.
func (c *content) recordStored(cid storage.CID, err error) error {
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.cids = append(c.cids, cid)
	}
	return err
}

func (c *content) nextNodeURL(w *loadWorker) string { return c.o.URLs[w.turn%len(c.o.URLs)] }

// freezeReadSet fixes the set of blobs that later reads pick from: those uploaded so far. The argument
// `keys` names the random distribution of the picks, uniform or zipf. No requests may be in progress.
func (c *content) freezeReadSet(keys string) {
	n := uint64(len(c.cids))
	c.choose = func(r *rand.Rand) uint64 { return r.Uint64N(n) }
	if keys == keysZipf && n > 0 {
		c.choose = func(r *rand.Rand) uint64 { return rand.NewZipf(r, zipfSkew, 1, n-1).Uint64() }
	}
}

// downloadRequest returns a function that downloads one random blob. The request has no API key, because content is
// public.
func (c *content) downloadRequest(w *loadWorker) (send, error) {
	cid := c.cidAt(c.choose(w.rng))
	return c.checkedDownload(w, c.nextNodeURL(w)+"/api/content/"+cid.String(), http.Header{}, cid), nil
}

// checkedDownload returns a function that downloads a URL, and checks its length or its hash against cid.
func (c *content) checkedDownload(w *loadWorker, url string, header http.Header, cid storage.CID) send {
	if w.rng.IntN(hashEvery) == 0 {
		return func(ctx context.Context) error { return c.client.getAndVerify(ctx, url, header, cid) }
	}
	return func(ctx context.Context) error { return c.client.get(ctx, url, header, cid.Size()) }
}

func (c *content) cidAt(i uint64) storage.CID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cids[i]
}

// mixedRequest returns a function that sends either a download or an upload. Options.Reads is the percentage of
// downloads.
func (c *content) mixedRequest(w *loadWorker) (send, error) {
	if w.rng.IntN(100) < c.o.Reads {
		return c.downloadRequest(w)
	}
	return c.uploadRequest(w)
}

// loadClient sends requests with as little work as possible. It does not retry;
// failures are only counted.
type loadClient struct{ http.Client }

// Limits of one request.
const (
	loadTimeout = 5 * time.Minute
	joinedMax   = 64 * kib // bodies up to this size are sent in the same write as the header
)

func newLoadClient(roots *x509.CertPool) *loadClient {
	transport := &http.Transport{
		MaxIdleConnsPerHost: concurrencyMax,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true,
		TLSClientConfig:     trusting(roots),
		ForceAttemptHTTP2:   true, // as without a TLS configuration
	}
	return &loadClient{http.Client{Timeout: loadTimeout, Transport: transport}}
}

// trusting returns a TLS configuration that trusts roots, or the system's certificates if roots is nil.
func trusting(roots *x509.CertPool) *tls.Config {
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
}

// upload sends head followed by tail as one request body, and discards the response body.
func (c *loadClient) upload(ctx context.Context, method, url string, header http.Header, head, tail []byte) error {
	size := int64(len(head) + len(tail))
	body := io.MultiReader(bytes.NewReader(head), bytes.NewReader(tail))
	if size <= joinedMax {
		body = bytes.NewReader(slices.Concat(head, tail))
	}

	req, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return err
	}
	req.ContentLength = size
	if header != nil {
		req.Header = header
	}

	_, err = c.send(req, io.Discard)
	return err
}

// get reads a body and drops it. It fails unless the body has the given size. A negative size
// accepts any body.
func (c *loadClient) get(ctx context.Context, url string, header http.Header, size int64) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	if header != nil {
		req.Header = header
	}

	n, err := c.send(req, io.Discard)
	if err == nil && size >= 0 && n != size {
		err = fmt.Errorf("%d bytes were received, not %d", n, size)
	}
	return err
}

func (c *loadClient) getAndVerify(ctx context.Context, url string, header http.Header, cid storage.CID) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	req.Header = header

	h := storage.NewHasher()
	if _, err := c.send(req, h); err != nil {
		return err
	}

	got, err := h.CID()
	if err == nil && got != cid {
		err = fmt.Errorf("the bytes received are %s, not %s", got, cid)
	}
	return err
}

func (c *loadClient) send(req *http.Request, body io.Writer) (int64, error) {
	resp, err := c.Do(req)
	if err != nil {
		return 0, err
	}
	if resp.StatusCode >= 300 {
		return 0, errors.Join(client.ReadError(resp), resp.Body.Close())
	}

	n, err := io.Copy(body, resp.Body)
	return n, errors.Join(err, resp.Body.Close())
}

// balanceRequest returns a request generator for linearizable reads of an account's balance from the node at url.
func (c *loadClient) balanceRequest(url, key string) func(*loadWorker) (send, error) {
	header := http.Header{"Authorization": {"Bearer " + key}}
	return func(*loadWorker) (send, error) {
		return func(ctx context.Context) error { return c.get(ctx, url+"/api/balance", header, -1) }, nil
	}
}

// baselineDownloadRequest returns a request generator for downloads of the given size from the bare HTTP server that
// is the benchmark's baseline.
func (c *loadClient) baselineDownloadRequest(url string, size int64) func(*loadWorker) (send, error) {
	url += "/" + strconv.FormatInt(size, 10)
	return func(*loadWorker) (send, error) {
		return func(ctx context.Context) error { return c.get(ctx, url, nil, size) }, nil
	}
}

// baselineUploadRequest returns a request generator for uploads to the bare HTTP server that is the benchmark's
// baseline. That server discards the data.
func (c *loadClient) baselineUploadRequest(url string, size int64) func(*loadWorker) (send, error) {
	t := newTemplate(size)
	return func(*loadWorker) (send, error) {
		return func(ctx context.Context) error {
			return c.upload(ctx, http.MethodPost, url+"/", nil, t.head, t.head[:tailBytes])
		}, nil
	}
}
