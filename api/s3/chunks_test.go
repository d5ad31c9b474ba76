package s3

import (
	"bufio"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// A connection that breaks within the trailer is reported as an incomplete body, not as a malformed one.
func TestTrailerBreaksOff(t *testing.T) {
	t.Parallel()
	body := io.MultiReader(strings.NewReader("x-amz-check"), iotest.ErrReader(io.ErrUnexpectedEOF))
	c := chunkReader{from: bufio.NewReader(body)}
	if _, err := c.readTrailerLine(); storage.CodeOf(err) != errcode.IncompleteBody {
		t.Error(err)
	}
}
