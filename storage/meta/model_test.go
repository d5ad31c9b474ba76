package meta

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// model predicts the behaviour of the replicated metadata, in code as simple as
// possible.
type model struct {
	time     int64
	index    uint64
	settings Settings
	accounts map[string]*modelAccount
	refs     map[modelRef]refRecord
	keys     map[string]*modelKey
	deposits map[string]DepositResult
	entries  map[string]bool // used ids of ledger entries
	blobs    map[storage.CID]*modelBlob
	floor    uint64
	changed  int64 // when the grace last changed
	unpaid   int64
	limits   bool // the cluster is at Level2
	requests map[RequestID]modelResult
	level    Level
	applied  []modelRequest // requests in the order of the log
	idem     map[modelIdemKey]modelIdem

	modelPastes
	modelReports
	modelActivities
}

// modelBlob is the record of a CID.
type modelBlob struct {
	blocked     bool
	dead        int64  // since when it waits to be condemned; 0: it does not wait
	condemned   uint64 // index of the last Condemn
	condemnedAt int64  // since when its record waits to be dropped; 0: it does not wait
	deleted     deletedBy
}

type modelRequest struct {
	id    RequestID
	until int64 // when its result may be dropped
}

type modelAccount struct {
	email                string // in lower case
	balance, used, quota int64
	deposited            int64
	lastUpload           int64
	pastes, links        int64
	disabled             bool
}

type modelKey struct {
	account string
	name    string
	creator string // the key that created it
	expires int64
	revoked bool
}

type modelRef struct {
	cid    storage.CID
	kind   byte
	holder string
}

// modelResult is the predicted part of a result.
type modelResult struct {
	value    any
	code     string
	replayed bool
}

type modelIdemKey struct {
	scope string
	key   [32]byte
}

type modelIdem struct {
	counted     bool // by the account of the scope
	result      modelResult
	fingerprint [32]byte
	typ         commandType
	until       int64
}

func newModel() *model {
	return &model{
		settings: ReleasedSettings(), accounts: map[string]*modelAccount{}, refs: map[modelRef]refRecord{},
		keys: map[string]*modelKey{}, deposits: map[string]DepositResult{}, entries: map[string]bool{}, blobs: map[storage.CID]*modelBlob{},
		requests: map[RequestID]modelResult{}, idem: map[modelIdemKey]modelIdem{},
		modelPastes: newModelPastes(), modelReports: newModelReports(), modelActivities: modelActivities{happened: map[string]int{}},
	}
}

// do predicts the result of a command in an entry of its own.
func (m *model) do(stamp int64, h Header, c Command) modelResult {
	m.time = max(m.time, stamp)
	m.index++
	a, known := m.requests[h.ID]
	if !known {
		a = m.admitted(h, c)
		m.remember(h.ID, a, m.time)
	}
	m.forget()
	m.forgetIdem()
	return a
}

func (m *model) remember(id RequestID, a modelResult, now int64) {
	m.requests[id] = a
	m.applied = append(m.applied, modelRequest{id, now + requestKept})
}

// forget drops old answers, the oldest first, as many as with an entry of one
// command.
func (m *model) forget() {
	for range forgetMin + 2 {
		if len(m.applied) == 0 || m.applied[0].until > m.time {
			return
		}
		delete(m.requests, m.applied[0].id)
		m.applied = m.applied[1:]
	}
}

// forgetIdem drops old answers under Idempotency-Keys, the oldest first, as many as with
// an entry of one command.
func (m *model) forgetIdem() {
	var due []modelIdemKey
	for k, i := range m.idem {
		if i.until <= m.time {
			due = append(due, k)
		}
	}
	slices.SortFunc(due, func(a, b modelIdemKey) int {
		return cmp.Or(cmp.Compare(m.idem[a].until, m.idem[b].until), cmp.Compare(a.scope, b.scope), bytes.Compare(a.key[:], b.key[:]))
	})
	for _, k := range due[:min(len(due), forgetMin+2)] {
		delete(m.idem, k)
	}
}

// ownsResults reports whether a scope of Idempotency-Keys has a quota.
func (m *model) ownsResults(scope string) bool {
	return m.level >= Level3 && (scope == anonymous || m.accounts[scope] != nil)
}

// resultsFull reports whether an account has as many answers under Idempotency-Keys as its
// quotas allow references.
func (m *model) resultsFull(scope string) bool {
	quota, own := m.settings.AnonymousQuotaBytes, true
	if a := m.accounts[scope]; a != nil {
		quota, own = a.quota, a.quota > 0
	}
	n := m.usage(scope, classFree).Results
	return quota > 0 && n*1024 >= quota || !own && m.settings.FreeQuotaBytes > 0 && n*1024 >= m.settings.FreeQuotaBytes
}

// accountOf returns the id of the account with an e-mail address, or "".
func (m *model) accountOf(email string) string {
	for id, a := range m.accounts {
		if a.email == strings.ToLower(email) {
			return id
		}
	}
	return ""
}

func (m *model) admitted(h Header, c Command) modelResult {
	if h.NotAfter != 0 && m.time > h.NotAfter {
		return modelResult{code: "too_late"}
	}
	if h.Actor.Key != "" {
		k := m.keys[h.Actor.Key]
		switch {
		case k == nil || k.account != h.Actor.Account:
			return modelResult{code: "auth_invalid"}
		case k.revoked:
			return modelResult{code: "auth_revoked"}
		case k.expires != 0 && k.expires <= m.time:
			return modelResult{code: "auth_expired"}
		case m.accounts[k.account].disabled:
			return modelResult{code: "account_disabled"}
		}
	}
	if h.Idem == nil {
		return m.carryOut(h, c)
	}
	k := modelIdemKey{h.Idem.Scope, h.Idem.Key}
	if known, ok := m.idem[k]; ok && known.until > m.time {
		if known.typ != commandSpec(c).typ || known.fingerprint != h.Idem.Fingerprint {
			return modelResult{code: "idempotency_conflict"}
		}
		known.result.replayed = true
		return known.result
	}
	if m.ownsResults(h.Idem.Scope) && m.resultsFull(h.Idem.Scope) {
		return modelResult{code: "insufficient_storage"}
	}
	a := m.carryOut(h, c)
	if a.code == "" {
		m.idem[k] = modelIdem{counted: m.ownsResults(h.Idem.Scope), result: a, fingerprint: h.Idem.Fingerprint, typ: commandSpec(c).typ, until: m.time + idemKept}
	}
	return a
}

func (m *model) carryOut(h Header, c Command) modelResult {
	switch c := c.(type) {
	case CreateAccount:
		switch {
		case m.accountOf(c.Email) != "":
			return modelResult{code: "email_taken"}
		case m.accounts[c.ID] != nil, !m.post(c.EntryID, c.BalanceCents):
			return modelResult{code: "id_taken"}
		}
		if c.BalanceCents > 0 {
			m.happens(ActivityDeposit, c.BalanceCents)
		}
		a := &modelAccount{email: c.Email, balance: c.BalanceCents, deposited: c.BalanceCents}
		m.accounts[c.ID] = a
		return modelResult{value: Account{ID: c.ID, Email: c.Email, BalanceCents: c.BalanceCents, DepositedCents: m.total(a), Created: m.time}}
	case UpdateAccount:
		a := m.accounts[c.ID]
		if a == nil {
			return modelResult{code: "not_found"}
		}
		a.disabled, a.quota = *c.Disabled, *c.QuotaBytes
		return modelResult{}
	case Deposit:
		return m.deposit(c)
	case CreateKey:
		switch {
		case m.accounts[c.Account] == nil:
			return modelResult{code: "not_found"}
		case m.keys[c.ID] != nil:
			return modelResult{code: "id_taken"}
		}
		m.keys[c.ID] = &modelKey{account: c.Account, expires: m.time/1000*1000 + int64(c.Days)*dayMillis}
		if m.level >= Level2 {
			m.keys[c.ID].creator = h.Actor.Key
		}
		return modelResult{}
	case RevokeKey:
		k := m.keys[c.ID]
		if k == nil || k.account != c.Account || k.revoked && k.expires != 0 && k.expires <= m.time {
			return modelResult{code: "not_found"}
		}
		k.revoked = true
		return modelResult{}
	case RenameKey:
		k := m.keys[c.ID]
		if k == nil || k.account != c.Account || k.revoked {
			return modelResult{code: "not_found"}
		}
		k.name = c.Name
		return modelResult{}
	case CommitUpload:
		return m.upload(h, c)
	case Extend:
		return m.extend(c)
	case DeleteReference:
		return m.remove(h, c)
	case BlockContent:
		m.block(c)
		return modelResult{value: BlockResult{CID: c.CID, Blocked: c.Block}}
	case Condemn:
		return m.condemn(c)
	case DropCondemned:
		return m.dropCondemned(c)
	case Sweep:
		return m.sweep(c)
	case SetSettings:
		was := m.settings
		m.settings.PriceCentsPerGiB, m.settings.AnonymousQuotaBytes = *c.Patch.PriceCentsPerGiB, *c.Patch.AnonymousQuotaBytes
		if m.settings.DeletionGraceSeconds != *c.Patch.DeletionGraceSeconds {
			m.settings.DeletionGraceSeconds, m.changed = *c.Patch.DeletionGraceSeconds, m.time
		}
		assignIfSet(&m.settings.FreeQuotaBytes, c.Patch.FreeQuotaBytes)
		assignIfSet(&m.settings.HideAfterReports, c.Patch.HideAfterReports)
		if m.settled && !reflect.DeepEqual(was, m.settings) {
			m.happens(ActivitySettings, 0)
		}
		m.settled = true
		return modelResult{value: m.settings}
	case Tick:
		return modelResult{value: none{}}
	case RaiseLevel:
		m.level = max(m.level, c.Level)
		m.limits = m.level >= Level2
		return modelResult{value: m.level}
	case BlockDestination, AddReport, DismissReports:
		return m.carryOutReport(c)
	}
	return m.carryOutPaste(c)
}

func (m *model) deposit(c Deposit) modelResult {
	if old, ok := m.deposits[c.Reference]; ok {
		if old.Account != c.Account || old.AmountCents != c.AmountCents {
			return modelResult{code: "idempotency_conflict"}
		}
		return modelResult{value: old}
	}
	a := m.accounts[c.Account]
	if a == nil {
		return modelResult{code: "not_found"}
	}
	if !m.post(c.EntryID, c.AmountCents) {
		return modelResult{code: "id_taken"}
	}
	m.happens(ActivityDeposit, c.AmountCents)
	a.balance += c.AmountCents
	a.deposited += c.AmountCents
	r := DepositResult{
		EntryID: c.EntryID, Account: c.Account, AmountCents: c.AmountCents, BalanceAfterCents: a.balance,
		Reference: c.Reference, Created: m.time,
	}
	m.deposits[c.Reference] = r
	return modelResult{value: r}
}

// total returns the sum of deposits that the record of an account has.
func (m *model) total(a *modelAccount) int64 {
	if !m.limits {
		return 0
	}
	return a.deposited
}

// post uses up an id of the ledger, and reports whether it was free. A command
// that is repeated after its result was dropped finds the id taken, so nobody
// pays twice.
func (m *model) post(id string, cents int64) bool {
	if cents == 0 {
		return true
	}
	taken := m.entries[id]
	m.entries[id] = true
	return !taken
}

// used returns the counter for the bytes of an account.
func (m *model) used(account string) *int64 {
	if account == anonymous {
		return &m.unpaid
	}
	return &m.accounts[account].used
}

func stored(cid storage.CID) int64 {
	if cid.Inline() {
		return 0
	}
	return cid.Size()
}

func (m *model) upload(h Header, c CommitUpload) modelResult {
	price := int64(0)
	a := &modelAccount{}
	if c.Account != anonymous {
		if a = m.accounts[c.Account]; a == nil {
			return modelResult{code: "not_found"}
		}
		price = m.settings.PriceCentsPerGiB
	} else if h.Actor.Key != "" {
		return modelResult{code: "not_own_account"}
	}
	switch {
	case m.blob(c.CID).blocked:
		return modelResult{code: "content_blocked"}
	case !m.proved(c.CID, c.Receipts):
		return modelResult{code: "not_enough_replicas"}
	}
	key := modelRef{c.CID, refUpload, c.Account}
	old, held := m.refs[key]
	now := m.time / 1000 * 1000
	next, days := refRecord{Uploaded: now, Expires: now + int64(c.Days)*dayMillis}, int64(c.Days)
	live := held && old.Expires > m.time
	if live {
		for days = 0; old.Expires+(days+1)*dayMillis <= next.Expires; {
			days++
		}
		next = refRecord{Uploaded: old.Uploaded, Expires: old.Expires + days*dayMillis}
	} else if m.limits && a.lastUpload >= now {
		next.Uploaded = a.lastUpload + 1
	}
	cost := PriceCents(c.CID.Size(), int(days), price)
	switch {
	case cost > a.balance:
		return modelResult{code: "insufficient_balance"}
	case !held && m.full(c.Account, c.CID, cost == 0):
		return modelResult{code: "insufficient_storage"}
	case !m.post(c.EntryID, cost):
		return modelResult{code: "id_taken"}
	}
	a.balance -= cost
	if !live && m.limits {
		a.lastUpload = next.Uploaded
	}
	if !held {
		*m.used(c.Account) += stored(c.CID)
	}
	m.refer(key, next, cost)
	return modelResult{value: UploadResult{
		CID: c.CID, CostCents: cost, BalanceCents: a.balance, Existing: live, Uploaded: next.Uploaded, Expires: next.Expires,
	}}
}

// refer writes a reference that costs cents.
func (m *model) refer(key modelRef, r refRecord, cents int64) {
	old, held := m.refs[key]
	r.Class = old.Class
	if !held && m.limits {
		r.Class = classFree
	}
	if r.Class == classFree && cents > 0 {
		r.Class = classPaid
	}
	m.refs[key] = r
	b := m.seen(key.cid)
	b.dead, b.condemnedAt, b.deleted = 0, 0, deletedBy{}
}

// account returns the account that a reference counts for.
func (m *model) account(key modelRef) string {
	if key.kind == refPaste {
		return m.pastes[key.holder].Account
	}
	return key.holder
}

// usage returns what an account has of a class.
func (m *model) usage(account string, class usageClass) (u Usage) {
	for k, r := range m.refs {
		if r.Class == class && m.account(k) == account {
			u.References++
			u.Bytes += stored(k.cid)
		}
	}
	for cid, b := range m.blobs {
		if b.deleted == (deletedBy{Account: account, Class: class}) {
			u.Deleted++
			u.DeletedBytes += stored(cid)
		}
	}
	if class != classFree {
		return u
	}
	for _, l := range m.links {
		if l.Account == account {
			u.References += l.References
		}
	}
	for k, i := range m.idem {
		if k.scope == account && i.counted {
			u.Results++
		}
	}
	return u
}

// full reports whether an account has no room for new content.
func (m *model) full(account string, cid storage.CID, free bool) bool {
	return m.exceedsQuota(account, stored(cid), 1, free)
}

// exceedsQuota reports whether an account has no room for size bytes with a number of
// references.
func (m *model) exceedsQuota(account string, size, more int64, free bool) bool {
	quota, own := m.settings.AnonymousQuotaBytes, true
	if a := m.accounts[account]; a != nil {
		quota, own = a.quota, a.quota > 0
	}
	paid, unpaid := m.usage(account, classPaid), m.usage(account, classFree)
	exceeds := func(quota, used, references, deleted, deletedBytes int64) bool {
		if quota == 0 {
			return false
		}
		if size > 0 && (used+size > quota || m.limits && deletedBytes > quota) {
			return true
		}
		return m.limits && ((references+more-1)*1024 >= quota || (deleted-1)*1024 >= quota)
	}
	return exceeds(quota, *m.used(account), paid.References+unpaid.References, paid.Deleted+unpaid.Deleted, paid.DeletedBytes+unpaid.DeletedBytes) ||
		free && !own && exceeds(m.settings.FreeQuotaBytes, unpaid.Bytes, unpaid.References, unpaid.Deleted, unpaid.DeletedBytes)
}

// proved reports whether receipts count. All receipts of a command are alike.
func (m *model) proved(cid storage.CID, all []storage.Receipt) bool {
	return cid.Inline() || len(all) > 0 && all[0].Time >= max(m.changed, m.time-min(15*minute, m.grace()/2)) &&
		all[0].Generation >= max(m.floor, m.blob(cid).condemned)
}

func (m *model) extend(c Extend) modelResult {
	key := modelRef{c.CID, refUpload, c.Account}
	r, held := m.refs[key]
	if !held || r.Expires <= m.time || m.blob(c.CID).blocked || c.Account == anonymous {
		return modelResult{code: "not_found"}
	}
	r.Expires += int64(c.Days) * dayMillis
	if r.Expires > m.time+36500*dayMillis {
		return modelResult{code: "invalid_parameter"}
	}
	a := m.accounts[c.Account]
	cost := PriceCents(c.CID.Size(), c.Days, m.settings.PriceCentsPerGiB)
	if cost > a.balance {
		return modelResult{code: "insufficient_balance"}
	}
	if !m.post(c.EntryID, cost) {
		return modelResult{code: "id_taken"}
	}
	a.balance -= cost
	m.refer(key, r, cost)
	return modelResult{value: ExtendResult{CID: c.CID, CostCents: cost, BalanceCents: a.balance, Expires: r.Expires, Days: c.Days}}
}

func (m *model) remove(h Header, c DeleteReference) modelResult {
	if c.Account == anonymous && h.Actor.Key != "" {
		return modelResult{code: "not_own_account"}
	}
	key := modelRef{c.CID, refUpload, c.Account}
	if r, held := m.refs[key]; !held || r.Expires <= m.time {
		return modelResult{code: "not_found"}
	}
	m.drop(key)
	exists := c.CID.Inline()
	for k, r := range m.refs {
		exists = exists || k.cid == c.CID && k.kind == refUpload && r.Expires > m.time
	}
	return modelResult{value: DeleteResult{CID: c.CID, Exists: exists}}
}

func (m *model) drop(key modelRef) {
	account, class := m.account(key), m.refs[key].Class
	delete(m.refs, key)
	if key.kind == refPaste {
		m.forgetPaste(key.holder)
	}
	*m.used(account) -= stored(key.cid)
	b := m.blobs[key.cid]
	if m.references(key.cid) > 0 {
		return
	}
	if class != classNone {
		b.deleted = deletedBy{Account: account, Class: class}
	}
	if b.dead == 0 {
		b.dead = m.time
	}
}

func (m *model) grace() int64 { return m.settings.DeletionGraceSeconds * 1000 }

// blob returns the record of a CID for reading.
func (m *model) blob(cid storage.CID) modelBlob {
	if b := m.blobs[cid]; b != nil {
		return *b
	}
	return modelBlob{}
}

// seen returns the record of a CID, and makes it if there is none.
func (m *model) seen(cid storage.CID) *modelBlob {
	if m.blobs[cid] == nil {
		m.blobs[cid] = &modelBlob{}
	}
	return m.blobs[cid]
}

func (m *model) references(cid storage.CID) (n int) {
	for k := range m.refs {
		if k.cid == cid {
			n++
		}
	}
	return n
}

func (m *model) block(c BlockContent) {
	_, known := m.blobs[c.CID]
	b := m.seen(c.CID)
	m.happens(map[bool]string{true: ActivityTakedown, false: ActivityAllowed}[c.Block], 0)
	was, waiting := b.blocked, b.dead != 0
	b.blocked = c.Block
	switch {
	case !known, c.Block && !was && !waiting && m.references(c.CID) > 0:
		b.dead = m.time
	case !c.Block && was && m.references(c.CID) > 0:
		b.dead = 0
	case !c.Block && was && !waiting:
		b.condemnedAt = m.time
	}
	if c.Block {
		b.condemnedAt = 0
	}
}

func (m *model) condemn(c Condemn) modelResult {
	var res CondemnResult
	for _, cid := range c.CIDs {
		b := m.blobs[cid]
		if b == nil || b.dead == 0 || m.time < b.dead+m.grace() {
			continue
		}
		for k := range m.refs { // only if it was taken down
			if k.cid == cid {
				m.drop(k)
				res.Dropped++
			}
		}
		b.dead, b.condemned, b.deleted = 0, m.index, deletedBy{}
		if !b.blocked {
			b.condemnedAt = m.time
		}
		res.Condemned++
	}
	return modelResult{value: res}
}

func (m *model) dropCondemned(c DropCondemned) modelResult {
	var due []storage.CID
	for cid, b := range m.blobs {
		if b.condemnedAt != 0 && b.condemnedAt+2*m.grace() <= m.time {
			due = append(due, cid)
		}
	}
	slices.SortFunc(due, func(a, b storage.CID) int {
		return cmp.Or(cmp.Compare(m.blobs[a].condemnedAt, m.blobs[b].condemnedAt), a.Compare(b))
	})
	more := len(due) > c.Limit
	due = due[:min(len(due), c.Limit)]
	for _, cid := range due {
		m.floor = max(m.floor, m.blobs[cid].condemned)
		delete(m.blobs, cid)
	}
	return modelResult{value: DropResult{Dropped: len(due), More: more}}
}

func (m *model) sweep(c Sweep) modelResult {
	var due []modelRef
	for k, r := range m.refs {
		if r.Expires <= m.time {
			due = append(due, k)
		}
	}
	binary := func(cid storage.CID) []byte {
		b, _ := cid.AppendBinary(nil) // never fails
		return b
	}
	slices.SortFunc(due, func(a, b modelRef) int {
		return cmp.Or(
			cmp.Compare(m.refs[a].Expires, m.refs[b].Expires), bytes.Compare(binary(a.cid), binary(b.cid)),
			cmp.Compare(a.kind, b.kind), cmp.Compare(a.holder, b.holder),
		)
	})
	more := len(due) > c.Limit
	due = due[:min(len(due), c.Limit)]
	for _, k := range due {
		m.drop(k)
	}
	removed := len(due) + m.sweepOthers(c.Limit-len(due))
	return modelResult{value: SweepResult{Removed: removed, More: more || len(m.due()) > 0}}
}

// script makes commands that often affect the same things: it uses few accounts
// and little content.
type script struct {
	pick func(n int) int // 0 to n-1
	w    *world
	sent []sentCommand

	pastes, links int  // number of ids drawn
	token         byte // of the last key request
	reported      Item // that the last report was about
}

type sentCommand struct {
	h Header
	c Command
}

var (
	scriptSizes = []int64{10, 64, 65, 1000, gib, 100 * gib}
	// A quota of 3000 bytes allows three references.
	scriptQuotas = []int64{0, 3000, gib, 2 * gib}
	scriptSteps  = []int64{0, 0, 1, 1000, 61_001, 8 * minute, dayMillis, 9 * dayMillis}
)

func (s *script) account() string {
	return []string{"acc0", "acc1", "acc2", "acc3", anonymous}[s.pick(5)]
}

func (s *script) cid() storage.CID {
	return sized(scriptSizes[s.pick(len(scriptSizes))], byte(s.pick(2)))
}

func (s *script) quota() int64 { return scriptQuotas[s.pick(len(scriptQuotas))] }

func (s *script) entryID() string { return fmt.Sprintf("entry-%d", s.w.ids+1) }

// next returns a header and a command. Sometimes it repeats an earlier command,
// under its request id or only under the client's Idempotency-Key.
func (s *script) next() (Header, Command) {
	s.w.now += scriptSteps[s.pick(len(scriptSteps))]
	if len(s.sent) > 0 && s.pick(8) == 0 {
		again := s.sent[s.pick(len(s.sent))]
		return again.h, again.c
	}
	h := Header{ID: s.w.nextID()}
	if s.pick(3) == 0 {
		h.NotAfter = s.w.now + minute
	}
	account := s.account()
	if s.pick(6) == 5 {
		h.Actor = Actor{Account: account, Key: fmt.Sprintf("key%d", s.pick(6))}
	}
	if s.pick(3) == 0 {
		h.Idem = &Idempotency{Scope: account, Key: [32]byte{byte(s.pick(4))}, Fingerprint: [32]byte{byte(s.pick(2))}}
	}
	c := s.command(account)
	s.sent = append(s.sent, sentCommand{h, c})
	return h, c
}

func (s *script) command(account string) Command {
	switch s.pick(36) {
	case 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31:
		return s.pasteCommand(account)
	case 18:
		return RaiseLevel{Level: []Level{Level2, Level3}[s.pick(2)], Members: []storage.NodeID{"n1", "n2", "n3"}}
	case 19, 32, 33, 34, 35:
		return s.reportCommand()
	case 16:
		return Condemn{CIDs: []storage.CID{s.cid(), s.cid(), s.cid()}}
	case 17:
		return DropCondemned{Limit: 1 + s.pick(3)}
	case 0, 1:
		id := fmt.Sprintf("acc%d", s.pick(4))
		return CreateAccount{ID: id, Email: id + "@example.org", BalanceCents: int64(s.pick(3)), EntryID: s.entryID()}
	case 2:
		return UpdateAccount{ID: account, Disabled: new(s.pick(4) == 0), QuotaBytes: new(s.quota())}
	case 3, 4:
		return Deposit{
			EntryID: s.entryID(), Account: account, AmountCents: int64(1 + 100*s.pick(4)), Reference: fmt.Sprintf("wire %d", s.pick(8)),
		}
	case 5:
		n := s.pick(3)
		return CreateKey{ID: fmt.Sprintf("key%d", n), Account: account, API: "hashbin", Hash: [32]byte{byte(n)}, Days: 1 + s.pick(20)}
	case 6:
		if s.w.f.Level() >= Level2 && s.pick(3) == 0 {
			return RenameKey{Account: account, ID: fmt.Sprintf("key%d", s.pick(6)), Name: fmt.Sprintf("name %d", s.pick(3))}
		}
		return RevokeKey{Account: account, ID: fmt.Sprintf("key%d", s.pick(6))}
	case 7:
		return Extend{Account: account, CID: s.cid(), Days: 1 + s.pick(100), EntryID: s.entryID()}
	case 8:
		return DeleteReference{Account: account, CID: s.cid()}
	case 9:
		return Sweep{Limit: 1 + s.pick(4)}
	case 10:
		return BlockContent{CID: s.cid(), Block: s.pick(3) == 0}
	case 11:
		c := SetSettings{Patch: SettingsPatch{
			PriceCentsPerGiB: new(int64(s.pick(5))), AnonymousQuotaBytes: new(s.quota()),
			DeletionGraceSeconds: new([]int64{60, 60, 3600, 86400}[s.pick(4)]),
		}}
		if s.w.f.Level() >= Level2 {
			c.Patch.FreeQuotaBytes, c.Patch.HideAfterReports = new(s.quota()), new([]int64{2, 2, 3, 0}[s.pick(4)])
		}
		return c
	case 12:
		return Tick{}
	case 13:
		if s.pick(4) == 0 { // seldom, so that much happens below the level
			return s.w.raise([]Level{Level2, Level3}[s.pick(2)])
		}
	}
	c := CommitUpload{Account: account, CID: s.cid(), Days: 1 + s.pick(40), EntryID: s.entryID()}
	c.Receipts = s.receipts(c.CID)
	return c
}

func (s *script) receipts(cid storage.CID) (all []storage.Receipt) {
	if cid.Inline() || s.pick(8) == 0 {
		return nil
	}
	generation := uint64(len(s.w.log) - min(len(s.w.log)-1, s.pick(4)*s.pick(8))) // some are older than a Condemn
	for _, id := range []storage.NodeID{"n1", "n2"} {
		all = append(all, storage.Receipt{Node: id, Incarnation: 1, CID: cid, Generation: generation, Time: s.w.now})
	}
	return all
}

// TestModel checks that the metadata answers as the model predicts and has the same contents, and
// that an audit finds no problem (invariants I5, I6, I7, I8, I10).
func TestModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		w, done := modelWorld(t, rt)
		defer done()
		m := newModel()
		m.index = uint64(len(w.log))
		for _, l := range w.log { // the commands that made the ring have stored results, too
			m.remember(RequestID{7: byte(l.Index)}, modelResult{}, testStart)
		}
		s := &script{w: w, pick: picker(rt)}
		for range rapid.IntRange(10, 150).Draw(rt, "steps") {
			h, c := s.next()
			got := w.do(h, c)
			want := m.do(w.now, h, c)
			code := ""
			if got.Err != nil {
				code = got.Err.Code
			}
			if code != want.code || got.Replayed != want.replayed {
				rt.Fatalf("%T %+v under %+v: %+v (%s), want %+v", c, c, h, got, code, want)
			}
			if want.value != nil {
				equal(rt, fmt.Sprintf("%T %+v", c, c), got.Value, want.value)
			}
		}
		m.compare(t, rt, w)
	})
}

// TestDeterminism checks I10: one log gives one state, however its entries are
// batched, and even if a snapshot replaces its beginning.
func TestDeterminism(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		w, done := modelWorld(t, rt)
		defer done()
		pick := picker(rt)
		s := &script{w: w, pick: pick}
		for range rapid.IntRange(1, 40).Draw(rt, "entries") {
			var commands [][]byte
			for range pick(4) { // an entry may have no commands
				h, c := s.next()
				commands = append(commands, w.encoded(&h, c))
			}
			if err := w.f.Apply(w.append(commands...)); err != nil {
				rt.Fatal(err)
			}
		}
		want := stateHash(rt, w.f)
		applyAll := func(name string, apply func(f *FSM)) {
			f, err := Open(testDir, testOptions(vfs.NewMem()))
			if err != nil {
				rt.Fatal(err)
			}
			apply(f)
			equal(rt, name, stateHash(rt, f), want)
			if err := f.RecomputeStateHash(t.Context()); err != nil {
				rt.Error(name, err)
			}
			equal(rt, name, f.RecordCounts(), w.f.RecordCounts())
			if err := f.Close(); err != nil {
				rt.Error(err)
			}
		}
		applyAll("one batch", func(f *FSM) { f.ApplyBatch(w.log) })
		applyAll("a snapshot in between", func(f *FSM) {
			at := pick(len(w.log) + 1)
			applyInBatches(f, w.log[:at], pick)
			b := snapshotOf(rt, f)
			for i := range 3 { // entries that a failed leader has lost
				other, err := EncodeCommand(Header{ID: RequestID{0xff, byte(i)}}, CreateAccount{ID: fmt.Sprint(i), Email: fmt.Sprint(i)})
				if err != nil {
					rt.Fatal(err)
				}
				f.Apply(&raft.Log{Index: uint64(at + i + 1), Term: 1, Type: raft.LogCommand, Data: table.EncodeEntry(clock.Stamp{Running: testStart}, [][]byte{other})})
			}
			if err := restore(f, b); err != nil {
				rt.Fatal(err)
			}
			applyInBatches(f, w.log[at:], pick)
		})
	})
}

func applyInBatches(f *FSM, log []*raft.Log, pick func(int) int) {
	for len(log) > 0 {
		n := min(1+pick(7), len(log))
		f.ApplyBatch(log[:n])
		log = log[n:]
	}
}
