package schema

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// fill repeats a unit, separated by commas, until the text has about `size` bytes. Each @ becomes the unit's number.
func fill(size int, unit string) string {
	var b strings.Builder
	for i := 0; b.Len()+len(unit) < size; i++ {
		b.WriteString("," + strings.ReplaceAll(unit, "@", strconv.Itoa(i)))
	}
	return b.String()[1:]
}

// allocatedBy returns how many bytes f allocates, garbage included, or 0 under the race detector.
func allocatedBy(f func()) uint64 {
	if testenv.HasRaceDetector() {
		f()
		return 0
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// The largest schemas of each costly shape are compiled, or rejected, within the budget of a request.
//
//nolint:paralleltest // it measures the allocations of the whole process
func TestCostOfSchemas(t *testing.T) {
	testenv.Long(t)
	const size = 255 << 10
	long := strings.Repeat("a", size/2)
	for name, tt := range map[string]struct {
		text string
		want error
	}{
		"many subschemas":    {`{"allOf":[` + fill(size, `{}`) + `]}`, nil},
		"many keywords":      {`{"allOf":[` + fill(size, `{"not":{}}`) + `]}`, nil},
		"many definitions":   {`{"definitions":{` + fill(size, `"@":{}`) + `}}`, nil},
		"many ids":           {`{"allOf":[` + fill(size, `{"$id":"@"}`) + `]}`, nil},
		"many references":    {`{"$defs":[` + fill(size/8, `{}`) + `],"allOf":[` + fill(size/8*7, `{"$ref":"#/$defs/@"}`) + `]}`, nil},
		"long path":          {`{"properties":{"` + long + `":{"allOf":[` + fill(size/2, `{}`) + `]}}}`, nil},
		"deep":               {`{"allOf":[` + fill(size, strings.Repeat(`{"not":`, 990)+"{}"+strings.Repeat("}", 990)) + `]}`, nil},
		"large enum":         {`{"enum":[` + fill(size, `@`) + `]}`, nil},
		"large numbers":      {`{"enum":[` + fill(size, `1@1e999`) + `]}`, nil},
		"many patterns":      {`{"patternProperties":{` + fill(size, `"^a@":{}`) + `}}`, nil},
		"Unicode patterns":   {`{"allOf":[` + fill(size/50, `{"pattern":"^[\\p{L} ]+@$"}`) + `]}`, nil},
		"long base URL":      {`{"$id":"http://a/` + long + `/","allOf":[` + fill(size/2, `{"$id":"@"}`) + `]}`, ErrInvalid},
		"many tables":        {`{"allOf":[` + fill(size, `{"pattern":"[@`+strings.Repeat(`\\pL`, 500)+`]"}`) + `]}`, ErrInvalid},
		"many folded ranges": {`{"allOf":[` + fill(size, `{"pattern":"(?i)[B-\\x{1e900}]@"}`) + `]}`, ErrInvalid},
		"many translations":  {`{"enum":[` + fill(size, `{"pattern":"@\\S{99999999}"}`) + `]}`, ErrInvalid},
		"many properties":    {`{"allOf":[` + fill(size, `{"pattern":"@\\p{Alphabetic}"}`) + `]}`, ErrInvalid},
		"many spaces":        {`{"allOf":[` + fill(size, `{"pattern":"@`+strings.Repeat(`[a\\S]`, 500)+`"}`) + `]}`, ErrInvalid},
		"long divisor":       {`{"multipleOf":` + strings.Repeat("7", size) + `}`, ErrInvalid},
	} {
		var err error
		allocated := allocatedBy(func() { err = Check([]byte(tt.text)) })
		if !errors.Is(err, tt.want) || allocated > 48<<20 {
			t.Errorf("%s: %v with %d MiB, want %v", name, err, allocated>>20, tt.want)
		}
	}
}

// A validation that would not end by itself is stopped without the help of its context, and leaves little garbage.
//
//nolint:paralleltest // it measures the allocations of the whole process
func TestCostOfValidation(t *testing.T) {
	testenv.Long(t)
	if runtime.GOOS != "linux" {
		t.Skip("only the timeout applies on this system")
	}
	const size = 255 << 10
	numbers, members := "["+fill(1<<20, "@")+"]", "{"+fill(1<<20, `"@":0`)+"}"
	for name, tt := range map[string]struct{ schema, record string }{
		"many subschemas":   {`{"items":{"allOf":[` + fill(size, `{}`) + `]}}`, numbers},
		"wide recursion":    {`{"allOf":[` + fill(size, `{}`) + `],"not":{"$ref":"#"}}`, numbers},
		"many mismatches":   {`{"allOf":[` + fill(size, `{"not":{"required":["a"]}}`) + `]}`, members},
		"many unique items": {`{"allOf":[` + fill(size, `{"uniqueItems":true}`) + `]}`, numbers},
		"many digests":      {`{"allOf":[` + fill(size, `{"not":{"const":@}}`) + `]}`, members},
	} {
		s := compile(t, tt.schema)
		var err error
		allocated := allocatedBy(func() { _, err = s.Validate(t.Context(), []byte(tt.record)) })
		if !errors.Is(err, ErrTooCostly) || allocated > 48<<20 {
			t.Errorf("%s: %v with %d MiB", name, err, allocated>>20)
		}
	}
}

// Patterns and formats whose checks would take far more memory than their text.
//
//nolint:paralleltest // it measures the allocations of the whole process
func TestCostOfStrings(t *testing.T) {
	var optional strings.Builder
	for i := range rune(400) {
		optional.WriteString(string(0x100+2*i) + "?")
	}
	for schema, value := range map[string]string{
		`{"allOf":[` + fill(16<<10, `{"pattern":"^`+optional.String()+`(@)?$"}`) + `]}`: "",
		`{"format":"json-pointer"}`: strings.Repeat("/", 1<<20),
		`{"not":{"format":"ipv4"}}`: strings.Repeat(".", 1<<20),
	} {
		var got string
		if allocated := allocatedBy(func() { got = judge(t, `{"items":`+schema+`}`, `["`+value+`"]`) }); got != "" || allocated > 16<<20 {
			t.Errorf("%.40s: %.40q with %d MiB", schema, got, allocated>>20)
		}
	}
}
