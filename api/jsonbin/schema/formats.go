package schema

import (
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// shortFormatMax is the longest value of a format such as "date" or "uuid", in bytes. The library splits
// a value before it checks its length, which takes 16 bytes for each separator.
const shortFormatMax = 4 << 10

// hasFormat reports whether a text has a format other than "regex". Formats that are not listed here accept any text.
func hasFormat(text, format string) bool {
	switch format {
	case "date", "time", "date-time", "email", "hostname", "ipv4", "ipv6", "uuid":
		return len(text) <= shortFormatMax && libraryFormats()[format](text)
	case "uri":
		return libraryFormats()[format](text)
	case "json-pointer":
		return isPointer(text)
	}
	return true
}

// isPointer reports whether a text is a JSON pointer.
func isPointer(text string) bool {
	return (text == "" || text[0] == '/') && strings.Count(text, "~") == strings.Count(text, "~0")+strings.Count(text, "~1")
}

// libraryFormats returns the library's checks by the names of their formats. It exposes them only in compiled schemas.
var libraryFormats = sync.OnceValue(func() map[string]func(string) bool {
	checks := map[string]func(string) bool{}
	for _, name := range []string{"date", "time", "date-time", "email", "hostname", "ipv4", "ipv6", "uuid", "uri", "uri-reference"} {
		c := jsonschema.NewCompiler()
		c.DefaultDraft(jsonschema.Draft7)
		if err := c.AddResource(baseURL, map[string]any{"format": name}); err != nil {
			panic(err) // the schema is a constant
		}
		format := c.MustCompile(baseURL).Format
		checks[name] = func(text string) bool { return format.Validate(text) == nil }
	}
	return checks
})
