package s3

import (
	"net/http"
	"testing"
)

func TestStoredHeadersAcceptLatin1(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"Übersicht.pdf", "\xdcbersicht.pdf"} {
		kept, err := storedHeaders(http.Header{"Content-Disposition": {"attachment; filename=" + name}, "X-Amz-Meta-Name": {name}})
		if err != nil || kept.ContentDisposition != "attachment; filename=Übersicht.pdf" || kept.Meta["name"] != "Übersicht.pdf" {
			t.Errorf("%q is stored as %+v: %v", name, kept, err)
		}
	}
	if _, err := storedHeaders(http.Header{"X-Amz-Meta-Name": {"\xdc\x00"}}); err == nil {
		t.Error("a control character is stored")
	}
}
