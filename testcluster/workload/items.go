package workload

import (
	"bytes"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/client"
)

// Sizes, numbers and lifetimes of items.
const (
	day            = 24 * time.Hour
	itemDays       = 7       // lifetime of an item, unless its API has a longer minimum
	itemBytesMin   = 100     // shorter content would be inlined in its CID and never stored
	itemBytesMax   = 8 << 10 // of random data, which is sent as hex
	permanentItems = 3       // the first items of each kind never expire
	retiredPerTurn = 3       // more than a turn creates, so that a client catches up after skipped days
	// expiryRounding is how long an item may outlive its lifetime, because lifecycle rules round up to midnight.
	expiryRounding = day
)

// The kinds of items in a steady load.
const (
	KindUpload = "HashBin uploads"
	KindPaste  = "Paste69 pastes"
	KindLink   = "Paste69 links"
	KindNote   = "PasteWizard pastes"
	KindBin    = "JSONBin bins"
	KindObject = "S3 objects"
)

// item is something that a client has stored through one of the APIs.
type item struct {
	path       string // a GET request for it returns text, in the body or as the target of a redirect
	key, keyID string
	header     map[string]string
	text       string
	expires    time.Time // zero: never
}

func (it item) get(c *client.Client) (client.Answer, error) {
	c.KeyID, c.NoRedirects = it.keyID, true
	return c.Do(http.MethodGet, it.path, it.header, nil)
}

// checkLive returns an error unless a response has the item's text.
func (it item) checkLive(a client.Answer) error {
	if a.Status == http.StatusOK && bytes.Contains(a.Body, []byte(it.text)) || strings.HasSuffix(a.Header.Get("Location"), it.text) {
		return nil
	}
	return fmt.Errorf("I1, I2: %s, which expires at %v, is answered with %d %.200s", it.path, it.expires, a.Status, a.Body)
}

// itemKind describes how items are stored through one API.
type itemKind struct {
	name   string
	days   int
	setUp  func(*owner) error                                        // creates the owner's key
	create func(o *owner, text string, permanent bool) (item, error) // leaves item.expires unset
	// remove, if not nil, is called for an item whose lifetime is over. It reports whether the item is removed.
	remove func(*owner, item) (bool, error)
}

var itemKinds = []itemKind{
	{name: KindUpload, days: retentionDays, setUp: func(*owner) error { return nil }, create: (*owner).createUpload},
	{name: KindPaste, days: itemDays, setUp: setUpWithKey(`{"name":"test","api":"paste69"}`), create: (*owner).createPaste},
	{name: KindLink, days: itemDays, setUp: setUpWithKey(`{"name":"test","api":"paste69"}`), create: (*owner).createLink},
	{name: KindNote, days: itemDays, setUp: setUpWithKey(client.TokenRequestBody(0, "read", "write")), create: (*owner).createNote},
	{name: KindBin, days: itemDays, setUp: (*owner).setUpMasterKey, create: (*owner).createBin, remove: (*owner).deleteBin},
	{name: KindObject, days: itemDays, setUp: (*owner).setUpBucket, create: (*owner).createObject, remove: (*owner).allVersionsRemoved},
}

// owner is a client that stores items of one kind. It checks that each is readable during its lifetime, and
// not afterwards.
type owner struct {
	*worker

	kind      itemKind
	apiKey    string
	bucket    *Bucket
	permanent []item
	items     []item // the oldest first
	expired   atomic.Int64
}

// createReadAndRetire creates an item, reads a random one, and retires the oldest ones.
func (o *owner) createReadAndRetire() error {
	if o.me == nil {
		// Below cluster level 8, most of these APIs have no Idempotency-Key, so a retry leaves a second item that the client does not know.
		o.patient = true
		if err := o.newAccount(); err != nil {
			return err
		}
		return o.kind.setUp(o)
	}
	permanent := len(o.permanent) < permanentItems
	it, err := o.kind.create(o, hex.EncodeToString(o.randomBytes(itemBytesMin+o.r.IntN(itemBytesMax))), permanent)
	if err != nil {
		return fmt.Errorf("%s: %w", o.kind.name, err)
	}
	o.w.recordWriteAck()
	if permanent {
		o.permanent = append(o.permanent, it)
		return nil
	}
	it.expires = o.w.now().Add(time.Duration(o.kind.days) * day)
	o.items = append(o.items, it)
	if err := o.readRandom(); err != nil {
		return err
	}
	return o.verifyOldestExpired(retiredPerTurn)
}

// readRandom reads a live item. It leaves the permanent ones to [Inventory.Check], because a link keeps
// its click statistics of every day for as long as it exists.
func (o *owner) readRandom() error {
	it := o.items[o.r.IntN(len(o.items))]
	if !o.w.outlivesOperation(it.expires) {
		it = o.items[len(o.items)-1]
	}
	a, i, err := o.retryUntilFinal(it.key, it.get)
	if err == nil {
		err = it.checkLive(a)
	}
	if err != nil {
		return fmt.Errorf("%s through node %d: %w", o.kind.name, i, err)
	}
	o.w.recordRead()
	return nil
}

// verifyOldestExpired checks that the oldest items are gone if their lifetime is over, and forgets up to limit of them.
func (o *owner) verifyOldestExpired(limit int) error {
	for ; limit > 0 && len(o.items) > 0 && o.w.now().Sub(o.items[0].expires) > expiryRounding; limit-- {
		it := o.items[0]
		if o.kind.remove != nil {
			if removed, err := o.kind.remove(o, it); err != nil || !removed {
				return err
			}
		}
		a, i, err := o.retryUntilFinal(it.key, it.get)
		if err != nil || a.Status != http.StatusNotFound && a.Status != http.StatusGone {
			return fmt.Errorf("I14: %s ended at %v, and at %v node %d answers: %w %d %.200s", it.path, it.expires, o.w.now(), i, err, a.Status, a.Body)
		}
		o.items = o.items[1:]
		o.expired.Add(1)
	}
	return nil
}

// setUpWithKey returns a setUp function that creates an API key with the given request body.
func setUpWithKey(request string) func(*owner) error {
	return func(o *owner) error {
		k, err := o.makeKey(o.w.factory.OperatorToken(), "/api/admin/accounts/"+o.me.id+"/apikeys", request)
		o.apiKey = k.Key
		return err
	}
}

// setUpMasterKey creates a JSONBin master key. A try that got no response can still take effect and replace that key,
// so the owner then begins again with a new account.
func (o *owner) setUpMasterKey() error {
	create := setUpWithKey(`{"api":"jsonbin"}`)
	for {
		if err := create(o); err != nil || !o.late {
			return err
		}
		if err := o.newAccount(); err != nil {
			return err
		}
	}
}

// created has the fields in which the APIs return the id of a new item.
type created struct {
	Data, Metadata struct{ ID string }
	Hash           string
}

// postJSON sends a JSON body with the owner's key until a node answers, and requires success.
func (o *owner) postJSON(method, path, body string) (made created, err error) {
	header := map[string]string{"Content-Type": "application/json", "X-Master-Key": o.apiKey, "X-Bin-Versioning": "true"}
	if !o.patient {
		header["Idempotency-Key"] = rand.Text()
	}
	a, i, err := o.retryUntilFinal(o.apiKey, func(c *client.Client) (client.Answer, error) {
		return c.Do(method, path, header, strings.NewReader(body))
	})
	if err != nil || a.Status != http.StatusOK {
		return made, fmt.Errorf("%s %s through node %d: %w %d %.200s", method, path, i, err, a.Status, a.Body)
	}
	return made, a.JSON(&made)
}

// lifetimeParam returns `limited`, or the APIs' word for no expiry.
func lifetimeParam(permanent bool, limited string) string {
	if permanent {
		return "never"
	}
	return limited
}

func (o *owner) createUpload(text string, permanent bool) (item, error) {
	days := o.kind.days
	if permanent {
		days = longDays
	}
	return item{path: "/api/content/" + storage.SumCID([]byte(text)).String(), text: text}, o.upload([]byte(text), days)
}

func (o *owner) createPaste(text string, permanent bool) (item, error) {
	made, err := o.postJSON(http.MethodPost, "/p", fmt.Sprintf(`{"content":%q,"expires_in":%q}`, text, lifetimeParam(permanent, "7d")))
	return item{path: "/raw/" + made.Data.ID, text: text}, err
}

func (o *owner) createLink(text string, permanent bool) (item, error) {
	target := "https://example.org/" + text[:itemBytesMin]
	made, err := o.postJSON(http.MethodPost, "/u", fmt.Sprintf(`{"url":%q,"expires_in":%q}`, target, lifetimeParam(permanent, "7d")))
	return item{path: "/u/" + made.Data.ID, text: target}, err
}

func (o *owner) createNote(text string, permanent bool) (item, error) {
	made, err := o.postJSON(http.MethodPost, "/api/v1/paste_create.php", fmt.Sprintf(`{"content":%q,"language":"plaintext","expiry":%q}`, text, lifetimeParam(permanent, "1w")))
	return item{path: "/api/v1/raw.php?hash=" + made.Hash, key: o.apiKey, text: text}, err
}

// createBin creates a bin with two versions.
func (o *owner) createBin(text string, _ bool) (item, error) {
	made, err := o.postJSON(http.MethodPost, "/v3/b", fmt.Sprintf(`{"draft":%q}`, text[:itemBytesMin]))
	if err != nil {
		return item{}, err
	}
	path := "/v3/b/" + made.Metadata.ID
	_, err = o.postJSON(http.MethodPut, path, fmt.Sprintf(`{"text":%q}`, text))
	return item{path: path + "/latest", header: map[string]string{"X-Master-Key": o.apiKey}, text: text}, err
}

// deleteBin deletes a bin, because JSONBin has no expiry. A retried request finds the bin gone.
func (o *owner) deleteBin(it item) (bool, error) {
	a, i, err := o.retryUntilFinal("", func(c *client.Client) (client.Answer, error) {
		return c.Do(http.MethodDelete, strings.TrimSuffix(it.path, "/latest"), it.header, nil)
	})
	if err != nil || a.Status != http.StatusOK && a.Status != http.StatusNotFound {
		return false, fmt.Errorf("delete %s through node %d: %w %d %s", it.path, i, err, a.Status, a.Body)
	}
	return true, nil
}

// setUpBucket creates a versioned bucket. Its lifecycle rules hide objects below "expiring/" with a delete
// marker, then remove the old version, and finally the marker.
func (o *owner) setUpBucket() (err error) {
	if o.bucket, err = o.makeBucket(); err != nil {
		return err
	}
	const rule = `<Rule><Status>Enabled</Status><Filter><Prefix>expiring/</Prefix></Filter>%s</Rule>`
	rules := fmt.Sprintf(rule, fmt.Sprintf(`<Expiration><Days>%d</Days></Expiration>`, itemDays)) +
		fmt.Sprintf(rule, `<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>`) +
		fmt.Sprintf(rule, `<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>`)
	if err := o.putS3("?versioning", `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`); err != nil {
		return err
	}
	return o.putS3("?lifecycle", `<LifecycleConfiguration>`+rules+`</LifecycleConfiguration>`)
}

func (o *owner) putS3(path, body string) error {
	sum := md5.Sum([]byte(body))
	a, _, err := o.sendSigned(o.bucket, http.MethodPut, path, map[string]string{"Content-MD5": base64.StdEncoding.EncodeToString(sum[:])}, []byte(body))
	if err != nil || a.Status != http.StatusOK {
		return fmt.Errorf("put %s: %w %d %s", path, err, a.Status, a.Body)
	}
	return nil
}

func (o *owner) createObject(text string, permanent bool) (item, error) {
	const nameLength = 16
	name := "/expiring/" + text[:nameLength]
	if permanent {
		name = "/permanent/" + text[:nameLength]
	}
	return item{path: "/" + o.bucket.Name + name, key: o.bucket.Secret, keyID: o.bucket.KeyID, text: text}, o.putS3(name, text)
}

// allVersionsRemoved reports whether the lifecycle rules have removed all versions and markers of an object. A
// read cannot show that, because it hides an expired object even before the rules have run.
func (o *owner) allVersionsRemoved(it item) (bool, error) {
	name := strings.TrimPrefix(it.path, "/"+o.bucket.Name+"/")
	a, _, err := o.sendSigned(o.bucket, http.MethodGet, "?versions&prefix="+name, nil, nil)
	if err != nil || a.Status != http.StatusOK {
		return false, fmt.Errorf("list the versions of %s: %w %d %s", name, err, a.Status, a.Body)
	}
	return !bytes.Contains(a.Body, []byte("<Key>")), nil
}
