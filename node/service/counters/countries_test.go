package counters

import (
	"bytes"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

type record = map[string]any

// encodeMMDB encodes a short string, a number or a record in the format of a database's data section.
func encodeMMDB(value any) (b []byte) {
	switch v := value.(type) {
	case string:
		return append([]byte{0x40 | byte(len(v))}, v...)
	case int:
		return []byte{0xc3, byte(v >> 16), byte(v >> 8), byte(v)}
	case record:
		b = []byte{0xe0 | byte(len(v))}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			b = slices.Concat(b, encodeMMDB(key), encodeMMDB(v[key]))
		}
	}
	return b
}

// buildMMDB returns a GeoIP database that splits IPv4 into 2^bits networks. Those in the upper half, from 128.0.0.0 on,
// have the given data, and the others have none.
func buildMMDB(bits int, data []byte) []byte {
	const separator = 16
	nodes := 1<<bits - 1
	var tree []byte
	for child := 1; child <= 2*nodes; child++ {
		to := min(child, nodes) // the number of nodes stands for "no data"
		if child-nodes > nodes/2 {
			to += separator
		}
		tree = append(tree, byte(to>>16), byte(to>>8), byte(to))
	}
	metadata := record{"binary_format_major_version": 2, "database_type": "Test", "ip_version": 4, "node_count": nodes, "record_size": 24}
	return slices.Concat(tree, make([]byte, separator), data, []byte("\xab\xcd\xefMaxMind.com"), encodeMMDB(metadata))
}

func openMMDB(t *testing.T, content []byte) (*Countries, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "geo.mmdb")
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return OpenGeoIP(file)
}

func TestCountries(t *testing.T) {
	t.Parallel()
	if none, err := OpenGeoIP(""); err != nil || none.countryOf(netip.MustParseAddr("198.51.100.1")) != "" {
		t.Fatal("without a file")
	}
	for name, db := range map[string][]byte{
		"MaxMind and DB-IP":        buildMMDB(1, encodeMMDB(record{"country": record{"iso_code": "DE"}})),
		"IPinfo":                   buildMMDB(1, encodeMMDB(record{"country": "DE", "country_name": "Germany"})),
		"IPinfo Lite":              buildMMDB(1, encodeMMDB(record{"country": "Germany", "country_code": "DE"})),
		"ip-location-db":           buildMMDB(1, encodeMMDB(record{"country_code": "DE"})),
		"lower case":               buildMMDB(1, encodeMMDB(record{"country_code": "de"})),
		"after the first networks": buildMMDB(17, encodeMMDB(record{"country_code": "DE"})),
	} {
		c, err := openMMDB(t, db)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for addr, want := range map[string]string{"198.51.100.1": "DE", "::ffff:198.51.100.1": "DE", "10.0.0.1": "", "2001:db8::1": ""} {
			if got := c.countryOf(netip.MustParseAddr(addr)); got != want {
				t.Errorf("%s, %s: %q, want %q", name, addr, got, want)
			}
		}
		if got := c.countryOf(netip.Addr{}); got != "" {
			t.Errorf("no address: %q", got)
		}
	}
}

func TestUnusableGeoIP(t *testing.T) {
	t.Parallel()
	if _, err := OpenGeoIP(filepath.Join(t.TempDir(), "missing")); err == nil || !strings.Contains(err.Error(), "geoip-file: open") {
		t.Errorf("a missing file: %v", err)
	}
	data := encodeMMDB(record{"country": record{"iso_code": "DE"}})
	good := buildMMDB(1, data)
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"empty":                 {nil, "not a GeoIP database"},
		"CSV":                   {[]byte("1.0.0.0,1.0.0.255,AU\n"), "not a GeoIP database"},
		"gzip":                  {[]byte("\x1f\x8b\x08\x00"), "extract"},
		"tar":                   {slices.Concat(make([]byte, 257), []byte("ustar"), make([]byte, 250), good), "extract"},
		"without its end":       {good[:len(good)-1], "truncated"},
		"without its metadata":  {good[:bytes.Index(good, data)+len(data)], "truncated"},
		"with half a record":    {buildMMDB(1, data[:len(data)-1]), "damaged"},
		"without its records":   {buildMMDB(1, nil), "damaged"},
		"ASN":                   {buildMMDB(1, encodeMMDB(record{"autonomous_system_number": 64496})), `of type "Test", has no two-letter codes`},
		"three letters":         {buildMMDB(1, encodeMMDB(record{"country": record{"iso_code": "XYZ"}})), "no two-letter codes"},
		"a number as a country": {buildMMDB(1, encodeMMDB(record{"country": 49, "country_code": "49"})), "no two-letter codes"},
	} {
		if _, err := openMMDB(t, c.file); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "geo.mmdb") {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
