package jsonpath

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/tdewolff/parse/v2/js"

	"ringbin/api/web/rawjson"
)

// Scripts compute with JavaScript values, which Go represents as follows: the variable `undefined` for undefined,
// nil for null, bool, float64 and string for the other primitives, and the type container for objects and arrays.

// container is the JSON text of an object or an array.
type container []byte

// undefined is the value of a missing member.
var undefined any = struct{}{}

// textMax is the length of the longest string that a script may build, in bytes.
const textMax = 1 << 20

// decodeValue returns the value of a JSON text. Numbers are rounded as in JavaScript.
func decodeValue(text []byte) any {
	switch text[0] {
	case '{', '[':
		return container(text)
	case '"':
		return rawjson.Unquote(text)
	case 't', 'f':
		return text[0] == 't'
	case 'n':
		return nil
	}
	return parseNumber(string(text))
}

// parseLiteral returns the value of a literal. String literals use JSON's escapes.
func parseLiteral(literal js.LiteralExpr) (v any, ok bool) {
	if js.IsNumeric(literal.TokenType) {
		n := parseNumber(string(literal.Data))
		return n, !math.IsNaN(n)
	}

	var text bytes.Buffer
	if err := literal.JSON(&text); err != nil {
		return nil, false
	}
	err := json.Unmarshal(text.Bytes(), &v)
	return v, err == nil
}

// memberOf returns a member of an object, an item of an array, a character of a string, or the
// length of an array or a string.
func (w *walk) memberOf(v any, name string) any {
	switch v := v.(type) {
	case container:
		if found := w.lookupProperty(v, name); found != nil {
			return decodeValue(found)
		}
	case string:
		if name == "length" {
			return float64(utf16Length(v))
		}

		index := parseArrayIndex(name)
		at := 0
		for _, c := range v {
			if at == index {
				return string(c)
			}
			at += utf16.RuneLen(c)
		}
	}
	return undefined
}

// utf16Length returns the length of a text in UTF-16, as JavaScript counts it.
func utf16Length(text string) int {
	n := 0
	for _, c := range text {
		n += utf16.RuneLen(c)
	}
	return n
}

func isNullish(v any) bool { return v == nil || v == undefined }

func isTruthy(v any) bool {
	switch v := v.(type) {
	case nil:
		return false
	case bool:
		return v
	case float64:
		return v != 0 && !math.IsNaN(v)
	case string:
		return v != ""
	}
	return v != undefined
}

// toPrimitive converts an object or array to a string, as JavaScript does. It returns other values unchanged.
func (w *walk) toPrimitive(v any) any {
	if _, ok := v.(container); ok {
		return w.toText(v)
	}
	return v
}

func (w *walk) toNumber(v any) float64 {
	switch v := v.(type) {
	case nil:
		return 0
	case float64:
		return v
	case bool:
		if v {
			return 1
		}
		return 0
	case string:
		return parseNumber(strings.TrimSpace(v))
	case container:
		return w.toNumber(w.toText(v))
	}
	return math.NaN()
}

// parseNumber returns the number that a text stands for, 0 for "", and NaN for texts
// that are no number.
func parseNumber(text string) float64 {
	switch strings.TrimLeft(text, "+-") {
	case "":
		if text == "" {
			return 0
		}
	case "Infinity":
		text = strings.TrimSuffix(text, "inity")
	default:
		if strings.Trim(text, "0123456789+-.eE") == "" {
			break
		}
		if n, err := strconv.ParseUint(text, 0, 64); err == nil && !strings.Contains(text, "_") {
			return float64(n) // an integer with a base prefix, such as 0x1F
		}
		return math.NaN()
	}

	n, err := strconv.ParseFloat(text, 64)
	if err != nil && n == 0 {
		return math.NaN()
	}
	return n // infinite if it is out of range
}

func toInt32(n float64) int32 {
	if math.IsNaN(n) || math.IsInf(n, 0) {
		return 0
	}
	return int32(uint32(int64(math.Mod(n, 1<<32)))) // it wraps around as in JavaScript
}

func (w *walk) toText(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case bool:
		return strconv.FormatBool(v)
	case string:
		return v
	case float64:
		return formatNumber(v)
	case container:
		var b strings.Builder
		w.writeAsString(&b, v)
		return b.String()
	}
	return "undefined"
}

// writeAsString converts an object or array to a string as JavaScript does, and writes it to b. An array
// becomes its items, separated by commas.
func (w *walk) writeAsString(b *strings.Builder, v container) {
	if v[0] == '{' {
		b.WriteString("[object Object]")
		return
	}

	for c := range w.scanChildren(v) {
		if c.Index > 0 {
			b.WriteByte(',')
		}
		switch one := decodeValue(v[c.Start:c.End]).(type) {
		case nil:
		case container:
			w.writeAsString(b, one)
		default:
			b.WriteString(w.toText(one))
		}
		if b.Len() > textMax {
			w.fail(errLongText)
		}
	}
}

// formatNumber writes a number as JavaScript does. JSON has the same format, except that it lacks NaN and Infinity.
func formatNumber(n float64) string {
	switch {
	case n == 0:
		return "0" // also for -0
	case math.IsNaN(n):
		return "NaN"
	case math.IsInf(n, 0):
		return strings.TrimPrefix(strconv.FormatFloat(n, 'f', -1, 64), "+") + "inity"
	}

	text, err := json.Marshal(n)
	if err != nil {
		panic("jsonpath: a number can't be written: " + err.Error())
	}
	return string(text)
}
