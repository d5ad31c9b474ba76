package counters

import (
	"net/netip"
	"os"

	"github.com/oschwald/maxminddb-golang/v2"

	"ringbin/storage"
)

// Countries finds the country of an address in a local GeoIP database. It makes no
// network requests. Without a database no country is known.
type Countries struct {
	db *maxminddb.Reader // nil if there is no database
}

// OpenGeoIP reads a GeoIP database in the MMDB format. An empty file name means that
// there is no database. OpenGeoIP returns KindInvalid, with field geoip-file, if the
// file can't be read.
func OpenGeoIP(file string) (*Countries, error) {
	c := &Countries{}
	if file == "" {
		return c, nil
	}
	// The file is read, not mapped into memory: overwriting a mapped file would
	// crash the process.
	b, err := os.ReadFile(file)
	if err == nil {
		c.db, err = maxminddb.OpenBytes(b)
	}
	if err != nil {
		return nil, &storage.Error{
			Op: "counters.OpenGeoIP", Kind: storage.KindInvalid, Field: "geoip-file", Err: err,
			Text: "geoip-file: " + file + " is not a GeoIP database (MMDB) that can be read",
		}
	}
	return c, nil
}

// countryOf returns the two-letter code of an address's country, or "" if it is unknown.
func (c *Countries) countryOf(a netip.Addr) string {
	if c.db == nil || !a.IsValid() {
		return ""
	}
	var code string
	if err := c.db.Lookup(a.Unmap().WithZone("")).DecodePath(&code, "country", "iso_code"); err != nil || len(code) != 2 {
		return ""
	}
	return code
}
