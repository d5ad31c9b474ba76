package site

import (
	"crypto/sha256"
	"encoding/base64"
	"html/template"
	"strings"
)

// The prefixes of the hidden fields in which a form carries what its page showed. Package forms reads them.
// None is ever empty, because the error page that repeats a form leaves out empty fields.
const (
	ShownPrefix = "was_"  // followed by the name of a prefilled field
	TermPrefix  = "term_" // followed by the name of a term
)

// asSubmitted removes the differences between a text in a page and the same text in a form that a browser has sent.
var asSubmitted = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\x00", "\uFFFD")

// Fingerprint stands for a shown text in a form, so that a long text is not sent twice.
func Fingerprint(text string) string {
	sum := sha256.Sum256([]byte(asSubmitted.Replace(strings.ToValidUTF8(text, "\uFFFD"))))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// HiddenField returns a hidden input.
func HiddenField(name, value string) template.HTML {
	escape := template.HTMLEscapeString
	return template.HTML(`<input type="hidden" name="` + escape(name) + `" value="` + escape(value) + `">`) //nolint:gosec // both are escaped
}

// ShownText returns the hidden input that belongs beside a prefilled text field, a list or a group of radio buttons.
func ShownText(name, text string) template.HTML {
	return HiddenField(ShownPrefix+name, Fingerprint(text))
}

// ShownTick returns the hidden input that belongs beside a prefilled checkbox.
func ShownTick(name string, isTicked bool) template.HTML {
	if isTicked {
		return HiddenField(ShownPrefix+name, "1")
	}
	return HiddenField(ShownPrefix+name, "0")
}

// ShownTicks returns the hidden inputs that belong beside prefilled checkboxes of one name, of which `values` are ticked.
func ShownTicks(name string, values []string) template.HTML {
	fields := HiddenField(ShownPrefix+name, "-") // is sent even if none is ticked
	for _, value := range values {
		fields += HiddenField(ShownPrefix+name, value)
	}
	return fields
}
