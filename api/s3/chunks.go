package s3

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"strconv"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Limits of a body in chunks.
const (
	chunkLineMax = 4 << 10 // bytes of a line between the chunks or in the trailer
	trailersMax  = 16      // lines of the trailer
)

// chunkReader removes the framing that S3 calls aws-chunked: chunks with their size in front, and a trailer
// after the last one. In a signed body every chunk and the trailer have a signature, which also covers the
// previous signature.
//
// Read returns a chunk's bytes before it has verified the chunk's signature. So the content is valid only when
// Read has returned io.EOF.
type chunkReader struct {
	from    *bufio.Reader
	sign    *signature // nil: the chunks are not signed
	trailer http.Header
	// trailing is true if a trailer may follow the last chunk. If the chunks are signed, the trailer must be signed too.
	trailing bool

	begun bool // the first chunk was reached
	ended bool
	left  int64 // bytes of the current chunk that are not read yet
	// given is the signature that the client sent for the current chunk. previous is the signature of the
	// preceding chunk or, for the first chunk, of the request.
	given, previous string
	sum             hash.Hash // SHA-256 of the current chunk
}

func newChunkReader(body io.Reader, sign *signature, trailing bool) *chunkReader {
	c := &chunkReader{from: bufio.NewReaderSize(body, chunkLineMax), sign: sign, trailing: trailing, trailer: http.Header{}}
	if sign != nil {
		c.previous, c.sum = sign.given, sha256.New()
	}
	return c
}

func malformedChunksError(text string) error {
	return &storage.Error{Op: "s3.malformedChunksError", Kind: storage.KindInvalid, Code: codeBadChunk, Text: text}
}

func truncatedBodyError(err error) error {
	return &storage.Error{Op: "s3.truncatedBodyError", Kind: storage.KindInvalid, Code: errcode.IncompleteBody, Err: err}
}

// Read returns bytes of the content. It returns io.EOF only after the trailer, when all signatures
// were right and nothing follows.
func (c *chunkReader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for c.left == 0 && !c.ended {
		if err := c.nextChunk(); err != nil {
			return 0, err
		}
	}
	if c.ended {
		return 0, io.EOF
	}
	n, err := c.from.Read(p[:min(int64(len(p)), c.left)])
	c.left -= int64(n)
	if c.sum != nil {
		c.sum.Write(p[:n])
	}
	if err != nil {
		return n, truncatedBodyError(err)
	}
	return n, nil
}

// nextChunk ends the current chunk and begins the following one. After the last chunk, which is empty, it
// reads the trailer.
func (c *chunkReader) nextChunk() error {
	if c.begun {
		line, err := c.readLine()
		if err != nil {
			return err
		}
		if line != "" {
			return malformedChunksError("A chunk of the body is longer than its declared size")
		}
		if err := c.verifyChunk(); err != nil {
			return err
		}
	}
	c.begun = true
	line, err := c.readLine()
	if err != nil {
		return err
	}
	size, extension, _ := strings.Cut(line, ";")
	n, err := strconv.ParseUint(size, 16, 63)
	if err != nil {
		return malformedChunksError("A chunk of the body must begin with its size in hex digits")
	}
	c.left, c.given = int64(n), strings.TrimPrefix(extension, "chunk-signature=")
	if n > 0 {
		return nil
	}
	if err := c.verifyChunk(); err != nil {
		return err
	}
	if err := c.readTrailer(); err != nil {
		return err
	}
	c.ended = true
	return nil
}

// readLine reads one line and strips its line break.
func (c *chunkReader) readLine() (string, error) {
	line, err := c.from.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return "", malformedChunksError(fmt.Sprintf("A line between the chunks of the body exceeds the limit of %d bytes", chunkLineMax))
	case err != nil:
		return "", truncatedBodyError(err)
	}
	return strings.TrimSuffix(string(line[:len(line)-1]), "\r"), nil
}

// verifyChunk checks the signature of the chunk that was read.
func (c *chunkReader) verifyChunk() error {
	if c.sign == nil {
		return nil
	}
	err := c.verifySignature("AWS4-HMAC-SHA256-PAYLOAD", c.given, emptySHA256, hex.EncodeToString(c.sum.Sum(nil)))
	c.sum.Reset()
	return err
}

func (c *chunkReader) verifySignature(kind, given string, sums ...string) error {
	text := strings.Join(append([]string{kind, c.sign.date, c.sign.scope, c.previous}, sums...), "\n")
	next := *c.sign
	next.given = given
	if !next.matches(text) {
		return &storage.Error{Op: "s3.verifySignature", Kind: storage.KindForbidden, Code: codeMismatch, Text: "The signature of a part of the body does not match"}
	}
	c.previous = given
	return nil
}

// readTrailer reads the rest of the body: lines of the form NAME:VALUE, and the signature of those
// lines. Clients put empty lines in different places, and some leave out the last one.
func (c *chunkReader) readTrailer() error {
	var signed strings.Builder
	given := ""
	for range trailersMax {
		line, err := c.readTrailerLine()
		if errors.Is(err, io.EOF) {
			return c.verifyTrailer(signed.String(), given)
		}
		if err != nil {
			return err
		}
		if line == "" {
			continue
		}
		name, value, ok := strings.Cut(line, ":")
		name, value = strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(value)
		switch {
		case !ok || !c.trailing:
			return malformedChunksError("The body continues after its last chunk")
		case name == "x-amz-trailer-signature":
			given = value
		default:
			c.trailer.Add(name, value)
			signed.WriteString(name + ":" + value + "\n")
		}
	}
	return malformedChunksError(fmt.Sprintf("The trailer of the body must end within %d lines", trailersMax))
}

// readTrailerLine reads one line of the trailer. Unlike c.line, it allows the body to end without a line break. It
// returns io.EOF when no input is left.
func (c *chunkReader) readTrailerLine() (string, error) {
	if _, err := c.from.Peek(1); err != nil {
		if errors.Is(err, io.EOF) {
			return "", io.EOF
		}
		return "", truncatedBodyError(err)
	}
	line, err := c.from.ReadSlice('\n')
	switch {
	case errors.Is(err, io.EOF):
		return string(line), nil
	case errors.Is(err, bufio.ErrBufferFull):
		return "", malformedChunksError(fmt.Sprintf("A line of the trailer exceeds the limit of %d bytes", chunkLineMax))
	case err != nil:
		return "", truncatedBodyError(err)
	}
	return strings.TrimSuffix(string(line[:len(line)-1]), "\r"), nil
}

func (c *chunkReader) verifyTrailer(lines, given string) error {
	if c.sign == nil || !c.trailing {
		return nil
	}
	return c.verifySignature("AWS4-HMAC-SHA256-TRAILER", given, hexSHA256(lines))
}
