package paste69

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestFormScannerKeepsReadError(t *testing.T) {
	t.Parallel()
	failsOnce := iotest.TimeoutReader(strings.NewReader("--b\r\nContent-Disposition: form-data; name=file\r\n\r\ntext"))
	if _, err := io.ReadAll(newBucketFormRejecter(io.NopCloser(failsOnce), "multipart/form-data; boundary=b")); !errors.Is(err, iotest.ErrTimeout) {
		t.Errorf("got %v, want the error of the body", err)
	}
}
