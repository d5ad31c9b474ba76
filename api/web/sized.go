package web

import (
	"errors"
	"io"

	"ringbin/storage"
)

// Unsized is the [Content] interface without the methods Size and Next. [WithSize] adds them.
type Unsized interface {
	io.ReadSeeker
	Prepare() error
}

// WithSize turns c into a Content of the given size in bytes.
func WithSize(c Unsized, size int64) Content { return &sized{Unsized: c, size: size} }

type sized struct {
	Unsized

	size   int64
	buffer []byte
}

// copySize is the buffer size in bytes for content that has no Next method and must be copied with Read.
const copySize = 128 << 10

// Size implements Content.
func (c *sized) Size() int64 { return c.size }

// ExpectEnd implements [storage.RangeReader].
func (c *sized) ExpectEnd(offset int64) { storage.ExpectEnd(c.Unsized, offset) }

// Next implements Content.
func (c *sized) Next() ([]byte, error) {
	if direct, ok := c.Unsized.(interface{ Next() ([]byte, error) }); ok {
		return direct.Next()
	}
	if c.buffer == nil {
		c.buffer = make([]byte, min(c.size, copySize))
	}
	n, err := c.Read(c.buffer)
	if n > 0 && errors.Is(err, io.EOF) {
		err = nil
	}
	return c.buffer[:n], err
}
