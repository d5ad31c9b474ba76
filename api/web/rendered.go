package web

import (
	"bytes"
	"io"
)

// renderedMax is the size in bytes of the largest response that [Render] keeps. An ordinary listing of 1,000 objects fits.
const renderedMax = 512 << 10

// Rendered is a response body whose size is known, and which can be produced without an error.
type Rendered struct {
	Size int64

	kept   bytes.Buffer
	render func(io.Writer) error
}

// Render calls render, which must write the same bytes each time. It does not keep a large body, but renders it
// again while it is sent, because escaping can make it many times as large as its data.
func Render(render func(io.Writer) error) (*Rendered, error) {
	r := &Rendered{render: render}
	return r, render(firstPass{r})
}

type firstPass struct{ r *Rendered }

// Write implements io.Writer.
func (w firstPass) Write(p []byte) (int, error) {
	if w.r.Size += int64(len(p)); w.r.Size <= renderedMax {
		return w.r.kept.Write(p)
	}
	w.r.kept = bytes.Buffer{}
	return len(p), nil
}

// Send writes the body.
func (r *Rendered) Send(w io.Writer) error {
	if r.Size > renderedMax {
		return r.render(w)
	}
	_, err := w.Write(r.kept.Bytes())
	return err
}
