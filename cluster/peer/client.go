package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/progress"
)

// ClientOptions configure a Client. Both dial functions return connections whose TLS handshake is
// finished.
type ClientOptions struct {
	Dial     func(ctx context.Context, id storage.NodeID) (net.Conn, error)
	DialAddr func(ctx context.Context, addr string) (net.Conn, error)
	Logger   *slog.Logger
}

// Client calls other nodes. It calls a node by its id, which the node's certificate must contain,
// or by its address if the id is not known yet.
type Client struct {
	byID, byAddr *http.Transport
}

// errUnsent marks dial errors, after which the request was certainly not sent.
var errUnsent = errors.New("not reached")

// NewClient returns a client with no connections yet.
func NewClient(o ClientOptions) *Client {
	dialID := func(ctx context.Context, _, addr string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errUnsent, err)
		}
		c, err := o.Dial(ctx, storage.NodeID(host))
		return c, markUnsent(err)
	}
	dialAddr := func(ctx context.Context, _, addr string) (net.Conn, error) {
		c, err := o.DialAddr(ctx, addr)
		return c, markUnsent(err)
	}
	return &Client{byID: newTransport(dialID), byAddr: newTransport(dialAddr)}
}

func markUnsent(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errUnsent, err)
}

func newTransport(dial func(ctx context.Context, network, addr string) (net.Conn, error)) *http.Transport {
	return &http.Transport{
		DialTLSContext: dial, MaxIdleConnsPerHost: idlePerPeer, IdleConnTimeout: idleTimeout,
		ExpectContinueTimeout: continueTimeout, DisableCompression: true,
		WriteBufferSize: 64 << 10, ReadBufferSize: 64 << 10,
	}
}

// CloseIdle closes the connections that are not in use.
func (c *Client) CloseIdle() {
	c.byID.CloseIdleConnections()
	c.byAddr.CloseIdleConnections()
}

// CloseIdleByAddr closes the idle connections that were opened by address. The next calls then
// resolve host names again.
func (c *Client) CloseIdleByAddr() { c.byAddr.CloseIdleConnections() }

// CloseIdleByID closes the idle connections that were dialed by node id, as opposed to by address. It closes those to
// all nodes, because net/http can't close only those to one host.
func (c *Client) CloseIdleByID() { c.byID.CloseIdleConnections() }

func rpcURL(host, path string) string { return "https://" + host + path }

// sendRequest sends one request. It returns the response of a successful call, or the error in the response.
func sendRequest(h *http.Transport, op string, req *http.Request) (*http.Response, error) {
	resp, err := h.RoundTrip(req)
	if err != nil {
		return nil, classifySendError(op, err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}
	defer func() { _ = resp.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(resp.Body, controlBytesMax))
	if err != nil {
		return nil, classifySendError(op, err)
	}
	if resp.Header.Get("Content-Type") != errorType {
		return nil, storage.E(op, storage.KindUnavailable, fmt.Errorf("peer answered %s", resp.Status))
	}
	return nil, decodeError(op, b)
}

// classifySendError returns KindUnavailable (unreachable) if certainly nothing was sent, otherwise
// KindUnknown (outcome_unknown). It wraps err, so that errors.Is finds an error of the request's
// body.
func classifySendError(op string, err error) error {
	if errors.Is(err, errUnsent) {
		return &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.Unreachable, Err: err}
	}
	return &storage.Error{Op: op, Kind: storage.KindUnknown, Code: errcode.OutcomeUnknown, Err: err}
}

// callControlRPC makes a control call, which is any call that does not transfer content. It sends q in
// CBOR and decodes the response.
func callControlRPC[A any](ctx context.Context, h *http.Transport, host, path string, timeout time.Duration, q any) (A, error) {
	var a A
	name, _, _ := strings.Cut(path[1:], "/") // the path may end in a CID
	op := "peer/" + name
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	body, err := cbor.Marshal(q)
	if err != nil {
		return a, storage.E(op, storage.KindInternal, err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, rpcURL(host, path), bytes.NewReader(body))
	if err != nil {
		return a, storage.E(op, storage.KindInternal, err)
	}
	// Without GetBody, net/http can't resend the request over a second connection. After a resend,
	// the caller could not know whether the first request had arrived.
	req.GetBody = nil
	return sendAndDecode[A](h, op, req)
}

// sendAndDecode sends a request and decodes the response.
func sendAndDecode[A any](h *http.Transport, op string, req *http.Request) (A, error) {
	var a A
	resp, err := sendRequest(h, op, req)
	if err != nil {
		return a, err
	}
	defer func() { _ = resp.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(resp.Body, replyBytesMax))
	if err != nil {
		return a, classifySendError(op, err)
	}
	if err := decMode.Unmarshal(b, &a); err != nil {
		return a, storage.E(op, storage.KindInternal, err)
	}
	return a, nil
}

// Propose sends a batch of commands to the leader. After KindUnavailable the commands are certainly
// not applied. After KindUnknown they may be.
func (c *Client) Propose(ctx context.Context, to storage.NodeID, p ProposalBatch) (ProposalReply, error) {
	return callControlRPC[ProposalReply](ctx, c.byID, string(to), pathPropose, proposeTimeout, p)
}

// ReadIndex asks the leader for the index that a node must have applied before it answers a
// linearizable read.
func (c *Client) ReadIndex(ctx context.Context, to storage.NodeID, q ReadIndexRequest) (ReadIndexReply, error) {
	return callControlRPC[ReadIndexReply](ctx, c.byID, string(to), pathReadIndex, controlTimeout, q)
}

// ConfirmQuorumAt returns nil if a quorum of voters confirms the leader of the node at an address during the call.
func (c *Client) ConfirmQuorumAt(ctx context.Context, addr string) error {
	_, err := callControlRPC[ReadIndexReply](ctx, c.byAddr, addr, pathReadIndex, controlTimeout, ReadIndexRequest{Forward: true})
	return err
}

// Term asks a node for its current term.
func (c *Client) Term(ctx context.Context, to storage.NodeID) (uint64, error) {
	return callControlRPC[uint64](ctx, c.byID, string(to), pathTerm, controlTimeout, nil)
}

// Status asks a node for its status.
func (c *Client) Status(ctx context.Context, to storage.NodeID) (Status, error) {
	return callControlRPC[Status](ctx, c.byID, string(to), pathStatus, controlTimeout, nil)
}

// StatusAt asks the node at an address for its status.
func (c *Client) StatusAt(ctx context.Context, addr string) (Status, error) {
	return callControlRPC[Status](ctx, c.byAddr, addr, pathStatus, controlTimeout, nil)
}

// RequestRateGrant asks for permission to admit more requests under a key's rate limit. The argument
// `to` is the node that keeps this key's counter for the whole cluster.
func (c *Client) RequestRateGrant(ctx context.Context, to storage.NodeID, q WindowRequest) (WindowReply, error) {
	return callControlRPC[WindowReply](ctx, c.byID, string(to), pathWindow, windowTimeout, q)
}

// RequestLogs queries the API request log of another node.
func (c *Client) RequestLogs(ctx context.Context, to storage.NodeID, query []byte) ([]byte, error) {
	return callControlRPC[[]byte](ctx, c.byID, string(to), pathLogs, controlTimeout, query)
}

// SendHello sends a hello, with which this node introduces itself, to the node at addr. The result
// describes the other node.
func (c *Client) SendHello(ctx context.Context, addr string, body []byte) ([]byte, error) {
	return callControlRPC[[]byte](ctx, c.byAddr, addr, pathHello, controlTimeout, body)
}

// RequestJoin asks the member whose RPC address is addr to admit this node to the cluster.
func (c *Client) RequestJoin(ctx context.Context, addr string, q JoinRequest) (JoinReply, error) {
	return callControlRPC[JoinReply](ctx, c.byAddr, addr, pathJoin, joinTimeout, q)
}

// ForwardJoin forwards a new node's join request to the leader, whose id is `to`.
func (c *Client) ForwardJoin(ctx context.Context, to storage.NodeID, q JoinRequest) (JoinReply, error) {
	return callControlRPC[JoinReply](ctx, c.byID, string(to), pathJoin, joinTimeout, q)
}

// RemoveMember asks the leader to remove a member.
func (c *Client) RemoveMember(ctx context.Context, to, id storage.NodeID) error {
	_, err := callControlRPC[bool](ctx, c.byID, string(to), pathRemove, joinTimeout, id)
	return err
}

// RemoveDrive asks a node to start removing one of its drives, and returns the drive's status.
func (c *Client) RemoveDrive(ctx context.Context, to storage.NodeID, q RemoveDriveRequest) (storage.DriveStatus, error) {
	return callControlRPC[storage.DriveStatus](ctx, c.byID, string(to), pathRemoveDrive, driveTimeout, q)
}

// ReclaimDrive asks a node to measure one of its drives and, if confirmed, to end its protection.
func (c *Client) ReclaimDrive(ctx context.Context, to storage.NodeID, q ReclaimDriveRequest) (storage.DriveReclaim, error) {
	return callControlRPC[storage.DriveReclaim](ctx, c.byID, string(to), pathReclaimDrive, reclaimTimeout, q)
}

// CheckDrives asks a node to test the drives that are in service, and returns true unless it misses files.
func (c *Client) CheckDrives(ctx context.Context, to storage.NodeID) (bool, error) {
	return callControlRPC[bool](ctx, c.byID, string(to), pathCheckDrives, driveTimeout, nil)
}

// ProbeDrives asks a node to test its drives, and returns true when it has done so.
func (c *Client) ProbeDrives(ctx context.Context, to storage.NodeID) (bool, error) {
	return callControlRPC[bool](ctx, c.byID, string(to), pathProbeDrives, driveTimeout, nil)
}

// PutBlob sends a blob to an owner, and returns the receipt with which the owner confirms that it
// is stored. The body is a framed stream, which contains checksums. If reading it fails, the
// transfer is aborted, so that it never looks complete.
func (c *Client) PutBlob(ctx context.Context, to storage.NodeID, cid storage.CID, framed io.Reader) (storage.Receipt, error) {
	const op = "peer.PutBlob"
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, rpcURL(string(to), pathBlob+cid.String()), io.NopCloser(framed))
	if err != nil {
		return storage.Receipt{}, storage.E(op, storage.KindInternal, err)
	}
	req.ContentLength = storage.FramedSize(cid.Size()) // so that the connection sends the pieces without copying them
	if req.ContentLength >= expectBytesMin {
		req.Header.Set("Expect", "100-continue")
	}
	receipt, err := upload[storage.Receipt](c.byID, op, req)
	if err == nil && (receipt.CID != cid || receipt.Node != to) {
		err = storage.E(op, storage.KindCorrupt, errors.New("the receipt is for something else"))
	}
	return receipt, err
}

// ConfirmBlob asks an owner to confirm again that it stores a blob, and returns the new receipt.
// The bool is false if the owner does not have the blob.
func (c *Client) ConfirmBlob(ctx context.Context, to storage.NodeID, cid storage.CID) (storage.Receipt, bool, error) {
	const op = "peer.ConfirmBlob"
	ctx, cancel := progress.WithTimeout(ctx, controlTimeout) // a new owner first fetches the blob
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, rpcURL(string(to), pathConfirm+cid.String()), http.NoBody)
	if err != nil {
		return storage.Receipt{}, false, storage.E(op, storage.KindInternal, err)
	}
	h, err := sendAndDecode[optional[storage.Receipt]](c.byID, op, requestProgress(req))
	return h.Value, h.Held, err
}

// StatBlob asks a node about its copy of a blob. The bool is false if the node has none.
func (c *Client) StatBlob(ctx context.Context, to storage.NodeID, cid storage.CID) (storage.BlobInfo, bool, error) {
	h, err := callControlRPC[optional[storage.BlobInfo]](ctx, c.byID, string(to), pathBlob+cid.String(), controlTimeout, nil)
	return h.Value, h.Held, err
}

// StatBlobs asks a node which of up to storage.CopyStatusMax blobs it has. The result is in the
// order of cids.
func (c *Client) StatBlobs(ctx context.Context, to storage.NodeID, cids []storage.CID) ([]storage.CopyStatus, error) {
	const op = "peer.StatBlobs"
	holdings, err := callControlRPC[[]byte](ctx, c.byID, string(to), pathStats, controlTimeout, cids)
	if err != nil {
		return nil, err
	}
	if len(holdings) != len(cids) {
		return nil, storage.E(op, storage.KindCorrupt, fmt.Errorf("a reply about %d blobs for %d", len(holdings), len(cids)))
	}
	out := make([]storage.CopyStatus, len(holdings))
	for i, h := range holdings {
		out[i] = storage.CopyStatus(h)
	}
	return out, nil
}

// OpenBlob returns a byte range of a blob as a framed stream, which contains checksums. A negative
// length means up to the end of the blob. The caller checks the stream with a [storage.Unframer].
func (c *Client) OpenBlob(ctx context.Context, to storage.NodeID, cid storage.CID, offset, length int64) (io.ReadCloser, error) {
	return c.openRange(ctx, to, cid, offset, length, url.Values{})
}

// openRange is OpenBlob with further parameters in the query.
func (c *Client) openRange(ctx context.Context, to storage.NodeID, cid storage.CID, offset, length int64, q url.Values) (io.ReadCloser, error) {
	const op = "peer.OpenBlob"
	q.Set("offset", strconv.FormatInt(offset, 10))
	q.Set("length", strconv.FormatInt(length, 10))
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, rpcURL(string(to), pathBlob+cid.String()+"?"+q.Encode()), nil)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	resp, err := sendRequest(c.byID, op, req)
	if err != nil {
		return nil, err
	}
	if length < 0 {
		length = cid.Size() - offset
	}
	if want := storage.FramedSize(length); resp.ContentLength != want {
		return nil, errors.Join(storage.E(op, storage.KindCorrupt, fmt.Errorf("%d bytes for %d", resp.ContentLength, want)), resp.Body.Close())
	}
	return resp.Body, nil
}
