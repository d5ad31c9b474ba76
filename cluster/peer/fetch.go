package peer

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/fxamacker/cbor/v2"

	"ringbin/storage"
	"ringbin/storage/progress"
)

// The request of pathFetch is a list of CIDs. For each, the response has the byte 1 and the blob, or the byte 0.
const (
	pathFetch        = "/fetch"
	fetchBufferBytes = 32 << 10
)

// FetchBlobs downloads small blobs from a node in one request; see [storage.FetchBytesMax]. The result is in the order of
// cids, with nil where the node has no good copy. The caller must hash it.
func (c *Client) FetchBlobs(ctx context.Context, from storage.NodeID, cids []storage.CID) ([][]byte, error) {
	const op = "peer.FetchBlobs"
	query, err := cbor.Marshal(cids)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, rpcURL(string(from), pathFetch), bytes.NewReader(query))
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	resp, err := sendRequest(c.byID, op, req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	body := bufio.NewReaderSize(reportingReader{ctx, resp.Body}, fetchBufferBytes)
	contents := make([][]byte, len(cids))
	for i, cid := range cids {
		held, err := body.ReadByte()
		if err == nil && held != 0 {
			contents[i] = make([]byte, cid.Size())
			_, err = io.ReadFull(body, contents[i])
		}
		if err != nil {
			return nil, storage.E(op, storage.KindUnavailable, storage.WithoutEOF(err))
		}
	}
	if _, err := body.ReadByte(); !errors.Is(err, io.EOF) { // reaching the end also keeps the connection
		return nil, storage.E(op, storage.KindUnavailable, errors.New("the response does not end after its last blob"))
	}
	return contents, nil
}

// reportingReader reports each read as progress.
type reportingReader struct {
	ctx context.Context // io.Reader has no context parameter
	r   io.Reader
}

func (r reportingReader) Read(p []byte) (int, error) {
	defer progress.Report(r.ctx)
	return r.r.Read(p)
}

func (s *Server) fetchBlobs(w http.ResponseWriter, r *http.Request) error {
	const op = "peer.fetchBlobs"
	var cids []storage.CID
	if err := decMode.NewDecoder(http.MaxBytesReader(w, r.Body, statBytesMax)).Decode(&cids); err != nil {
		return storage.E(op, storage.KindInvalid, err)
	}
	size := int64(0)
	for _, cid := range cids {
		size += cid.Size()
	}
	if len(cids) > storage.CopyStatusMax || size > storage.FetchBytesMax {
		return storage.Invalid(op, "", "cids", fmt.Sprintf("up to %d, with %d bytes", storage.CopyStatusMax, storage.FetchBytesMax))
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	out := bufio.NewWriterSize(&progressWriter{w: w, c: http.NewResponseController(w)}, fetchBufferBytes)
	for _, cid := range cids { // Flush returns the error of any write
		if content, err := s.b.ReadSmallBlob(r.Context(), cid); err != nil {
			_ = out.WriteByte(0)
		} else {
			_ = out.WriteByte(1)
			_, _ = out.Write(content)
		}
	}
	if out.Flush() != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}
