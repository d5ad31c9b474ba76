package workload

import (
	"bytes"
	cryptorand "crypto/rand"
	"encoding/xml"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/testcluster/client"
)

// Sizes and numbers of S3 objects. There are few object names, so that a client often changes the same object.
const (
	bucketFolders   = 4
	folderNames     = 40
	objectBytesMax  = 2000
	firstPartBytes  = 5 << 20 // the S3 minimum for every part except the last
	firstPartsEvery = 5       // one in this many multipart uploads has more than one part
	writersAtOnce   = 3
	listPage        = 40 // so that lists have several pages
)

// firstPart is the data that every multipart upload sends as part 1. Nodes deduplicate it unless they encrypt it.
var firstPart = make([]byte, firstPartBytes)

// The pace of encrypted first parts. Each is stored separately, and disks that can fail are in memory, which
// unpaced clients would fill in minutes.
const (
	encryptedPartInterval = 10 * time.Second
	encryptedPartBurst    = 8
)

// Bucket is an S3 bucket that one client uses, with the objects that the client expects in it.
type Bucket struct {
	Name          string
	KeyID, Secret string
	Objects       map[string]StoredObject // by name

	used time.Time // the cluster's date at the client's last operation
}

// expireRetryState makes all names writable again if the client has been idle for an hour of the cluster's
// time, because a command that has not taken effect expires long before that.
func (b *Bucket) expireRetryState(now time.Time) {
	if now.Sub(b.used) > time.Hour {
		for name, o := range b.Objects {
			o.Repeated = false
			b.Objects[name] = o
		}
	}
	b.used = now
}

// StoredObject is the object that a client expects under a name in its bucket. The zero value means no object.
type StoredObject struct {
	CID  storage.CID // of the whole content
	ETag string      // in quotes; "": there is no object
	// Repeated means that the client retried a write of this object, so an earlier try may still take effect at
	// any time. The client stops writing this name, because that delayed try could overwrite the newer data.
	Repeated bool
}

// randomS3Operation performs one random operation of an S3 client. Nobody else changes its bucket, so every
// node must answer exactly as the client expects.
func (cl *worker) randomS3Operation() error {
	if err := cl.ensureAccount(); err != nil {
		return err
	}
	if cl.me.bucket == nil {
		return cl.newBucket()
	}
	b := cl.me.bucket
	b.expireRetryState(cl.w.now())
	name := fmt.Sprintf("%c/%d", 'a'+rune(cl.r.IntN(bucketFolders)), cl.r.IntN(folderNames))
	switch n := cl.r.IntN(20); {
	case n < 2:
		return cl.checkOnRandomNode(b, b.CheckList)
	case n < 6 || b.Objects[name].Repeated:
		return cl.checkOnRandomNode(b, func(c *client.Client) error { return b.CheckObject(c, name) })
	case n < 8:
		return cl.raceConditionalPuts(b, name)
	case n < 10:
		return cl.putMultipartObject(b, name)
	case n < 13 && b.Objects[name].ETag != "":
		return cl.deleteObject(b, name)
	}
	return cl.putObject(b, name)
}

// makeBucket creates a bucket, and a key for it.
func (cl *worker) makeBucket() (*Bucket, error) {
	k, err := cl.makeKey(cl.w.factory.OperatorToken(), "/api/admin/accounts/"+cl.me.id+"/apikeys", `{"name":"test","api":"s3"}`)
	if err != nil {
		return nil, err
	}
	b := &Bucket{Name: "b-" + strings.ToLower(cryptorand.Text()), KeyID: k.ID, Secret: k.Key, Objects: map[string]StoredObject{}}
	if a, _, err := cl.sendSigned(b, http.MethodPut, "", nil, nil); err != nil || a.Status != http.StatusOK && !bytes.Contains(a.Body, []byte("BucketAlreadyOwnedByYou")) {
		return nil, fmt.Errorf("make a bucket: %w %d %s", err, a.Status, a.Body)
	}
	return b, nil
}

func (cl *worker) newBucket() error {
	b, err := cl.makeBucket()
	if err != nil {
		return err
	}
	cl.w.mu.Lock()
	defer cl.w.mu.Unlock()
	cl.me.bucket, cl.w.buckets = b, append(cl.w.buckets, b)
	return nil
}

// sendSigned sends a signed request until a node gives a final answer. It reports whether it sent the request
// more than once.
func (cl *worker) sendSigned(b *Bucket, method, path string, header map[string]string, body []byte) (a client.Answer, repeated bool, err error) {
	tries := 0
	a, _, err = cl.retryUntilFinal(b.Secret, func(c *client.Client) (client.Answer, error) {
		tries++
		c.KeyID = b.KeyID
		return c.Do(method, "/"+b.Name+path, header, bytes.NewReader(body))
	})
	return a, tries > 1, err
}

// conditionalWriteHeaders returns the headers for a conditional S3 write with a random invocation id. The cluster
// applies such a write at most once, however often the client retries it.
func conditionalWriteHeaders(condition, etag string) map[string]string {
	return map[string]string{condition: etag, "Amz-Sdk-Invocation-Id": cryptorand.Text()}
}

// putObject writes an object. Half of the writes are conditional (If-Match or If-None-Match), and must succeed too.
func (cl *worker) putObject(b *Bucket, name string) error {
	content := cl.randomBytes(1 + cl.r.IntN(objectBytesMax))
	var header map[string]string
	switch was := b.Objects[name].ETag; {
	case cl.r.IntN(2) == 0:
	case was == "":
		header = conditionalWriteHeaders("If-None-Match", "*")
	default:
		header = conditionalWriteHeaders("If-Match", was)
	}
	a, repeated, err := cl.sendSigned(b, http.MethodPut, "/"+name, header, content)
	if err != nil || a.Status != http.StatusOK {
		return fmt.Errorf("I8: put %s, with the headers %v: %w %d %s", name, header, err, a.Status, a.Body)
	}
	b.Objects[name] = StoredObject{CID: storage.SumCID(content), ETag: a.Header.Get("ETag"), Repeated: repeated && header == nil}
	cl.w.recordWriteAck()
	return nil
}

func (cl *worker) deleteObject(b *Bucket, name string) error {
	var header map[string]string
	if cl.r.IntN(2) == 0 {
		header = conditionalWriteHeaders("If-Match", b.Objects[name].ETag)
	}
	a, repeated, err := cl.sendSigned(b, http.MethodDelete, "/"+name, header, nil)
	if err != nil || a.Status != http.StatusNoContent {
		return fmt.Errorf("I8: delete %s, with the headers %v: %w %d %s", name, header, err, a.Status, a.Body)
	}
	b.Objects[name] = StoredObject{Repeated: repeated && header == nil}
	cl.w.recordWriteAck()
	return nil
}

// putMultipartObject writes an object with a multipart upload.
func (cl *worker) putMultipartObject(b *Bucket, name string) error {
	a, _, err := cl.sendSigned(b, http.MethodPost, "/"+name+"?uploads", nil, nil)
	var begun struct {
		UploadID string `xml:"UploadId"`
	}
	if err = errors.Join(err, xml.Unmarshal(a.Body, &begun)); err != nil || a.Status != http.StatusOK {
		return fmt.Errorf("begin an upload: %w %d %s", err, a.Status, a.Body)
	}
	parts := [][]byte{cl.randomBytes(1 + cl.r.IntN(objectBytesMax))}
	isEncrypted := a.Header.Get("X-Amz-Server-Side-Encryption") != ""
	if cl.r.IntN(firstPartsEvery) == 0 && (!isEncrypted || cl.w.encryptedParts.Allow()) {
		parts = [][]byte{firstPart, parts[0]}
	}
	type part struct {
		PartNumber int
		ETag       string
	}
	var list struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []part
	}
	upload := "uploadId=" + begun.UploadID
	for i, content := range parts {
		a, _, err := cl.sendSigned(b, http.MethodPut, fmt.Sprintf("/%s?partNumber=%d&%s", name, i+1, upload), nil, content)
		if err == nil && a.Status == http.StatusBadRequest && bytes.Contains(a.Body, []byte("began without encryption")) {
			if _, _, err := cl.sendSigned(b, http.MethodDelete, "/"+name+"?"+upload, nil, nil); err != nil {
				return fmt.Errorf("abort the upload of %s: %w", name, err)
			}
			return cl.putMultipartObject(b, name)
		}
		if err != nil || a.Status != http.StatusOK {
			return fmt.Errorf("put part %d of %s: %w %d %s", i+1, name, err, a.Status, a.Body)
		}
		list.Part = append(list.Part, part{i + 1, a.Header.Get("ETag")})
	}
	body, err := xml.Marshal(list)
	if err != nil {
		return err
	}
	a, _, err = cl.sendSigned(b, http.MethodPost, "/"+name+"?"+upload, nil, body)
	var done struct{ ETag string }
	if err = errors.Join(err, xml.Unmarshal(a.Body, &done)); err != nil || a.Status != http.StatusOK || done.ETag == "" {
		return fmt.Errorf("I8: complete the upload of %s: %w %d %s", name, err, a.Status, a.Body)
	}
	b.Objects[name] = StoredObject{CID: storage.SumCID(bytes.Join(parts, nil)), ETag: done.ETag}
	cl.w.recordWriteAck()
	return nil
}

// raceConditionalPuts has several writers put the same object concurrently, with If-None-Match: *. Exactly one
// must succeed if the object does not exist yet, and none if it does.
func (cl *worker) raceConditionalPuts(b *Bucket, name string) error {
	var group errgroup.Group
	contents, won, repeated := make([][]byte, writersAtOnce), make([]string, writersAtOnce), make([]bool, writersAtOnce)
	for i := range writersAtOnce {
		writer := &worker{w: cl.w, id: cl.id, r: rand.New(rand.NewPCG(cl.r.Uint64(), uint64(i)))}
		contents[i] = cl.randomBytes(1 + cl.r.IntN(objectBytesMax))
		group.Go(func() error {
			a, again, err := writer.sendSigned(b, http.MethodPut, "/"+name, conditionalWriteHeaders("If-None-Match", "*"), contents[i])
			switch {
			case err == nil && a.Status == http.StatusOK:
				won[i] = a.Header.Get("ETag")
			case err == nil && a.Status == http.StatusPreconditionFailed:
				repeated[i] = again
			default:
				return fmt.Errorf("put %s if it is not there: %w %d %s", name, err, a.Status, a.Body)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	o, winners := b.Objects[name], 0
	if o.ETag != "" {
		winners++ // an existing object counts as the one winner
	}
	for i, etag := range won {
		if etag != "" {
			cl.w.recordWriteAck()
			winners++
			o = StoredObject{CID: storage.SumCID(contents[i]), ETag: etag}
		}
		o.Repeated = o.Repeated || repeated[i]
	}
	if winners != 1 {
		return fmt.Errorf("I8: %d writers succeeded in making %s, which had the ETag %q", winners, name, b.Objects[name].ETag)
	}
	b.Objects[name] = o
	return nil
}

// checkOnRandomNode runs the function `check` with a client of a random node. If the node does not answer, the check
// passes.
func (cl *worker) checkOnRandomNode(b *Bucket, check func(*client.Client) error) error {
	i := cl.r.IntN(cl.w.nodes.Len())
	if !cl.w.nodes.Up(i) {
		time.Sleep(time.Millisecond) // a pause between two tries, as in retryUntilFinal
		return nil
	}
	c := b.Client(cl.w.factory, i)
	c.Patience = patience
	if err := check(c); err != nil && !errors.Is(err, ErrNoResponse) {
		return fmt.Errorf("node %d: %w", i, err)
	}
	return nil
}

// Client returns a client of one node with the bucket's key.
func (b *Bucket) Client(f *client.Factory, i int) *client.Client {
	c := f.Client(i, b.Secret)
	c.KeyID = b.KeyID
	return c
}

// get sends one request. It returns ErrNoResponse if the node gives no final answer.
func (b *Bucket) get(c *client.Client, path string) (client.Answer, error) {
	a, err := c.Do(http.MethodGet, "/"+b.Name+path, nil, nil)
	if err != nil || !isFinalResponse(a) {
		return a, fmt.Errorf("%w: %w %d %s", ErrNoResponse, err, a.Status, a.Body)
	}
	return a, nil
}

// CheckObject reads an object. It returns an error unless the answer matches b.Objects.
func (b *Bucket) CheckObject(c *client.Client, name string) error {
	a, err := b.get(c, "/"+name)
	if err != nil {
		return err
	}
	switch o := b.Objects[name]; {
	case o.ETag == "" && a.Status == http.StatusNotFound, o.ETag != "" && a.Status == http.StatusOK && a.Header.Get("ETag") == o.ETag && storage.SumCID(a.Body) == o.CID:
		return nil
	default:
		return fmt.Errorf("I1, I4: object %s of %s: %d, %d bytes with ETag %s; want %d with %s", name, b.Name, a.Status, len(a.Body), a.Header.Get("ETag"), o.CID.Size(), o.ETag)
	}
}

// CheckList lists the bucket, page by page. It returns an error unless the list has exactly the
// objects in b.Objects.
func (b *Bucket) CheckList(c *client.Client) error {
	missing := map[string]string{} // ETags by name
	for name, o := range b.Objects {
		if o.ETag != "" {
			missing[name] = o.ETag
		}
	}
	for token := ""; ; {
		a, err := b.get(c, fmt.Sprintf("?list-type=2&max-keys=%d%s", listPage, token))
		if err != nil {
			return err
		}
		var page struct {
			Contents              []struct{ Key, ETag string }
			NextContinuationToken string
		}
		if err := xml.Unmarshal(a.Body, &page); err != nil || a.Status != http.StatusOK {
			return fmt.Errorf("list of %s: %d %s", b.Name, a.Status, a.Body)
		}
		for _, o := range page.Contents {
			if missing[o.Key] != o.ETag {
				return fmt.Errorf("I4: the list of %s has %s with ETag %s, want %q", b.Name, o.Key, o.ETag, b.Objects[o.Key].ETag)
			}
			delete(missing, o.Key)
		}
		if page.NextContinuationToken != "" {
			token = "&continuation-token=" + url.QueryEscape(page.NextContinuationToken)
			continue
		}
		if len(missing) > 0 {
			return fmt.Errorf("I4: the list of %s lacks %v", b.Name, missing)
		}
		return nil
	}
}
