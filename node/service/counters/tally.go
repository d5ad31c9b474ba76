package counters

import (
	"crypto/hmac"
	"crypto/sha256"
	"unicode/utf8"

	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// Limits on the number of counters in one node's memory. Once a limit is reached, existing counters still
// grow, but events that would need a new counter are dropped.
const (
	talliedViewsMax    = 100_000 // pastes
	talliedClicksMax   = 20_000  // links and days
	talliedVisitorsMax = 200_000 // for all links
	talliedNamesMax    = 200_000 // referrers, countries and browsers for all links
	talliedUsesMax     = 100_000 // keys and logins, in a tally and in usesToday

	namesMax     = 64  // referrers, countries or browsers (each) for one link and day
	nameBytesMax = 253 // length of the longest host name
)

// tally holds the views, clicks and uses that were counted since the last flush began.
type tally struct {
	views    map[string]int64 // by paste
	clicks   map[clickDay]*clicked
	uses     map[string]int64 // time of the last use by key or login, in Unix milliseconds
	visitors int              // number of entries in all clicks
	names    int              // number of entries in all clicks
}

// clickDay identifies the clicks on a link on one day.
type clickDay struct {
	link string
	day  int32 // since 1970, UTC
}

// clicked holds the counts for a link on one day.
type clicked struct {
	clicks, last int64
	visitors     map[string]struct{} // addresses; they leave this node only as hashes
	referrers    map[string]int64
	countries    map[string]int64
	browsers     map[string]int64
}

func newTally() *tally {
	return &tally{views: map[string]int64{}, clicks: map[clickDay]*clicked{}, uses: map[string]int64{}}
}

// addView counts one view of a paste. It returns false if the view was dropped because the tally is full.
func (t *tally) addView(id string) bool {
	if _, known := t.views[id]; !known && len(t.views) >= talliedViewsMax {
		return false
	}
	t.views[id]++
	return true
}

// usesToday holds when each key or login was last used on one day (UTC).
type usesToday struct {
	day  int64            // since 1970
	last map[string]int64 // by key or login, in Unix milliseconds
}

// recordUse records that the key or login id was used at `now`, and reports whether that is its first use of the
// day. If the map is full, recordUse ignores a new id and returns false.
func (u *usesToday) recordUse(id string, now int64) (first bool) {
	if day := now / state.DayMillis; day != u.day {
		u.day = day
		clear(u.last)
	}
	if _, known := u.last[id]; known {
		u.last[id] = max(u.last[id], now)
		return false
	}
	if len(u.last) >= talliedUsesMax {
		return false
	}
	u.last[id] = now
	return true
}

func (t *tally) addKeyUse(key string, at int64) {
	if _, known := t.uses[key]; known || len(t.uses) < talliedUsesMax {
		t.uses[key] = max(t.uses[key], at)
	}
}

// addClick counts one click on a short link. It returns false if the click was dropped because the tally is full.
func (t *tally) addClick(at clickDay, now int64, visitor string, k Click) bool {
	c := t.linkDayCounters(at)
	if c == nil {
		return false
	}
	c.clicks++
	c.last = max(c.last, now)
	t.addVisitor(c, visitor)
	t.incrementBreakdown(&c.referrers, k.Referrer)
	t.incrementBreakdown(&c.countries, k.Country)
	t.incrementBreakdown(&c.browsers, k.Browser)
	return true
}

// linkDayCounters returns the counters for a short link on one day, and creates them if necessary. It returns nil if
// they do not exist and the tally is full.
func (t *tally) linkDayCounters(at clickDay) *clicked {
	c := t.clicks[at]
	if c == nil && len(t.clicks) < talliedClicksMax {
		c = &clicked{visitors: map[string]struct{}{}}
		t.clicks[at] = c
	}
	return c
}

func (t *tally) addVisitor(c *clicked, visitor string) {
	if _, known := c.visitors[visitor]; known || visitor == "" || t.visitors >= talliedVisitorsMax {
		return
	}
	c.visitors[visitor] = struct{}{}
	t.visitors++
}

func (t *tally) incrementBreakdown(names *map[string]int64, name string) {
	if name == "" || len(name) > nameBytesMax || !utf8.ValidString(name) {
		return
	}
	if _, known := (*names)[name]; !known {
		if len(*names) >= namesMax || t.names >= talliedNamesMax {
			return
		}
		if *names == nil {
			*names = map[string]int64{}
		}
		t.names++
	}
	(*names)[name]++
}

// toCommand returns the Raft command that writes the tally. Visitors' addresses are hashed with the
// salt of their day. They are left out if that day has no salt.
func (t *tally) toCommand(salts map[int32][32]byte) meta.AddCounts {
	var cmd meta.AddCounts
	for id, n := range t.views {
		cmd.Views = append(cmd.Views, meta.ViewCount{ID: id, N: n})
	}
	for key, at := range t.uses {
		cmd.Uses = append(cmd.Uses, meta.KeyUse{ID: key, Time: at})
	}
	for day, c := range t.clicks {
		count := meta.ClickCount{
			ID: day.link, Day: day.day, N: c.clicks, Last: c.last,
			Referrers: c.referrers, Countries: c.countries, Browsers: c.browsers,
		}
		if salt, ok := salts[day.day]; ok {
			for v := range c.visitors {
				count.Visitors = append(count.Visitors, visitorHash(salt, v))
			}
		}
		cmd.Clicks = append(cmd.Clicks, count)
	}
	return cmd
}

// visitorHash returns the salted hash that is stored in place of a visitor's IP address. Its 64 bits
// suffice to count distinct visitors. Without the salt, the hash does not reveal the address.
func visitorHash(salt [32]byte, visitor string) (h [8]byte) {
	mac := hmac.New(sha256.New, salt[:])
	_, _ = mac.Write([]byte(visitor))
	copy(h[:], mac.Sum(nil))
	return h
}
