package counters

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"strings"

	"github.com/oschwald/maxminddb-golang/v2"

	"ringbin/node/optionfile"
	"ringbin/storage"
)

// Limits for a GeoIP database.
const (
	databaseMax     = 4 << 30 // bytes; the format's pointers have 32 bits
	networksSampled = 1 << 16 // reading all networks of a city database would delay the start by seconds
)

// countryPaths are the places where publishers put the country code in a record.
var countryPaths = [][]any{
	{"country", "iso_code"}, // MaxMind and DB-IP
	{"country_code"},        // IPinfo Lite and ip-location-db
	{"country"},             // IPinfo's other databases
}

// Countries finds the country of an address in a local GeoIP database. It makes no
// network requests. Without a database no country is known.
type Countries struct {
	find func(netip.Addr) (country string, err error) // nil if there is no database
}

// OpenGeoIP reads a GeoIP database in the MMDB format. An empty file name means that
// there is no database. OpenGeoIP returns KindInvalid, with field geoip-file, if the
// file can't be read, is damaged, or has no countries.
func OpenGeoIP(file string) (*Countries, error) {
	if file == "" {
		return &Countries{}, nil
	}
	db, err := readDatabase(file)
	if err != nil {
		return nil, &storage.Error{Op: "counters.OpenGeoIP", Kind: storage.KindInvalid, Field: "geoip-file", Text: "geoip-file: " + err.Error()}
	}
	return &Countries{find: func(a netip.Addr) (string, error) { return decodeCountry(db.Lookup(a)) }}, nil
}

func readDatabase(file string) (*maxminddb.Reader, error) {
	// The file is read, not mapped into memory: overwriting a mapped file would
	// crash the process.
	b, err := optionfile.ReadBytes(file, databaseMax)
	if err != nil {
		return nil, err
	}
	if isPacked(b) {
		return nil, fmt.Errorf("%s is a compressed file or an archive: extract the .mmdb file from it", file)
	}
	db, err := maxminddb.OpenBytes(b)
	if err != nil {
		return nil, fmt.Errorf("%s is not a GeoIP database in MMDB format, or is truncated: download it again (%w)", file, err)
	}
	found := false
	for record := range sampleRecords(db) {
		code, err := decodeCountry(record)
		if err != nil {
			return nil, fmt.Errorf("%s is damaged or truncated: download it again (%w)", file, err)
		}
		found = found || code != ""
	}
	if !found {
		return nil, fmt.Errorf("%s, of type %q, has no two-letter codes in country.iso_code, country_code or country: use a country or city database",
			file, db.Metadata.DatabaseType)
	}
	return db, nil
}

// isPacked reports whether a file is in one of the formats in which publishers pack their databases: gzip, ZIP or tar.
func isPacked(b []byte) bool {
	const tarMagicAt = 257
	return bytes.HasPrefix(b, []byte("\x1f\x8b\x08")) || bytes.HasPrefix(b, []byte("PK\x03\x04")) || bytes.HasPrefix(b[min(len(b), tarMagicAt):], []byte("ustar"))
}

// sampleRecords yields the records of the first networks, which are all of a small database, and then of one address
// in every IPv4 /16.
func sampleRecords(db *maxminddb.Reader) iter.Seq[maxminddb.Result] {
	return func(yield func(maxminddb.Result) bool) {
		n := 0
		for record := range db.Networks(maxminddb.IncludeNetworksWithoutData()) {
			if !yield(record) {
				return
			}
			if n++; n == networksSampled {
				break
			}
		}
		for i := 0; n == networksSampled && i < 1<<16; i++ {
			if !yield(db.Lookup(netip.AddrFrom4([4]byte{byte(i >> 8), byte(i), 0, 1}))) {
				return
			}
		}
	}
}

// decodeCountry returns the two-letter country code in a record, or "". An error means that the database is damaged.
func decodeCountry(record maxminddb.Result) (string, error) {
	if !record.Found() {
		return "", record.Err()
	}
	for _, path := range countryPaths {
		var code string
		err := record.DecodePath(&code, path...) // other errors mean that the record has another layout
		if _, damaged := errors.AsType[maxminddb.InvalidDatabaseError](err); damaged {
			return "", err
		}
		if code = strings.ToUpper(code); len(code) == 2 && strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
			return code, nil
		}
	}
	return "", nil
}

// countryOf returns the two-letter code of an address's country, or "" if it is unknown.
func (c *Countries) countryOf(a netip.Addr) string {
	if c.find == nil || !a.IsValid() {
		return ""
	}
	code, _ := c.find(a.Unmap().WithZone("")) // a click counts even without its country
	return code
}
