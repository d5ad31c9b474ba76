package meta

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pgregory.net/rapid"
)

// modelPastes is the part of the model for pastes, short links, their counters
// and key requests.
type modelPastes struct {
	pastes  map[string]*Paste
	links   map[string]*Link
	issued  map[string]bool
	days    map[modelDay]*LinkDay
	visited map[modelVisitor]bool
	salts   map[int32]Salt
	pending map[[32]byte]RequestKey // by token

	removals map[modelRemoval]int // what waits for its end -> number of rows that go with it
}

type modelDay struct {
	link string
	day  int32
}

type modelVisitor struct {
	modelDay
	hash [8]byte
}

// modelRemoval identifies something that ends. Its id is a day, the first byte of a
// token, or the id of a link.
type modelRemoval struct {
	at   int64
	kind byte
	id   string
}

func newModelPastes() modelPastes {
	return modelPastes{
		pastes: map[string]*Paste{}, links: map[string]*Link{}, issued: map[string]bool{}, days: map[modelDay]*LinkDay{},
		visited: map[modelVisitor]bool{}, salts: map[int32]Salt{}, pending: map[[32]byte]RequestKey{}, removals: map[modelRemoval]int{},
	}
}

func (m *model) carryOutPaste(c Command) modelResult {
	switch c := c.(type) {
	case CreatePaste:
		return m.createPaste(c)
	case DeletePaste:
		p := m.livePaste(c.ID)
		if p == nil {
			return modelResult{code: "not_found"}
		}
		m.drop(modelRef{p.CID, refPaste, p.ID})
		return modelResult{value: *p}
	case SetPasteExpiry:
		p := m.livePaste(c.ID)
		switch {
		case p == nil || m.blob(p.CID).blocked:
			return modelResult{code: "not_found"}
		case !m.ahead(c.Expires):
			return modelResult{code: "expiry_not_future"}
		}
		p.Expires = c.Expires
		m.refer(modelRef{p.CID, refPaste, p.ID}, p.toRefRecord(), 0)
		return modelResult{value: *p}
	case CreateLink:
		return m.createLink(c)
	case DeleteLink:
		l := m.liveLink(c.ID)
		if l == nil {
			return modelResult{code: "not_found"}
		}
		m.dropLink(l)
		return modelResult{value: *l}
	case SetLinkExpiry:
		l := m.liveLink(c.ID)
		switch {
		case l == nil || m.destinations[l.Destination]:
			return modelResult{code: "not_found"}
		case !m.ahead(c.Expires):
			return modelResult{code: "expiry_not_future"}
		}
		delete(m.removals, modelRemoval{l.Expires, dueLink, l.ID})
		l.Expires = c.Expires
		m.await(l.Expires, dueLink, l.ID, 1)
		return modelResult{value: *l}
	case UpdateLink:
		l, item := m.liveLink(c.ID), Item{Kind: ItemLink, ID: c.ID}
		switch {
		case l == nil || m.destinations[l.Destination]:
			return modelResult{code: "not_found"}
		case m.destinations[*c.Destination] && *c.Destination != l.Destination:
			return modelResult{code: "content_blocked"}
		case m.reports[item] != nil && len(m.reports[item].Reports) > 0 && *c.Destination != l.Destination:
			return modelResult{code: "link_reported"}
		}
		was := l.References
		l.References = 0 // the link makes room for itself
		references := int64(len(*c.Destination)+len(*c.Title)+1023) / 1024
		if m.exceedsQuota(l.Account, 0, references, true) {
			l.References = was
			return modelResult{code: "insufficient_storage"}
		}
		if *c.Destination != l.Destination {
			delete(m.reports, item) // it was dismissed, for the old target
		}
		l.Destination, l.Title, l.References = *c.Destination, *c.Title, references
		return modelResult{value: *l}
	case AddCounts:
		m.addCounts(c)
		return modelResult{value: none{}}
	case SetSalt:
		return m.setSalt(c)
	case RequestKey:
		return m.requestKey(c)
	case RedeemToken:
		return m.redeem(c)
	}
	panic(fmt.Sprintf("the model knows no %T", c))
}

func (m *model) ahead(expires int64) bool { return expires == 0 || expires > m.time }

func (m *model) await(at int64, kind byte, id string, rows int) {
	if at != 0 {
		m.removals[modelRemoval{at, kind, id}] = rows
	}
}

func (m *model) livePaste(id string) *Paste {
	if p := m.pastes[id]; p != nil && m.ahead(p.Expires) {
		return p
	}
	return nil
}

func (m *model) liveLink(id string) *Link {
	if l := m.links[id]; l != nil && m.ahead(l.Expires) {
		return l
	}
	return nil
}

func (m *model) createPaste(c CreatePaste) modelResult {
	switch {
	case m.issued[c.ID]:
		return modelResult{code: "id_taken"}
	case !m.ahead(c.Expires):
		return modelResult{code: "expiry_not_future"}
	case c.Account != anonymous && m.accounts[c.Account] == nil:
		return modelResult{code: "not_found"}
	case m.blob(c.CID).blocked:
		return modelResult{code: "content_blocked"}
	case !m.proved(c.CID, c.Receipts):
		return modelResult{code: "not_enough_replicas"}
	case m.full(c.Account, c.CID, true):
		return modelResult{code: "insufficient_storage"}
	}
	m.issued[c.ID] = true
	p := &Paste{ID: c.ID, CID: c.CID, Account: c.Account, Created: c.Created, Expires: c.Expires, Index: m.made()}
	m.pastes[c.ID] = p
	m.refer(modelRef{c.CID, refPaste, c.ID}, p.toRefRecord(), 0)
	*m.used(c.Account) += stored(c.CID)
	if a := m.accounts[c.Account]; a != nil {
		a.pastes++
	}
	return modelResult{value: *p}
}

func (m *model) made() uint64 {
	if m.level < Level2 {
		return 0
	}
	return m.index
}

func (m *model) forgetPaste(id string) {
	if a := m.accounts[m.pastes[id].Account]; a != nil {
		a.pastes--
	}
	delete(m.pastes, id)
}

func (m *model) createLink(c CreateLink) modelResult {
	a := m.accounts[c.Account]
	switch {
	case m.issued[c.ID]:
		return modelResult{code: "id_taken"}
	case !m.ahead(c.Expires):
		return modelResult{code: "expiry_not_future"}
	case a == nil:
		return modelResult{code: "not_found"}
	case m.destinations[c.Destination]:
		return modelResult{code: "content_blocked"}
	}
	references := int64(0)
	if m.level >= Level3 {
		references = int64(len(c.Destination)+len(c.Title)+1023) / 1024
		if m.exceedsQuota(c.Account, 0, references, true) {
			return modelResult{code: "insufficient_storage"}
		}
	}
	m.issued[c.ID] = true
	a.links++
	l := &Link{ID: c.ID, Destination: c.Destination, Title: c.Title, References: references, Account: c.Account, Created: c.Created, Expires: c.Expires, Index: m.made()}
	m.links[c.ID] = l
	m.await(l.Expires, dueLink, l.ID, 1)
	return modelResult{value: *l}
}

func (m *model) dropLink(l *Link) {
	m.accounts[l.Account].links--
	delete(m.links, l.ID)
	delete(m.removals, modelRemoval{l.Expires, dueLink, l.ID})
	rows := 0
	for k, d := range m.days {
		if k.link == l.ID {
			rows += 1 + len(d.Referrers) + len(d.Browsers)
			delete(m.days, k)
		}
	}
	if rows > 0 {
		m.await(m.time, dueClicks, l.ID, rows)
	}
}

func (m *model) addCounts(c AddCounts) {
	for _, v := range c.Views {
		if p := m.livePaste(v.ID); p != nil {
			p.Views += v.N
		}
	}
	today := m.time / dayMillis
	for _, k := range c.Clicks {
		l := m.liveLink(k.ID)
		if l == nil || int64(k.Day) > today+1 {
			continue
		}
		at := modelDay{k.ID, k.Day}
		d := m.days[at]
		if d == nil {
			d = &LinkDay{Day: k.Day, Referrers: map[string]int64{}, Countries: map[string]int64{}, Browsers: map[string]int64{}}
			m.days[at] = d
		}
		d.Clicks, l.Clicks, l.LastClick = d.Clicks+k.N, l.Clicks+k.N, max(l.LastClick, k.Last)
		for name, n := range k.Referrers {
			d.Referrers[name] += n
		}
		for name, n := range k.Browsers {
			d.Browsers[name] += n
		}
		if today >= int64(k.Day)+2 {
			continue
		}
		for _, v := range k.Visitors {
			if !m.visited[modelVisitor{at, v}] {
				m.visited[modelVisitor{at, v}] = true
				d.Visitors++
				m.erasable(k.Day)
			}
		}
	}
}

// erasable adds a row to those that are erased with a day.
func (m *model) erasable(day int32) {
	end := modelRemoval{(int64(day) + 2) * dayMillis, dueDay, fmt.Sprintf("%09d", day)}
	m.removals[end]++
}

func (m *model) setSalt(c SetSalt) modelResult {
	today := m.time / dayMillis
	if int64(c.Day) > today+1 || int64(c.Day)+2 <= today {
		return modelResult{code: "invalid_parameter"}
	}
	if s, ok := m.salts[c.Day]; ok {
		return modelResult{value: s}
	}
	m.salts[c.Day] = Salt(c)
	m.erasable(c.Day)
	return modelResult{value: Salt(c)}
}

func (m *model) requestKey(c RequestKey) modelResult {
	if c.Expires <= m.time || c.Expires > m.time+7*dayMillis {
		return modelResult{code: "invalid_parameter"}
	}
	if old, taken := m.pending[c.Token]; taken && !strings.EqualFold(old.Email, c.Email) {
		return modelResult{code: "id_taken"}
	}
	for token, old := range m.pending {
		if strings.EqualFold(old.Email, c.Email) {
			m.dropRequest(token)
		}
	}
	m.pending[c.Token] = c
	m.await(c.Expires, dueKeyRequest, string(c.Token[:]), 1)
	return modelResult{value: none{}}
}

func (m *model) dropRequest(token [32]byte) {
	delete(m.removals, modelRemoval{m.pending[token].Expires, dueKeyRequest, string(token[:])})
	delete(m.pending, token)
}

func (m *model) redeem(c RedeemToken) modelResult {
	r, ok := m.pending[c.Token]
	if !ok || r.Expires <= m.time {
		return modelResult{code: "not_found"}
	}
	id := m.accountOf(r.Email)
	switch {
	case id != "" && m.accounts[id].disabled:
		return modelResult{code: "account_disabled"}
	case id == "" && m.accounts[c.Account] != nil, m.keys[c.KeyID] != nil:
		return modelResult{code: "id_taken"}
	}
	if id == "" {
		id = c.Account
		m.accounts[id] = &modelAccount{email: strings.ToLower(r.Email)}
	}
	m.keys[c.KeyID] = &modelKey{account: id}
	m.dropRequest(c.Token)
	return modelResult{}
}

// due returns what has ended, the oldest first.
func (m *model) due() (due []modelRemoval) {
	for e := range m.removals {
		if e.at <= m.time {
			due = append(due, e)
		}
	}
	slices.SortFunc(due, func(a, b modelRemoval) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.kind, b.kind), cmp.Compare(a.id, b.id))
	})
	return due
}

// sweepOthers removes up to limit rows of what has ended. The row that schedules
// an end goes with the last of its rows.
func (m *model) sweepOthers(limit int) (removed int) {
	for _, e := range m.due() {
		if removed == limit {
			break
		}
		switch e.kind {
		case dueLink:
			m.dropLink(m.links[e.id])
			removed++
			continue
		case dueKeyRequest:
			m.dropRequest([32]byte([]byte(e.id)))
			removed++
			continue
		case dueActivity:
			delete(m.removals, e)
			removed++
			continue
		}
		n := min(m.removals[e], limit-removed)
		if m.removals[e] -= n; removed+n < limit {
			delete(m.removals, e)
			n++
		}
		removed += n
	}
	return removed
}

// newer returns one of the latest ids. With fresh it usually returns a new one.
func (s *script) newer(sort string, drawn *int, fresh bool) string {
	if fresh {
		*drawn++
		return fmt.Sprintf("%s%d", sort, *drawn-s.pick(2)*s.pick(2))
	}
	return fmt.Sprintf("%s%d", sort, *drawn-s.pick(4))
}

// pasteCommand returns a command on pastes, short links or key requests.
func (s *script) pasteCommand(account string) Command {
	paste, link := s.newer("paste", &s.pastes, false), s.newer("link", &s.links, false)
	expires := []int64{0, s.w.now + 20*dayMillis, s.w.now + 60*dayMillis, s.w.now + dayMillis, s.w.now + 1000, s.w.now - 1}[s.pick(6)]
	switch s.pick(18) {
	case 0:
		return DeletePaste{ID: paste}
	case 1:
		return SetPasteExpiry{ID: paste, Expires: expires}
	case 2, 3, 12:
		return CreateLink{ID: s.newer("link", &s.links, true), Account: account, Destination: s.destination(), Title: strings.Repeat("t", 1500*s.pick(2)), Created: s.w.now, Expires: expires}
	case 4:
		return DeleteLink{ID: link}
	case 5:
		return SetLinkExpiry{ID: link, Expires: expires}
	case 6, 7, 13:
		return s.counts(paste, link)
	case 8:
		return SetSalt{Day: s.day(), Salt: [32]byte{byte(s.pick(3))}}
	case 9:
		s.token = byte(s.pick(4))
		return RequestKey{
			Email: fmt.Sprintf("%s%d@example.org", []string{"acc", "Acc"}[s.pick(2)], s.pick(4)), Token: [32]byte{s.token},
			Expires: s.w.now + []int64{7 * dayMillis, dayMillis, 0, 8 * dayMillis}[s.pick(4)],
		}
	case 10:
		return s.redeem()
	case 11, 14:
		if s.w.f.Level() >= Level3 {
			return UpdateLink{ID: link, Destination: new(s.destination()), Title: new(strings.Repeat("t", 1500*s.pick(2)))}
		}
	}
	c := CreatePaste{ID: s.newer("paste", &s.pastes, true), Account: account, CID: s.cid(), Created: s.w.now, Expires: expires}
	c.Receipts = s.receipts(c.CID)
	return c
}

func (s *script) day() int32 { return epochDay(s.w.now) - 2 + int32(s.pick(5)) }

func (s *script) counts(paste, link string) AddCounts {
	k := ClickCount{ID: link, Day: s.day(), N: int64(1 + s.pick(3)), Last: s.w.now}
	for range s.pick(4) {
		k.Visitors = append(k.Visitors, visitor(s.pick(4)))
	}
	k.Referrers = map[string]int64{}
	for range s.pick(3) {
		k.Referrers[fmt.Sprint(s.pick(3))]++
	}
	k.Browsers = map[string]int64{fmt.Sprint(s.pick(2)): k.N}
	return AddCounts{Views: []ViewCount{{ID: paste, N: int64(1 + s.pick(3))}}, Clicks: []ClickCount{k}}
}

// redeem returns the command for the latest token. It names the account that its
// e-mail address stands for.
func (s *script) redeem() RedeemToken {
	n := s.pick(3) + 3
	c := RedeemToken{Token: [32]byte{s.token}, Account: "acc0", KeyID: fmt.Sprintf("key%d", n), KeyHash: [32]byte{byte(n)}, API: "paste69"}
	if r, found, err := s.w.f.PendingKey(c.Token, s.w.f.Now()); err == nil && found {
		c.Account = strings.ToLower(r.Email[:4])
	}
	return c
}

// comparePastes compares the state of pastes, short links and key requests with
// the model.
func (m *model) comparePastes(rt *rapid.T, w *world) {
	now := w.f.Now()
	for id := range m.issued {
		got, found, err := w.f.Paste(id, now)
		p := m.livePaste(id)
		if err != nil || found != (p != nil && !m.blob(p.CID).blocked) {
			rt.Errorf("paste %s is found: %t, %v", id, found, err)
		}
		if found {
			equal(rt, "paste", got, *p)
		}
		link, found, err := w.f.Link(id, now)
		l := m.liveLink(id)
		if err != nil || found != (l != nil && !m.destinations[l.Destination]) {
			rt.Errorf("short link %s is found: %t, %v", id, found, err)
		}
		if found {
			equal(rt, "short link", link, *l)
		}
		days, err := w.f.LinkClicksWithin(id, 0, 1<<30, nil)
		if err != nil {
			rt.Error(err)
		}
		var want []LinkDay
		for k, d := range m.days {
			if k.link == id {
				want = append(want, *d)
			}
		}
		slices.SortFunc(want, func(a, b LinkDay) int { return cmp.Compare(a.Day, b.Day) })
		equal(rt, "days of "+id, days, want)
	}
	for account := range m.accounts {
		m.compareLists(rt, w, account, now)
	}
	for token, r := range m.pending {
		if _, found, err := w.f.PendingKey(token, now); err != nil || found != (r.Expires > now) {
			rt.Errorf("request %+v is found: %t, %v", r, found, err)
		}
	}
	counts := w.f.RecordCounts()
	equal(rt, "counts", []int64{counts.Pastes, counts.Links, counts.KeyRequests}, []int64{int64(len(m.pastes)), int64(len(m.links)), int64(len(m.pending))})
	equal(rt, "sweep due", w.f.IsSweepDue(now), len(m.due()) > 0 || m.expired())
	rows := 0
	for _, n := range m.removals {
		rows += min(n, 0)
	}
	equal(rt, "rows below none", rows, 0)
	equal(rt, "the queue of ends", w.rows(tableDue), len(m.removals))
}

// compareLists compares the lists of an account's pastes and short links.
func (m *model) compareLists(rt *rapid.T, w *world, account string, now int64) {
	var pastes, links []Listed
	for _, p := range m.pastes {
		if p.Account == account && m.ahead(p.Expires) && !m.blob(p.CID).blocked {
			pastes = append(pastes, Listed{ID: []byte(p.ID), Expires: p.toRefRecord().Expires, Size: p.CID.Size(), Uses: p.Views, Filename: []byte(p.Filename)})
		}
	}
	for _, l := range m.links {
		if l.Account == account && m.ahead(l.Expires) && !m.destinations[l.Destination] {
			links = append(links, Listed{ID: []byte(l.ID), Expires: cmp.Or(l.Expires, never), Uses: l.Clicks, Filename: []byte(l.Title + " " + l.Destination)})
		}
	}
	slices.SortFunc(pastes, func(a, b Listed) int {
		p, q := m.pastes[string(a.ID)], m.pastes[string(b.ID)]
		return cmp.Or(cmp.Compare(q.Created, p.Created), cmp.Compare(q.Index, p.Index), cmp.Compare(p.ID, q.ID))
	})
	slices.SortFunc(links, func(a, b Listed) int {
		p, q := m.links[string(a.ID)], m.links[string(b.ID)]
		return cmp.Or(cmp.Compare(q.Created, p.Created), cmp.Compare(q.Index, p.Index), cmp.Compare(p.ID, q.ID))
	})
	equal(rt, "pastes of "+account, listed(rt, w.f.ListPastes, account, now), pastes)
	equal(rt, "short links of "+account, listed(rt, w.f.ListLinks, account, now), links)
}

// listed returns the entries that ListPastes or ListLinks passes on.
func listed(t tester, list func(string, int64, func(Listed)) error, account string, now int64) (all []Listed) {
	t.Helper()
	err := list(account, now, func(l Listed) {
		l.ID, l.Filename = slices.Clone(l.ID), append([]byte{}, l.Filename...)
		all = append(all, l)
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func (m *model) expired() bool {
	for _, r := range m.refs {
		if r.Expires <= m.time {
			return true
		}
	}
	return false
}
