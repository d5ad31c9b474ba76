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

func TestFormScannerRefusesUnreadableHeaders(t *testing.T) {
	t.Parallel()
	const signature = "Content-Disposition: form-data; name=x-amz-signature\r\n\r\n1\r\n"
	for contentType, form := range map[string]string{
		"multipart/form-data; boundary==b=": "--=b=\r\n" + signature + "--=b=--\r\n",
		"multipart/form-data; boundary=b":   "--b\r\nContent-Disposition: form-data; name=a b\r\n\r\n1\r\n--b\r\n" + signature + "--b--\r\n",
	} {
		if read, err := io.ReadAll(newBucketFormRejecter(io.NopCloser(strings.NewReader(form)), contentType)); err == nil {
			t.Errorf("%s: %q passes", contentType, read)
		}
	}
}
