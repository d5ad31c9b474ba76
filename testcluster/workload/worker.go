package workload

import (
	"bytes"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"ringbin/api/chaos"
	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/internal/history"
	"ringbin/testcluster/testenv"
)

// worker is one simulated user of the cluster. Each worker runs in its own goroutine.
type worker struct {
	w  *Clients
	id int
	r  *rand.Rand
	me *customer // the account in use

	key     keyState // used only by stepKeyLifecycle
	patient bool     // the client never hangs up on purpose, and no fault hits its link
	breaks  bool     // its link has faults during the whole run
	resent  int64    // requests that it had to send more than once
	late    bool     // an earlier try of the last request got no answer, and may still take effect
}

func (cl *worker) run(turn func(*worker) error) error {
	for cl.w.gate.Acquire(cl.w.running, 1) == nil {
		err := turn(cl)
		pause := cl.w.turnPause // the gate protects it
		cl.w.gate.Release(1)
		if err != nil {
			cl.w.mu.Lock()
			cl.w.broken = append(cl.w.broken, err)
			cl.w.mu.Unlock()
			return err
		}
		time.Sleep(pause)
	}
	return nil
}

// clientOf returns a client of node i, or of the next node that is up if the profile skips nodes that are down.
func (w *Clients) clientOf(i int, key string) *client.Client {
	for range w.nodes.Len() {
		if w.skipsDown && !w.nodes.Up(i) {
			i = (i + 1) % w.nodes.Len()
		}
	}
	return w.factory.Client(i, key)
}

// ErrNoResponse means that no node gave a final answer. A client that retries returns it after 90
// seconds (giveUpAfter).
var ErrNoResponse = errors.New("nobody answered")

// retryUntilFinal sends the same request to one node after another until a node gives
// a final answer. It returns the answer and the node's index. The request must
// carry an Idempotency-Key, or do no harm when it takes effect twice.
func (cl *worker) retryUntilFinal(key string, ask func(c *client.Client) (client.Answer, error)) (client.Answer, int, error) {
	unsure := -1 // the last node that left the outcome unknown
	until := time.Now().Add(testenv.Scale(giveUpAfter))
	hasFailed := false
	for try := 0; time.Now().Before(until); try++ {
		i := cl.r.IntN(cl.w.nodes.Len())
		if !cl.w.nodes.Up(i) && (try < cl.w.nodes.Len() || cl.w.skipsDown) {
			continue // load balancers usually skip nodes that are down, too
		}
		c := cl.w.factory.Client(i, key)
		c.Patience, c.Link = patience, cl.link()
		if try == 0 && !cl.patient && cl.r.Float64() < hangUpShare {
			c.HangUp = randomDuration(cl.r, hangUpMax) + 1
		}
		a, err := ask(c)
		if err == nil && isFinalResponse(a) {
			if unsure >= 0 && unsure != i {
				cl.w.Retried.Add(1)
			}
			cl.late = unsure >= 0
			return a, i, nil
		}
		if !hasFailed {
			hasFailed = true
			cl.resent++
		}
		cl.w.logFailure(cl.id, i, a, err)
		if err != nil && !wasNeverSent(err) || err == nil && a.Header.Get("X-Outcome") == "unknown" {
			unsure = i
			cl.w.Unknown.Add(1)
		}
		time.Sleep(tryPause) // clients can't know when a node will answer
	}
	return client.Answer{}, -1, ErrNoResponse
}

func (cl *worker) link() client.Link {
	switch {
	case cl.breaks:
		return client.LinkBreaking
	case cl.patient:
		return client.LinkSound
	}
	return client.LinkExposed
}

// randomDuration returns a random duration below d.
func randomDuration(r *rand.Rand, d time.Duration) time.Duration {
	return time.Duration(r.Int64N(int64(d)))
}

func isFinalResponse(a client.Answer) bool { return chaos.IsFinal(a.Status, a.Body) }

func wasNeverSent(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// ensureAccount makes sure that the client has an account. It opens a new one after opsPerAccount
// operations on the current one.
func (cl *worker) ensureAccount() error {
	if cl.me != nil {
		cl.me.mu.Lock()
		cl.me.ops++
		used := cl.me.ops > cl.w.opsPerAccount
		cl.me.mu.Unlock()
		if !used {
			return nil
		}
	}
	return cl.newAccount()
}

func (cl *worker) newAccount() error { return cl.newAccountWith(openingCents) }

func (cl *worker) newAccountWith(cents int64) error {
	var made struct{ ID string }
	idem, body := cryptorand.Text(), fmt.Sprintf(`{"email":"%s@example.com","name":"Test","balance_cents":%d}`, cryptorand.Text(), cents)
	call := cl.w.History.Now()
	a, i, err := cl.retryUntilFinal(cl.w.factory.OperatorToken(), func(c *client.Client) (client.Answer, error) {
		return c.Do(http.MethodPost, "/api/admin/accounts", map[string]string{"Idempotency-Key": idem}, bytes.NewReader([]byte(body)))
	})
	if err != nil {
		return fmt.Errorf("make an account: %w", err)
	}
	if err := a.JSON(&made); err != nil || a.Status != http.StatusCreated {
		return fmt.Errorf("I8: make an account, asked again under one key: %d %s", a.Status, a.Body)
	}
	cl.w.History.Add(history.Operation{Object: history.AccountObject(made.ID), Client: cl.id, What: "open", Cents: cents, Call: call, Node: i})
	k, err := cl.makeKey(cl.w.factory.OperatorToken(), "/api/admin/accounts/"+made.ID+"/apikeys", fmt.Sprintf(`{"name":"test","expiresInDays":%d}`, longDays))
	if err != nil {
		return err
	}
	cl.me = &customer{id: made.ID, key: k.Key}
	cl.key = keyState{}
	for range registersPerAccount {
		cl.me.registers = append(cl.me.registers, cl.randomBytes(100+cl.r.IntN(900)))
	}
	cl.w.mu.Lock()
	cl.w.accounts = append(cl.w.accounts, cl.me)
	cl.w.mu.Unlock()
	return nil
}

type madeKey struct{ ID, Key string }

// makeKey creates an API key. The endpoint takes no Idempotency-Key. If an answer is lost, the
// key exists, but no client knows its secret.
func (cl *worker) makeKey(key, path, body string) (madeKey, error) {
	var k madeKey
	a, _, err := cl.retryUntilFinal(key, func(c *client.Client) (client.Answer, error) {
		return c.Do(http.MethodPost, path, nil, strings.NewReader(body))
	})
	if err != nil {
		return k, fmt.Errorf("make a key: %w", err)
	}
	if a.Status != http.StatusOK {
		return k, fmt.Errorf("make a key: %d %s", a.Status, a.Body)
	}
	err = a.JSON(&k)
	cl.w.factory.Secrets.Add("key "+k.ID, []byte(k.Key))
	return k, err
}

func (cl *worker) randomBytes(n int) []byte {
	b := make([]byte, n)
	for i := 0; i < n; i += 8 {
		v := cl.r.Uint64()
		for j := i; j < min(n, i+8); j++ {
			b[j] = byte(v)
			v >>= 8
		}
	}
	return b
}

// randomPaidOperation performs one random operation: it uploads content, extends an upload's retention, or deposits
// money.
func (cl *worker) randomPaidOperation() error {
	if err := cl.ensureAccount(); err != nil {
		return err
	}
	switch n := cl.r.IntN(10); {
	case n < 7:
		size := cl.uploadSize()
		cl.w.uploadedBytes.Add(int64(size))
		return cl.upload(cl.randomBytes(size), retentionDays)
	case n < 9:
		return cl.extendRetention()
	}
	return cl.deposit()
}

// uploadSize returns the size of the next upload. Most uploads are small.
func (cl *worker) uploadSize() int {
	switch {
	case cl.w.codableWanted.Add(-1) >= 0:
		return storage.CodedMin + cl.r.IntN(largeBytes)
	case cl.w.largeWanted.Add(-1) >= 0:
		return driveBytes + cl.r.IntN(1000)
	case cl.r.IntN(largeEvery) == 0 && cl.w.uploadedBytes.Load() < cl.w.uploadedBytesMax:
		return largeBytes + cl.r.IntN(largeBytes)
	}
	return 65 + cl.r.IntN(2000)
}

// upload uploads content and records what it cost.
func (cl *worker) upload(content []byte, days int) error { return cl.uploadAs(content, days, "") }

// uploadAs is like upload, with a filename that needs no escaping, or "".
func (cl *worker) uploadAs(content []byte, days int, filename string) error {
	path := "/api/content"
	if filename != "" {
		path += "?filename=" + filename
	}

	cid, idem, call := storage.SumCID(content), cryptorand.Text(), cl.w.History.Now()
	charge := history.Operation{Object: history.AccountObject(cl.me.id), Client: cl.id, What: "charge", Call: call}
	put := history.Operation{Object: history.ReferenceObject(cl.me.id, cid), Client: cl.id, What: "put", Call: call}
	var u client.Upload
	a, i, err := cl.retryUntilFinal(cl.me.key, func(c *client.Client) (client.Answer, error) {
		return c.Do(http.MethodPost, path, map[string]string{
			"X-Content-Hash": cid.String(), "X-Retention-Days": strconv.Itoa(days),
			"Content-Type": "application/octet-stream", "Idempotency-Key": idem,
		}, bytes.NewReader(content))
	})
	if err != nil {
		charge.Unknown, put.Unknown, charge.Cents = true, true, cl.w.price(cid.Size(), days)
		cl.w.History.Add(charge)
		cl.w.History.Add(put)
		cl.me.recordAbandoned("upload", cid)
		return fmt.Errorf("upload: %w", err)
	}
	if err := a.JSON(&u); err != nil || a.Status != http.StatusOK || u.CID != cid || u.Balance == nil {
		return fmt.Errorf("upload through node %d: %d %s", i, a.Status, a.Body)
	}
	charge.Cents, charge.Got, charge.Node, put.Node = u.CostCents, *u.Balance, i, i
	cl.w.History.Add(charge)
	cl.w.History.Add(put)
	cl.me.mu.Lock()
	cl.me.extends = append(cl.me.extends, expiring{cid, u.Expiration})
	cl.me.mu.Unlock()
	return cl.recordAcknowledged(i, client.Acknowledged{
		What: "upload", Account: cl.me.id, Idem: idem, CID: cid, Size: cid.Size(), Cents: u.CostCents, Expires: u.Expiration,
	})
}

// recordAcknowledged writes an acknowledged operation to the journal.
func (cl *worker) recordAcknowledged(node int, a client.Acknowledged) error {
	a.Index = cl.w.applied(node)
	if err := cl.w.factory.Journal.Write(a); err != nil {
		return err
	}
	cl.w.recordWriteAck()
	if a.What == "upload" {
		cl.w.mu.Lock()
		cl.w.last = a.CID
		if len(cl.w.acked) < readableMax {
			cl.w.acked = append(cl.w.acked, expiring{a.CID, a.Expires})
		} else if k := cl.r.IntN(readableMax); cl.w.acked[k].cid.Size() < storage.CodedMin { // readers keep the few codable ones
			cl.w.acked[k] = expiring{a.CID, a.Expires}
		}
		cl.w.mu.Unlock()
	}
	return nil
}

func (c *customer) recordAbandoned(what string, cid storage.CID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abandoned = append(c.abandoned, Attempt{what, cid})
}

// extendRetention extends the retention of an earlier upload. Each upload is extended at most one time.
func (cl *worker) extendRetention() error {
	cl.me.mu.Lock()
	var cid storage.CID
	for len(cl.me.extends) > 0 && !cl.w.outlivesOperation(cl.me.extends[0].expires) {
		cl.me.extends = cl.me.extends[1:]
	}
	n := len(cl.me.extends)
	if n > 0 {
		cid, cl.me.extends = cl.me.extends[0].cid, cl.me.extends[1:]
	}
	cl.me.mu.Unlock()
	if n == 0 {
		return nil
	}
	idem := cryptorand.Text()
	o := history.Operation{Object: history.AccountObject(cl.me.id), Client: cl.id, What: "charge", Call: cl.w.History.Now()}
	a, i, err := cl.retryUntilFinal(cl.me.key, func(c *client.Client) (client.Answer, error) {
		return c.Do(http.MethodPost, "/api/content/"+cid.String()+"/extend", map[string]string{"Idempotency-Key": idem},
			bytes.NewReader([]byte(`{"days":30}`)))
	})
	if err != nil {
		o.Unknown, o.Cents = true, cl.w.price(cid.Size(), retentionDays)
		cl.w.History.Add(o)
		cl.me.recordAbandoned("extend", cid)
		return fmt.Errorf("extend: %w", err)
	}
	var got struct {
		Cost    int64     `json:"cost_cents"`
		Balance int64     `json:"new_balance_cents"`
		Expires time.Time `json:"expires_at"`
	}
	if err := a.JSON(&got); err != nil || a.Status != http.StatusOK {
		return fmt.Errorf("extend through node %d: %d %s", i, a.Status, a.Body)
	}
	o.Cents, o.Got, o.Node = got.Cost, got.Balance, i
	cl.w.History.Add(o)
	return cl.recordAcknowledged(i, client.Acknowledged{
		What: "extend", Account: cl.me.id, Idem: idem, CID: cid, Size: cid.Size(), Cents: got.Cost, Expires: got.Expires,
	})
}

// deposit pays in a random amount. The deposit's "reference" field acts as an Idempotency-Key that
// never expires.
func (cl *worker) deposit() error { return cl.depositAs(cl.me, cryptorand.Text(), 1+cl.r.Int64N(50)) }

func (cl *worker) depositAs(to *customer, idem string, cents int64) error {
	o := history.Operation{Object: history.AccountObject(to.id), Client: cl.id, What: "deposit", Cents: cents, Call: cl.w.History.Now()}
	a, i, err := cl.retryUntilFinal(cl.w.factory.OperatorToken(), func(c *client.Client) (client.Answer, error) {
		return c.Do(http.MethodPost, "/api/admin/accounts/"+to.id+"/deposit", map[string]string{"Idempotency-Key": idem},
			bytes.NewReader(fmt.Appendf(nil, `{"amount_cents":%d,"reference":%q}`, cents, idem)))
	})
	if err != nil {
		o.Unknown = true
		cl.w.History.Add(o)
		to.recordAbandoned("deposit", storage.CID{})
		return fmt.Errorf("deposit: %w", err)
	}
	var got struct {
		ID    string
		After int64 `json:"balance_after_cents"`
	}
	if err := a.JSON(&got); err != nil || a.Status != http.StatusOK {
		return fmt.Errorf("deposit through node %d: %d %s", i, a.Status, a.Body)
	}
	o.Got, o.Node = got.After, i
	cl.w.History.Add(o)
	return cl.recordAcknowledged(i, client.Acknowledged{What: "deposit", Account: to.id, Idem: idem, Cents: cents, Entry: got.ID})
}

// uploadOrDeleteFixedContent uploads or deletes one of a few fixed contents, at random. The linearizability check
// models each content as a register (a variable) with two values, present and absent.
func (cl *worker) uploadOrDeleteFixedContent() error {
	if err := cl.ensureAccount(); err != nil {
		return err
	}
	content := cl.me.registers[cl.r.IntN(len(cl.me.registers))]
	if cl.r.IntN(2) == 0 {
		return cl.upload(content, longDays)
	}
	cid, idem := storage.SumCID(content), cryptorand.Text()
	cl.w.setDeleted(cid, true)
	o := history.Operation{Object: history.ReferenceObject(cl.me.id, cid), Client: cl.id, What: "delete", Call: cl.w.History.Now()}
	a, i, err := cl.retryUntilFinal(cl.me.key, func(c *client.Client) (client.Answer, error) {
		return c.Do(http.MethodDelete, "/api/content/"+cid.String(), map[string]string{"Idempotency-Key": idem}, nil)
	})
	if err != nil {
		o.Unknown = true
		cl.w.History.Add(o)
		return fmt.Errorf("delete: %w", err)
	}
	if a.Status != http.StatusOK && a.Status != http.StatusNotFound {
		return fmt.Errorf("delete through node %d: %d %s", i, a.Status, a.Body)
	}
	o.Refused, o.Node = a.Status == http.StatusNotFound, i
	cl.w.History.Add(o)
	if o.Refused && cl.late {
		// The cluster does not store a 404 under the request's Idempotency-Key. So an earlier, unanswered try of this
		// delete may still take effect and remove a later upload. Record that try as an operation with an unknown outcome.
		cl.w.History.Add(history.Operation{Object: o.Object, Client: o.Client, What: o.What, Call: o.Call, Unknown: true})
	}
	if o.Refused {
		return nil
	}
	return cl.recordAcknowledged(i, client.Acknowledged{What: "delete", Account: cl.me.id, Idem: idem, CID: cid})
}

// keyState is the API key that worker.stepKeyLifecycle is currently testing.
type keyState struct {
	madeKey
	uses    int
	revoked bool
}

// stepKeyLifecycle performs the next step in the life of an API key: it creates, uses or revokes the key.
func (cl *worker) stepKeyLifecycle() error {
	if err := cl.ensureAccount(); err != nil {
		return err
	}
	switch k := &cl.key; {
	case k.ID == "" || k.revoked && k.uses > 2:
		o := history.Operation{Client: cl.id, What: "create", Call: cl.w.History.Now()}
		made, err := cl.makeKey(cl.me.key, "/api/auth/apikeys", `{"name":"test"}`)
		if err != nil {
			return cl.newAccount() // keys created by unanswered tries can exhaust the account's key limit
		}
		cl.key = keyState{madeKey: made}
		o.Object = history.KeyObject(made.ID)
		cl.w.History.Add(o)
	case !k.revoked && k.uses > 2:
		o := history.Operation{Object: history.KeyObject(k.ID), Client: cl.id, What: "revoke", Call: cl.w.History.Now()}
		a, i, err := cl.retryUntilFinal(cl.me.key, func(c *client.Client) (client.Answer, error) {
			return c.Do(http.MethodDelete, "/api/auth/apikeys/"+k.ID, nil, nil)
		})
		if err != nil || a.Status != http.StatusOK {
			return fmt.Errorf("revoke through node %d: %w %d %s", i, err, a.Status, a.Body)
		}
		o.Node = i
		cl.w.History.Add(o)
		k.revoked, k.uses = true, 0
	default:
		k.uses++
		return cl.probeKey()
	}
	return nil
}

// probeKey checks the current key by extending the expiry of content that does not exist. The write
// always fails, but it goes through the Raft log, so the answer is never stale. 404 means a valid
// key, and 401 a revoked one.
func (cl *worker) probeKey() error {
	nothing := storage.SumCID(cl.randomBytes(200))
	o := history.Operation{Object: history.KeyObject(cl.key.ID), Client: cl.id, What: "use", Call: cl.w.History.Now()}
	a, i, err := cl.retryUntilFinal(cl.key.Key, func(c *client.Client) (client.Answer, error) {
		return c.Do(http.MethodPost, "/api/content/"+nothing.String()+"/extend", nil, bytes.NewReader([]byte(`{"days":30}`)))
	})
	if err != nil || a.Status != http.StatusNotFound && a.Status != http.StatusUnauthorized {
		return fmt.Errorf("use of a key through node %d: %w %d %s", i, err, a.Status, a.Body)
	}
	o.Refused, o.Node = a.Status == http.StatusUnauthorized, i
	cl.w.History.Add(o)
	return nil
}

// raceBurnPaste creates a burn-after-read paste and has several readers request it at the same moment. After
// the race, the paste's text must not appear anywhere again, not even on disks.
func (cl *worker) raceBurnPaste() error {
	if err := cl.ensureAccount(); err != nil {
		return err
	}
	if cl.me.token == "" {
		k, err := cl.makeKey(cl.w.factory.OperatorToken(), "/api/admin/accounts/"+cl.me.id+"/apikeys", client.TokenRequestBody(0, "read", "write"))
		if err != nil {
			return err
		}
		cl.me.token = k.Key
	}
	text := newBurnText(20 + cl.r.IntN(2000)) // the shortest texts consist of only the unique prefix
	a, _, err := cl.retryUntilFinal(cl.me.token, func(c *client.Client) (client.Answer, error) { return sendCreateBurnPaste(c, text, cl.w.burnExpiry) })
	if err != nil {
		return fmt.Errorf("make a paste: %w", err)
	}
	b, err := parseBurnResponse(a, cl.me.token, text)
	if err != nil {
		return err
	}
	cl.w.recordWriteAck()
	race := BurnRace{Readers: burnReaders, HangUp: hangUpShare, Nodes: cl.w.nodes.Len(), Client: cl.w.clientOf}
	err = errors.Join(race.Run(b, cl.r), b.Judge())
	if n := cl.w.Burned.Add(1); n <= burnedKept {
		cl.w.factory.Secrets.Add(fmt.Sprintf("text of burned paste %d", n), burnTextPrefix(text))
	}
	switch b.Winners() {
	case 0:
		cl.w.Unread.Add(1)
	case 1:
	default:
		cl.w.ReadMore.Add(1)
	}
	return err
}

// performRandomRead makes one random read: of a balance, of an account's list of uploads, or of content.
func (cl *worker) performRandomRead() error {
	cl.w.mu.Lock()
	var who *customer
	var cid storage.CID
	if n := len(cl.w.accounts); n > 0 {
		// Pick one of the newest accounts, because those are the ones that the other clients are still changing.
		who = cl.w.accounts[n-1-cl.r.IntN(min(n, int(cl.w.started.Load())))]
	}
	if n := len(cl.w.acked); n > 0 {
		if u := cl.w.acked[cl.r.IntN(n)]; cl.w.outlivesOperation(u.expires) {
			cid = u.cid
		}
	}
	gone := cl.w.deleted[cid]
	cl.w.mu.Unlock()
	i := cl.r.IntN(cl.w.nodes.Len())
	if who == nil || !cl.w.nodes.Up(i) {
		time.Sleep(time.Millisecond) // a pause between two tries, as in retryUntilFinal
		return nil
	}
	switch n := cl.r.IntN(10); {
	case n < 3:
		return cl.readBalance(i, who)
	case n < 5:
		return cl.listUploads(i, who)
	case cid == (storage.CID{}) || gone:
		return nil
	}
	return cl.readContent(i, cid)
}

func (cl *worker) readBalance(i int, who *customer) error {
	o := history.Operation{Object: history.AccountObject(who.id), Client: cl.id, What: "read", Call: cl.w.History.Now(), Node: i}
	c := cl.w.factory.Client(i, who.key)
	c.Patience = patience
	var err error
	if o.Got, err = c.Balance(); err == nil {
		cl.w.History.Add(o) // a read without an answer proves nothing
	}
	return nil
}

// listUploads lists an account's uploads. The account's client keeps uploading and deleting a few fixed blobs. For
// each of them, listUploads records in the history whether it was listed, as a read for the linearizability check.
func (cl *worker) listUploads(i int, who *customer) error {
	call := cl.w.History.Now()
	c := cl.w.factory.Client(i, who.key)
	c.Patience = patience
	a, err := c.Do(http.MethodGet, "/api/content?limit=100", nil, nil)
	if err != nil || a.Status != http.StatusOK {
		return nil //nolint:nilerr // a read without an answer proves nothing
	}
	var got struct {
		Items []struct{ CID storage.CID }
		Next  *string `json:"next_cursor"`
	}
	if err := a.JSON(&got); err != nil {
		return err
	}
	if got.Next != nil {
		return nil // more than one page: an account whose client only uploads
	}
	listed := map[storage.CID]bool{}
	for _, it := range got.Items {
		listed[it.CID] = true
	}
	for _, content := range who.registers {
		cid := storage.SumCID(content)
		cl.w.History.Add(history.Operation{
			Object: history.ReferenceObject(who.id, cid), Client: cl.id, What: "read", Refused: !listed[cid], Call: call, Node: i,
		})
	}
	return nil
}

// readContent reads acknowledged content. The node may fail to answer, but it
// must neither answer 404 nor send other bytes.
func (cl *worker) readContent(i int, cid storage.CID) error {
	c := cl.w.factory.Client(i, "")
	c.Patience = patience
	a, err := c.Do(http.MethodGet, "/api/content/"+cid.String(), nil, nil)
	switch {
	case err != nil:
		return nil //nolint:nilerr // a broken connection is no wrong answer
	case a.Status == http.StatusNotFound:
		cl.w.mu.Lock()
		gone := cl.w.deleted[cid]
		cl.w.mu.Unlock()
		if !gone {
			return fmt.Errorf("I1: node %d says 404 of %s, which was acknowledged", i, cid)
		}
	case a.Status == http.StatusOK:
		if storage.SumCID(a.Body) != cid {
			return fmt.Errorf("I2: node %d served other bytes for %s", i, cid)
		}
		cl.w.recordRead()
	}
	return nil
}
