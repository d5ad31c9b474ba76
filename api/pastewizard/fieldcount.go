package pastewizard

import (
	"bytes"
	"fmt"

	"ringbin/api/web"
	"ringbin/storage"
)

// fieldsMax limits the fields of a body, and the values nested in them. The largest body has room for millions,
// which would take seconds to parse, and that happens before a token in the body is checked.
const fieldsMax = 100_000

func tooManyFieldsError() error {
	e := fieldLimitError(codeManyFields, "body", fmt.Sprintf("at most %d fields and nested values", fieldsMax))
	e.Kind = storage.KindTooLarge
	return e
}

// hasTooManyFields counts the separators in a JSON or URL-encoded body, which may be malformed.
// Multipart forms have a limit of their own.
func hasTooManyFields(contentType string, body []byte) bool {
	switch mediaType, _ := web.MediaType(contentType); mediaType {
	case typeForm:
		return bytes.Count(body, []byte("&")) > fieldsMax
	case typeJSON:
		return hasTooManyCommas(body)
	}
	return false
}

// hasTooManyCommas reports whether JSON has more than fieldsMax commas outside its strings.
func hasTooManyCommas(text []byte) bool {
	commas, inString := 0, false
	for i := 0; i < len(text) && commas <= fieldsMax; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case c == ',' && !inString:
			commas++
		}
	}
	return commas > fieldsMax
}
