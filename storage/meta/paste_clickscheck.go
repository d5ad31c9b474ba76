package meta

import (
	"bytes"
	"encoding/binary"
	"math"

	"ringbin/storage/table"
)

// checkClicks checks each short link's counters: total clicks, the numbers of referrers, countries and
// browsers, and the visitors that are not erased yet.
func (c *check) checkClicks() {
	now := readTimes(c.r)
	var rows int64
	forEachRecord(c, tableLinks, func(_ []byte, l Link) {
		n := c.checkLinkDays(l, now.Settled)
		rows += n
	})
	// Also count the rows of deleted links, whose removal is scheduled.
	table.Scan(c.r, []byte{tableDue}, func(k, _ []byte) bool {
		_, kind, id := splitScheduledRemovalKey(k)
		if kind != dueClicks {
			return true // not a removal of clicks; check.checkRemovals checks the row
		}
		n := c.countRows(key(tableClicks).str(string(id)))
		rows += n
		return true
	})
	c.expectRowCount(tableClicks, rows, "the table of clicks")
	c.checkVisitors()
	c.checkSalts()
}

// checkLinkDays checks the daily click counters of a short link, and returns how many rows they take in tableClicks.
func (c *check) checkLinkDays(l Link, now int64) (rows int64) {
	var days []countedDay
	if err := table.Try(func() { days = readLinkDays(c.r, l.ID, 0, math.MaxInt32, nil) }); err != nil {
		c.reportProblem("short link %s: %v", l.ID, err)
		return 0
	}
	var clicks int64
	for _, d := range days {
		clicks += d.Clicks
		rows++
		for i, names := range d.names {
			rows += int64(len(names))
			if int64(len(names)) != d.Names[i] {
				c.reportProblem("day %d of short link %s counts %d names of sort %c and has %d", d.day, l.ID, d.Names[i], nameSorts[i], len(names))
			}
		}
		if now >= visitorErasureTime(d.day) {
			continue
		}
		n := c.countRows(key(tableVisitors).day(d.day).str(l.ID))
		if n != d.Visitors {
			c.reportProblem("day %d of short link %s counts %d visitors and has %d", d.day, l.ID, d.Visitors, n)
		}
	}
	if clicks != l.Clicks {
		c.reportProblem("short link %s counts %d clicks, its days %d", l.ID, l.Clicks, clicks)
	}
	return rows
}

// countRows returns the number of rows under a prefix.
func (c *check) countRows(prefix []byte) (n int64) {
	table.Scan(c.r, prefix, func(_, _ []byte) bool {
		n++
		return true
	})
	return n
}

// checkVisitors checks that the erasure of each visitor's hash is scheduled, and that the
// link has a dayRecord for that day.
func (c *check) checkVisitors() {
	var last []byte
	table.Scan(c.r, []byte{tableVisitors}, func(k, _ []byte) bool {
		if len(k) < 1+4+1+1 || len(last) > 0 && bytes.HasPrefix(k, last) {
			return true
		}
		n := bytes.IndexByte(k[1+4:], 0)
		if n < 0 {
			c.reportProblem("key %x", k)
			return true
		}
		last = append(last[:0], k[:1+4+n+1]...)
		day, link := int32(binary.BigEndian.Uint32(k[1:])), string(k[1+4:1+4+n])
		c.expectScheduledRemoval(visitorErasureTime(day), dueDay, dayID(day), "a day with visitors")
		if _, there := links.Get(c.r, link); there {
			c.expectRow(linkDayKey(link, day), nil, "day %d of short link %s, which has visitors", day, link)
		}
		return true
	})
}

// checkSalts checks that each daily salt, which is used to hash the visitors of short links, is scheduled for erasure.
func (c *check) checkSalts() {
	forEachRecord(c, tableSalts, func(_ []byte, s Salt) {
		c.expectScheduledRemoval(visitorErasureTime(s.Day), dueDay, dayID(s.Day), "a day with a salt")
	})
}
