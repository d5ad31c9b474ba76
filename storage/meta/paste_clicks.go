package meta

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"ringbin/storage/table"
)

// AddCounts adds views of pastes and notes, clicks on short links and uses of keys,
// which nodes have counted in memory. Apply skips pastes, notes, links and keys that no
// longer exist. Applying it returns nothing.
type AddCounts struct {
	Views  []ViewCount  `cbor:"1,keyasint,omitempty"` // this and each other list has at most [CountsMax] items
	Clicks []ClickCount `cbor:"2,keyasint,omitempty"`
	Uses   []KeyUse     `cbor:"3,keyasint,omitempty"`
	Notes  []ViewCount  `cbor:"4,keyasint,omitempty"`
}

// ViewCount is a number of views of one paste or note.
type ViewCount struct {
	ID string `cbor:"1,keyasint"`
	N  int64  `cbor:"2,keyasint"`
}

// ClickCount contains the clicks on one short link on one day. If its visitors, referrers and so on
// do not fit into one ClickCount, the rest goes into further ones whose N is 0.
type ClickCount struct {
	ID        string           `cbor:"1,keyasint"`
	Day       int32            `cbor:"2,keyasint"` // days since 1970-01-01, UTC
	N         int64            `cbor:"3,keyasint"`
	Last      int64            `cbor:"4,keyasint"`           // time of the last click
	Visitors  [][8]byte        `cbor:"5,keyasint,omitempty"` // hashed with the salt of the day
	Referrers map[string]int64 `cbor:"6,keyasint,omitempty"`
	Countries map[string]int64 `cbor:"7,keyasint,omitempty"`
	Browsers  map[string]int64 `cbor:"8,keyasint,omitempty"`
}

// SetSalt proposes the salt with which the visitors of a day are hashed. Only the first
// SetSalt for a day takes effect, so that all nodes use the same salt. Applying it
// returns the [Salt] of the first one.
type SetSalt struct {
	Day  int32    `cbor:"1,keyasint"`
	Salt [32]byte `cbor:"2,keyasint"`
}

// Salt is the secret with which one day's visitors of short links are hashed. It is erased together
// with their hashes.
type Salt struct {
	Day  int32    `cbor:"1,keyasint"`
	Salt [32]byte `cbor:"2,keyasint"`
}

// Limits on the counting of views and clicks.
const (
	// CountsMax is the maximum length of each list in an [AddCounts] command. The encoded command must also
	// fit into [CommandMax] bytes.
	CountsMax = 1000

	countMax    = 1 << 32 // largest count in one ViewCount or ClickCount
	visitorsMax = 100_000 // different visitors that are counted for each short link and day
	namesMax    = 256     // different referrers, countries or browsers that are counted for each short link and day
	nameMax     = 255     // bytes in the name of a referrer, country or browser
)

// Kinds of names by which the clicks on a short link are broken down: referrer, country and browser.
const (
	nameReferrer byte = 'r'
	nameCountry  byte = 'c'
	nameBrowser  byte = 'b'
)

var nameSorts = [...]byte{nameReferrer, nameCountry, nameBrowser}

// dayRecord contains the clicks on a short link on one day. The clicks for each
// referrer, country and browser are in separate rows.
type dayRecord struct {
	Clicks   int64                 `cbor:"1,keyasint"`
	Visitors int64                 `cbor:"2,keyasint,omitempty"` // number of different visitors, up to visitorsMax
	Names    [len(nameSorts)]int64 `cbor:"3,keyasint"`           // number of different referrers, countries and browsers, each up to namesMax
}

func epochDay(ms int64) int32 { return int32(ms / dayMillis) }

// visitorErasureTime returns when a day's visitor hashes, and the salt used to compute them, may be erased. That is 24
// hours after the day ends, when nodes have stopped sending clicks for it. [Sweep] commands then have another day to
// erase them.
func visitorErasureTime(day int32) int64 { return (int64(day) + 2) * dayMillis }

// isDayCountable reports whether clicks may be counted for a day. It accepts the next day,
// because the clocks of nodes differ, but no later one.
func (t *tx) isDayCountable(day int32) bool { return day >= 0 && day <= epochDay(t.now.Date)+1 }

func linkDayKey(link string, day int32) keyBuilder { return key(tableClicks).str(link).day(day) }

func saltKey(day int32) []byte { return key(tableSalts).day(day) }

func dayID(day int32) []byte { return keyBuilder(nil).day(day) }

func (t *tx) addCounts(_ Header, c AddCounts) none {
	refuseInvalidIf(max(len(c.Views), len(c.Clicks), len(c.Uses), len(c.Notes)) > CountsMax, "counts", "at most 1000 of each sort")
	for _, v := range c.Views {
		t.addViews(v)
	}
	for _, v := range c.Notes {
		t.addNoteViews(v)
	}
	for _, k := range c.Clicks {
		t.addClicks(k)
	}
	t.recordKeyUses(c.Uses)
	return none{}
}

// addClicks adds clicks to a short link that has not expired.
func (t *tx) addClicks(c ClickCount) {
	l, ok := t.findLiveLink(c.ID)
	if !ok || c.N < 0 || c.N > countMax || !t.isDayCountable(c.Day) {
		return
	}
	d, known := table.Get[dayRecord](t, linkDayKey(c.ID, c.Day))
	if !known && c.N == 0 {
		return
	}
	t.addVisitors(&d, c)
	t.addClickBreakdowns(&d, c)
	d.Clicks += c.N
	l.Clicks += c.N
	l.LastClick = max(l.LastClick, c.Last)
	table.Put(t, linkDayKey(c.ID, c.Day), d)
	table.Put(t, linkKey(l.ID), l)
}

// addVisitors counts the visitors in c that have not clicked this link on this day before. It does nothing once the
// day's visitor hashes may have been erased, because it could not recognize repeat visitors.
func (t *tx) addVisitors(d *dayRecord, c ClickCount) {
	if len(c.Visitors) == 0 || t.now.Settled >= visitorErasureTime(c.Day) {
		return
	}
	for _, v := range c.Visitors {
		k := key(tableVisitors).day(c.Day).str(c.ID).raw(v[:])
		seen := table.Has(t, k)
		if seen || d.Visitors >= visitorsMax {
			continue
		}
		d.Visitors++
		t.Set(k, nil)
	}
	t.scheduleRemoval(visitorErasureTime(c.Day), dueDay, dayID(c.Day))
}

// addClickBreakdowns adds the clicks in c to the day's counters for each referrer, country and browser. It counts at
// most namesMax different referrers a day and ignores further ones; the same goes for countries and browsers.
func (t *tx) addClickBreakdowns(d *dayRecord, c ClickCount) {
	for i, names := range [len(nameSorts)]map[string]int64{c.Referrers, c.Countries, c.Browsers} {
		for _, name := range slices.Sorted(maps.Keys(names)) {
			n := names[name]
			if name == "" || len(name) > nameMax || n < 1 || n > countMax {
				continue
			}
			k := linkDayKey(c.ID, c.Day).byte(nameSorts[i]).raw([]byte(name))
			sum, known := table.Get[int64](t, k)
			if !known {
				if d.Names[i] >= namesMax {
					continue
				}
				d.Names[i]++
			}
			table.Put(t, k, sum+n)
		}
	}
}

func (t *tx) setSalt(_ Header, c SetSalt) Salt {
	refuseInvalidIf(!t.isDayCountable(c.Day) || t.now.Settled >= visitorErasureTime(c.Day), "day", "one of now")
	s, known := table.Get[Salt](t, saltKey(c.Day))
	if known {
		return s
	}
	s = Salt(c)
	table.Put(t, saltKey(c.Day), s)
	t.scheduleRemoval(visitorErasureTime(c.Day), dueDay, dayID(c.Day))
	return s
}

// LinkDay contains the clicks on a short link on one day.
type LinkDay struct {
	Day       int32 // days since 1970-01-01, UTC
	Clicks    int64
	Visitors  int64 // number of different visitors, up to 100,000
	Referrers map[string]int64
	Countries map[string]int64
	Browsers  map[string]int64
}

// LinkClicksWithin returns the days on which a short link had clicks, between from and to, both included. For the
// budget, each day and each of its names is an entry.
func (f *FSM) LinkClicksWithin(id string, from, to int32, budget Budget) (days []LinkDay, err error) {
	err = f.view("LinkClicksWithin", func(r table.Reader) {
		if _, there := links.Get(r, id); !there {
			return // the days of a deleted link are removed later
		}
		counted := readLinkDays(r, id, from, to, budget)
		for _, d := range counted {
			days = append(days, LinkDay{
				Day: d.day, Clicks: d.Clicks, Visitors: d.Visitors, Referrers: d.names[0], Countries: d.names[1], Browsers: d.names[2],
			})
		}
	})
	return days, err
}

// countedDay is the dayRecord of a day, with the clicks for each referrer, country and
// browser.
type countedDay struct {
	dayRecord
	day   int32
	names [len(nameSorts)]map[string]int64
}

func readLinkDays(r table.Reader, link string, from, to int32, budget Budget) (days []countedDay) {
	if from = max(from, 0); to < from {
		return nil
	}
	table.ScanRange(r, linkDayKey(link, from), table.PrefixEnd(linkDayKey(link, to)), func(k, v []byte) bool {
		day, sort, name := splitClickKey(link, k)
		if !budget.accepts(len(name)) {
			return false
		}
		if sort < 0 {
			d := countedDay{day: day, dayRecord: table.Decode[dayRecord](k, v)}
			for i := range d.names {
				d.names[i] = map[string]int64{}
			}
			days = append(days, d)
			return true
		}
		if len(days) == 0 || days[len(days)-1].day != day {
			table.AbortDamaged("key %x of a day that is not there", k)
		}
		days[len(days)-1].names[sort][name] = table.Decode[int64](k, v)
		return true
	})
	return days
}

// splitClickKey parses a database key of tableClicks. `sort` is an index into nameSorts, and tells whether `name` is a
// referrer, country or browser. It is -1 for the key of the day's totals (a dayRecord).
func splitClickKey(link string, k []byte) (day int32, sort int, name string) {
	rest := k[1+len(link)+1:]
	if len(rest) == 4 {
		return int32(binary.BigEndian.Uint32(rest)), -1, ""
	}
	if len(rest) > 5 {
		if sort = bytes.IndexByte(nameSorts[:], rest[4]); sort >= 0 {
			return int32(binary.BigEndian.Uint32(rest)), sort, string(rest[5:])
		}
	}
	table.AbortDamaged("key %x", k)
	return 0, 0, ""
}

// VisitorSalt returns the secret with which a day's visitors of short links are hashed. found is false if the day never
// had a salt, or if it was erased.
func (f *FSM) VisitorSalt(day int32) (salt [32]byte, found bool, err error) {
	err = f.view("VisitorSalt", func(r table.Reader) {
		s, ok := table.Get[Salt](r, saltKey(day))
		salt, found = s.Salt, ok
	})
	return salt, found, err
}
