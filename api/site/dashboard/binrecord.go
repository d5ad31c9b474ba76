package dashboard

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"ringbin/api/site/forms"
	"ringbin/api/web/rawjson"
	"ringbin/node/fairshare"
	"ringbin/node/service/bins"
	"ringbin/storage"
)

// withRecordText calls `use` with a record as the pages show it. The text's memory is reserved until `use` returns.
func (d *Dashboard) withRecordText(v *forms.Visit, version bins.BinVersion, use func(text string) error) error {
	release, err := fairshare.Reserve(v.R.Context(), "dashboard.withRecordText", editorMemory(version.Size()))
	if err != nil {
		return err
	}
	defer release()

	record, err := d.s.Bins.BinRecord(v.R.Context(), version)
	if err != nil {
		return err
	}
	return use(formatRecord(record))
}

// indentationMax is how many bytes of indentation the editor may add to a record.
const indentationMax = 4 << 20

// editorMemory returns the memory for a record of size bytes, and for two copies with indentation.
func editorMemory(size int64) int64 { return 3*size + 2*min(size*size/2, indentationMax) }

// formatRecord indents a record, unless that would add more than indentationMax. Indentation can make a deeply
// nested record a thousand times as large.
func formatRecord(record []byte) string {
	const indent = "  "
	added, depth := 0, 0
	for at := 0; at < len(record) && added <= indentationMax; at++ {
		switch record[at] {
		case '"':
			at = rawjson.ValueEnd(record, at) - 1
			continue
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case ',':
		default:
			continue
		}
		added += 1 + depth*len(indent) // a new line
	}
	var shown bytes.Buffer
	if added > indentationMax || json.Indent(&shown, record, "", indent) != nil {
		return string(record)
	}
	return shown.String()
}

// checkSyntax returns an error that gives the line and column at which a record is malformed JSON, or nil.
func checkSyntax(record []byte) error {
	if json.Valid(record) {
		return nil
	}
	fault, bad := errors.AsType[*json.SyntaxError](json.Unmarshal(record, new(json.RawMessage)))
	if !bad {
		return nil
	}

	before := record[:max(0, fault.Offset-1)]
	line := bytes.Count(before, []byte("\n"))
	column := utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])
	return &storage.Error{Op: "dashboard.checkSyntax", Kind: storage.KindInvalid, Text: fmt.Sprintf("Invalid JSON at line %d, column %d: %v", line+1, column+1, fault)}
}
