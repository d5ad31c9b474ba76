package workload

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/client"
)

const (
	uploadsPerMonth = 6 // of a subscriber
	monthsRenewed   = 3 // after so many months, a subscriber lets an upload expire
	debtorBytes     = 500
)

// payer is a client of a [Billing] workload.
type payer struct {
	*worker

	b       *Billing
	uploads []*paidUpload
}

// paidUpload is an upload that was paid for in this month or the last.
type paidUpload struct {
	cid        storage.CID
	owner      *customer
	uploadedIn int           // month
	paidIn     int           // month
	delay      time.Duration // how long after the first expiry the owner tries to pay
	tried      bool
	renews     bool
	unfunded   bool // the balance does not cover the renewal when it is due
	wasUnpaid  bool // the renewal had failed before the money came
}

func (u *paidUpload) path() string { return "/api/content/" + u.cid.String() }

// send repeats a request under one Idempotency-Key until a node decides it.
func (cl *worker) send(key, method, path, body string) (client.Answer, int, error) {
	header := map[string]string{"Idempotency-Key": rand.Text()}
	return cl.retryUntilFinal(key, func(c *client.Client) (client.Answer, error) {
		return c.Do(method, path, header, strings.NewReader(body))
	})
}

// nextOverdue returns an expired upload whose delay is over, or nil. It returns each upload once.
func (p *payer) nextOverdue() *paidUpload {
	for _, u := range p.uploads {
		if !u.tried && u.uploadedIn < p.b.month && time.Since(p.b.began) >= u.delay {
			u.tried = true
			return u
		}
	}
	return nil
}

func (p *payer) countNewUploads() (n int) {
	for _, u := range p.uploads {
		if u.uploadedIn == p.b.month {
			n++
		}
	}
	return n
}

func (p *payer) addUpload(size int) (*paidUpload, error) {
	content := p.randomBytes(size)
	if err := p.upload(content, retentionDays); err != nil {
		return nil, err
	}
	u := p.newPaidUpload(content)
	p.uploads = append(p.uploads, u)
	return u, nil
}

func (p *payer) newPaidUpload(content []byte) *paidUpload {
	return &paidUpload{cid: storage.SumCID(content), owner: p.me, uploadedIn: p.b.month, paidIn: p.b.month, delay: randomDuration(p.r, BillingMonth)}
}

// actAsSubscriber lets uploads expire, extends them late, and then has them renewed. In between, it reverses deposits.
func (p *payer) actAsSubscriber() error {
	if p.me == nil {
		return p.newAccount()
	}
	if u := p.nextOverdue(); u != nil {
		return p.extendLate(u)
	}
	if p.countNewUploads() < uploadsPerMonth || p.w.largeWanted.Load() > 0 {
		_, err := p.addUpload(p.uploadSize())
		return err
	}

	// A renewal is revoked only after this month's charge, which would otherwise be neither required nor forbidden.
	old := slices.IndexFunc(p.uploads, func(u *paidUpload) bool { return u.renews && p.b.month-u.uploadedIn >= monthsRenewed })
	if old >= 0 && p.observeRenewal(p.uploads[old]) == "" {
		return p.setRenewal(p.uploads[old], false)
	}

	cents := 1 + p.r.Int64N(50)
	reference, err := p.payIn(p.me, cents)
	if err != nil {
		return err
	}
	return p.reverse(p.me, reference, cents, false)
}

// actAsDebtor opens accounts that cannot pay for their renewal, and deposits the price after the expiry. Some of these
// deposits are reversed while the renewal tries to spend them.
func (p *payer) actAsDebtor() error {
	price := p.w.price(debtorBytes, retentionDays)
	if u := p.nextOverdue(); u != nil {
		return p.fundRenewal(u, price)
	}
	if p.countNewUploads() > 0 {
		return nil
	}

	if err := p.newAccountWith(price); err != nil {
		return err
	}
	u, err := p.addUpload(debtorBytes)
	if err != nil {
		return err
	}
	u.unfunded = true
	return p.setRenewal(u, true)
}

func (p *payer) fundRenewal(u *paidUpload, price int64) error {
	a, i, err := p.send(u.owner.key, http.MethodGet, u.path()+"/renewal", "")
	var got struct {
		Unpaid bool `json:"renewal_unpaid"`
	}
	if err != nil || a.JSON(&got) != nil {
		return unexpectedResponse("GET of a renewal", i, a, err)
	}
	u.wasUnpaid = got.Unpaid

	reference, err := p.payIn(u.owner, price)
	if err != nil || p.r.IntN(3) > 0 {
		return err
	}
	time.Sleep(randomDuration(p.r, billingPause))
	return p.reverse(u.owner, reference, price, true)
}

func (p *payer) setRenewal(u *paidUpload, renews bool) error {
	method, body := http.MethodDelete, ""
	if renews {
		method, body = http.MethodPut, `{"days":30}`
	}
	a, i, err := p.send(u.owner.key, method, u.path()+"/renewal", body)
	if err != nil || a.Status != http.StatusOK {
		return unexpectedResponse(method+" of a renewal", i, a, err)
	}
	u.renews = renews
	return nil
}

// extendLate extends an expired upload. The cluster may refuse that only after the grace period.
func (p *payer) extendLate(u *paidUpload) error {
	a, i, err := p.send(u.owner.key, http.MethodPost, u.path()+"/extend", `{"days":30}`)
	if a.Status == http.StatusNotFound && time.Since(p.b.began) >= BillingGrace {
		p.b.TooLate.Add(1)
		return nil
	}
	var got struct {
		Expires time.Time `json:"expires_at"`
	}
	if err != nil || a.Status != http.StatusOK || a.JSON(&got) != nil {
		return unexpectedResponse("late extension", i, a, err)
	}

	p.b.Extensions.Add(1)
	if err := p.recordPeriod(i, u, got.Expires); err != nil {
		return err
	}
	return p.setRenewal(u, true) // so that the content must outlast any erasure that was under way
}

// recordPeriod records that the owner owes the price of one period, which must begin today.
func (p *payer) recordPeriod(node int, u *paidUpload, expires time.Time) error {
	u.paidIn = p.b.month
	if left := expires.Sub(p.w.now()); (left - BillingPeriod).Abs() > time.Hour {
		return fmt.Errorf("I7: one period has made %s last for %v", u.cid, left)
	}
	cents := p.w.price(u.cid.Size(), retentionDays)
	return p.recordAcknowledged(node, client.Acknowledged{What: "extend", Account: u.owner.id, CID: u.cid, Cents: cents, Expires: expires})
}

func (p *payer) payIn(to *customer, cents int64) (reference string, err error) {
	reference = rand.Text()
	return reference, p.depositAs(to, reference, cents)
}

// reverse reverses a deposit, which the journal records as a negative one. Only the reference makes retries safe.
func (p *payer) reverse(of *customer, reference string, cents int64, mayBeSpent bool) error {
	body := fmt.Sprintf(`{"reference":%q}`, reference)
	a, i, err := p.retryUntilFinal(p.w.factory.OperatorToken(), func(c *client.Client) (client.Answer, error) {
		return c.Do(http.MethodPost, "/api/admin/accounts/"+of.id+"/reversal", nil, strings.NewReader(body))
	})
	if a.Status == http.StatusConflict && mayBeSpent {
		return nil
	}
	var entry struct{ ID string }
	if err != nil || a.Status != http.StatusOK || a.JSON(&entry) != nil {
		return unexpectedResponse("reversal", i, a, err)
	}

	p.b.Reversals.Add(1)
	return p.recordAcknowledged(i, client.Acknowledged{What: "deposit", Account: of.id, Idem: reference, Cents: -cents, Entry: entry.ID})
}

func unexpectedResponse(what string, node int, a client.Answer, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return fmt.Errorf("%s through node %d: %d %s", what, node, a.Status, a.Body)
}
