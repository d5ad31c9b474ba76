package meta

import (
	"testing"

	"ringbin/storage/table"
)

func TestGoldenPasteCharset(t *testing.T) {
	t.Parallel()
	p := Paste{ID: "abc12345", Filename: "ru.txt", Extension: "txt", MediaType: "text/plain", CID: sized(5, 'x'), Created: testStart, Charset: "koi8-r"}
	stored, err := table.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	got, err := commandSpec(CreatePaste{}).decodeValue(golden(t, "value-Paste-Charset", stored))
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "paste", got, any(p))
	equal(t, "level", CreatePaste{Imported: true, Charset: p.Charset}.requiredLevel(), Level5)
}
