package transfer

import (
	"net/http"
	"testing"

	"ringbin/storage/meta"
)

func TestCompressingProxyOverwritesNothing(t *testing.T) {
	t.Parallel()
	for etag, want := range map[string]bool{`"abc"`: false, `W/"abc"`: false, `"abc-gzip"`: false, `"abc-2"`: true, `W/"abd"`: true} {
		if got := (version{ID: meta.VersionNull, ETag: "abc"}).wasOverwritten(http.Header{"Etag": {etag}}); got != want {
			t.Errorf("%s: overwritten is %t", etag, got)
		}
	}
}
