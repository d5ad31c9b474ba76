package peer

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"

	"github.com/fxamacker/cbor/v2"

	"ringbin/storage"
)

// A bundle is several small blobs that are sent to one owner in one request. Each blob is sent as
// its CID in binary, followed by its bytes. The CID contains the number of bytes. The response has
// one verdict for each blob, in the same order.

// crcsHeader is the HTTP header with the CRCs of a bundle's blobs: 4 bytes per blob, concatenated and
// base64-encoded.
const crcsHeader = "Ringbin-Crcs"

// bundleVerdict is the result for one blob of a bundle (a request with several small blobs). It is
// a wireError, or a receipt that confirms that the blob is stored.
type bundleVerdict struct {
	Receipt storage.Receipt `cbor:"1,keyasint"`
	Error   cbor.RawMessage `cbor:"2,keyasint,omitempty"`
}

// bundleWireBytes is the maximum size in bytes of a bundle's body.
const bundleWireBytes = storage.BundleBytesMax + storage.BundleNamesMax

// PutBlobs sends several small blobs to a node in one request, called a bundle. It returns a reply
// for each blob, in the same order. A non-nil error means that the call as a whole failed. After
// KindUnknown, the bundle may have arrived.
func (c *Client) PutBlobs(ctx context.Context, to storage.NodeID, blobs []storage.VerifiedBlob) ([]storage.PutReply, error) {
	const op = "peer.PutBlobs"
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, rpcURL(string(to), pathBundle), bytes.NewReader(encodeBundle(blobs)))
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	req.Header.Set(crcsHeader, encodeCRCs(blobs))
	wire, err := upload[[]bundleVerdict](c.byID, op, req)
	if err != nil {
		return nil, err
	}
	if len(wire) != len(blobs) {
		return nil, storage.E(op, storage.KindCorrupt, fmt.Errorf("%d verdicts for %d blobs", len(wire), len(blobs)))
	}
	verdicts := make([]storage.PutReply, len(wire))
	for i, w := range wire {
		switch {
		case len(w.Error) > 0:
			verdicts[i].Err = decodeError(op, w.Error)
		case w.Receipt.CID != blobs[i].CID() || w.Receipt.Node != to:
			verdicts[i].Err = storage.E(op, storage.KindCorrupt, errors.New("the receipt is for something else"))
		default:
			verdicts[i].Receipt = w.Receipt
		}
	}
	return verdicts, nil
}

// encodeBundle returns the body of a bundle. It copies the blobs into one slice, because each separate
// slice would cost a TLS record and a system call.
func encodeBundle(blobs []storage.VerifiedBlob) []byte {
	parts := make([][]byte, 0, 2*len(blobs))
	for _, p := range blobs {
		name, _ := p.CID().MarshalBinary() // never fails
		parts = append(parts, name, p.Content())
	}
	return bytes.Join(parts, nil)
}

// encodeCRCs returns the blobs' CRCs, concatenated and base64-encoded, as the value for the HTTP header crcsHeader.
func encodeCRCs(blobs []storage.VerifiedBlob) string {
	crcs := make([]byte, 0, crcBytes*len(blobs))
	for _, p := range blobs {
		crcs = binary.BigEndian.AppendUint32(crcs, p.CRC())
	}
	return base64.StdEncoding.EncodeToString(crcs)
}

const crcBytes = 4

// putBundle handles a request that uploads several small blobs (a bundle). It checks each blob
// against its CID before it calls the backend.
func (s *Server) putBundle(w http.ResponseWriter, r *http.Request) error {
	const op = "peer.putBundle"
	if r.ContentLength < 0 || r.ContentLength > bundleWireBytes {
		return storage.E(op, storage.KindTooLarge, fmt.Errorf("a bundle of %d bytes", r.ContentLength))
	}
	buf := bundleBuffer(int(r.ContentLength))
	defer bundleBuffers.Put(buf)
	if _, err := io.ReadFull(newProgressReader(w, r), *buf); err != nil {
		return storage.E(op, storage.KindInvalid, err)
	}
	crcs, err := base64.StdEncoding.DecodeString(r.Header.Get(crcsHeader))
	if err != nil {
		return storage.E(op, storage.KindInvalid, err)
	}
	blobs, wire, err := decodeBundle(*buf, crcs)
	if err != nil {
		return err
	}
	verdicts := s.b.PutBlobs(r.Context(), blobs)
	next := 0
	for i := range wire {
		if len(wire[i].Error) > 0 {
			continue
		}
		if v := verdicts[next]; v.Err != nil {
			wire[i].Error = encodeError(v.Err)
		} else {
			wire[i].Receipt = v.Receipt
		}
		next++
	}
	return writeCBOR(w, wire)
}

// decodeBundle parses a request body that contains several blobs (a bundle). It checks each blob against its CRC in
// crcs. It returns the blobs that pass, and one verdict for every blob in the body.
// The verdict holds the error if the check failed, and is still empty otherwise.
func decodeBundle(b, crcs []byte) ([]storage.VerifiedBlob, []bundleVerdict, error) {
	const op = "peer.decodeBundle"
	var blobs []storage.VerifiedBlob
	var verdicts []bundleVerdict
	for len(b) > 0 {
		if len(verdicts) == storage.BundleBlobsMax {
			return nil, nil, storage.Invalid(op, "", "blobs", "up to "+strconv.Itoa(storage.BundleBlobsMax))
		}
		n := storage.CIDBinaryLen(b)
		if n < 0 || n > len(b) {
			return nil, nil, storage.E(op, storage.KindInvalid, io.ErrUnexpectedEOF)
		}
		cid, err := storage.CIDFromBinary(b[:n])
		if err != nil || cid.Size() > int64(len(b)-n) {
			return nil, nil, storage.E(op, storage.KindInvalid, errors.Join(err, io.ErrUnexpectedEOF))
		}
		if len(crcs) < crcBytes {
			return nil, nil, storage.Invalid(op, "", crcsHeader, "a CRC for each blob")
		}
		end := n + int(cid.Size())
		var v bundleVerdict
		p, err := storage.VerifySentBlob(cid, b[n:end:end], binary.BigEndian.Uint32(crcs))
		crcs = crcs[crcBytes:]
		if err != nil {
			v.Error = encodeError(err)
		} else {
			blobs = append(blobs, p)
		}
		verdicts = append(verdicts, v)
		b = b[end:]
	}
	return blobs, verdicts, nil
}

// bundleBuffers pools the buffers for bundle bodies. A buffer is in use until its blobs are stored.
var bundleBuffers sync.Pool

func bundleBuffer(n int) *[]byte {
	if b, ok := bundleBuffers.Get().(*[]byte); ok && cap(*b) >= n {
		*b = (*b)[:n]
		return b
	}
	b := make([]byte, n)
	return &b
}
