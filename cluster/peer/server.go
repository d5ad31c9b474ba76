package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"strconv"
	"time"

	"github.com/fxamacker/cbor/v2"

	"ringbin/cluster/drain"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/progress"
)

// ServerOptions configure a Server.
type ServerOptions struct {
	Logger *slog.Logger
	// PeerID returns the caller's id from its verified certificate.
	PeerID func(tls.ConnectionState) (storage.NodeID, bool)
	// OnPanic is called with each panic of a call, after the server has recovered it. It may be
	// nil.
	OnPanic func(value any, stack []byte)
}

// Server handles the calls of other nodes.
type Server struct {
	b        Backend
	o        ServerOptions
	http     *drain.Server
	blobs    chan struct{}
	controls chan struct{}
}

type callerKey struct{}

// CallingNode returns the node that made the call to which ctx belongs.
func CallingNode(ctx context.Context) (storage.NodeID, bool) {
	id, ok := ctx.Value(callerKey{}).(storage.NodeID)
	return id, ok
}

// NewServer returns a server that passes calls to b.
func NewServer(b Backend, o ServerOptions) *Server {
	s := &Server{b: b, o: o, blobs: make(chan struct{}, blobsMax), controls: make(chan struct{}, controlsMax)}
	mux := http.NewServeMux()
	mux.HandleFunc("PUT "+pathBlob+"{cid}", s.wrapHandler(s.blobs, s.putBlob))
	mux.HandleFunc("POST "+pathBundle, s.wrapHandler(s.blobs, s.putBundle))
	mux.HandleFunc("GET "+pathBlob+"{cid}", s.wrapHandler(s.blobs, s.getBlob))
	mux.HandleFunc("POST "+pathFetch, s.wrapHandler(s.blobs, s.fetchBlobs))
	mux.HandleFunc("POST "+pathConfirm+"{cid}", s.wrapHandler(s.controls, blobQueryHandler(b.ConfirmBlob)))
	mux.HandleFunc("POST "+pathBlob+"{cid}", s.wrapHandler(s.controls, blobQueryHandler(b.StatBlob)))
	mux.HandleFunc("POST "+pathStats, s.wrapHandler(s.controls, cborRPCHandler(statBytesMax, controlTimeout, s.statBlobs)))
	mux.HandleFunc("POST "+pathRemnants, s.wrapHandler(s.controls, cborRPCHandler(statBytesMax, remnantsTimeout, s.remnants)))
	mux.HandleFunc("POST "+pathCheckBlob, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, checkBlobTimeout, b.CheckBlob)))
	mux.HandleFunc("POST "+pathBlobUses, s.wrapHandler(s.controls, cborRPCHandler(statBytesMax, controlTimeout, b.BlobUses)))
	mux.HandleFunc("POST "+pathPropose, s.wrapHandler(s.controls, cborRPCHandler(batchBytesMax, proposeTimeout, b.Propose)))
	mux.HandleFunc("POST "+pathReadIndex, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, controlTimeout, b.ReadIndex)))
	mux.HandleFunc("POST "+pathWithdrawal, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, controlTimeout, b.RecordWithdrawal)))
	mux.HandleFunc("POST "+pathTerm, s.wrapHandler(s.controls, noArgumentHandler(controlTimeout, b.Term)))
	mux.HandleFunc("POST "+pathHello, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, controlTimeout, b.Hello)))
	mux.HandleFunc("POST "+pathJoin, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, joinTimeout, b.Join)))
	mux.HandleFunc("POST "+pathRemove, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, joinTimeout, func(ctx context.Context, id storage.NodeID) (bool, error) {
		return true, b.Remove(ctx, id)
	})))
	mux.HandleFunc("POST "+pathRemoveDrive, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, driveTimeout, b.RemoveDrive)))
	mux.HandleFunc("POST "+pathReclaimDrive, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, reclaimTimeout, b.ReclaimDrive)))
	mux.HandleFunc("POST "+pathProbeDrives, s.wrapHandler(s.controls, noArgumentHandler(driveTimeout, b.ProbeDrives)))
	mux.HandleFunc("POST "+pathCheckDrives, s.wrapHandler(s.controls, noArgumentHandler(driveTimeout, b.CheckDrives)))
	mux.HandleFunc("POST "+pathScheduleRepair, s.wrapHandler(s.controls, noArgumentHandler(controlTimeout, b.ScheduleRepair)))
	mux.HandleFunc("POST "+pathFlushBackup, s.wrapHandler(s.controls, s.flushBackup))
	mux.HandleFunc("POST "+pathStatus, s.wrapHandler(s.controls, noArgumentHandler(controlTimeout, b.Status)))
	mux.HandleFunc("POST "+pathLogs, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, controlTimeout, b.RequestLogs)))
	mux.HandleFunc("POST "+pathWindow, s.wrapHandler(s.controls, cborRPCHandler(controlBytesMax, windowTimeout, b.RequestRateGrant)))
	binTurns := make(chan struct{}, binTurnsMax)
	mux.HandleFunc("POST "+pathBinTurn, s.wrapHandler(binTurns, cborRPCHandler(controlBytesMax, controlTimeout, b.BinTurn)))
	s.http = drain.New(&http.Server{
		Handler: mux, ReadHeaderTimeout: headerTimeout, IdleTimeout: 2 * idleTimeout, MaxHeaderBytes: headerBytesMax,
		ConnContext: withCaller,
		ErrorLog:    slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),
	})
	return s
}

// Serve handles calls until Shutdown. The TLS handshake of l's connections must be finished.
func (s *Server) Serve(l net.Listener) error {
	if err := s.http.Serve(memberListener{Listener: l, peerID: s.o.PeerID}); !errors.Is(err, http.ErrServerClosed) {
		return storage.E("peer.Serve", storage.KindInternal, err)
	}
	return nil
}

// Shutdown lets running calls finish until ctx ends, then closes their connections.
func (s *Server) Shutdown(ctx context.Context) error {
	return s.http.Shutdown(ctx)
}

// memberListener hides from net/http that its connections use TLS. net/http would close them,
// because it does not know their ALPN protocol. The listener also reads the caller's id, once for
// each connection.
type memberListener struct {
	net.Listener
	peerID func(tls.ConnectionState) (storage.NodeID, bool)
}

// Accept implements net.Listener.
func (l memberListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err // unwrapped, because net/http inspects the error
		}
		if t, ok := c.(interface{ ConnectionState() tls.ConnectionState }); ok {
			if id, ok := l.peerID(t.ConnectionState()); ok {
				return memberConn{Conn: c, id: id}, nil
			}
		}
		_ = c.Close() // the other side is not a member
	}
}

type memberConn struct {
	net.Conn
	id storage.NodeID
}

func withCaller(ctx context.Context, c net.Conn) context.Context {
	if m, ok := c.(memberConn); ok {
		return context.WithValue(ctx, callerKey{}, m.id)
	}
	return ctx
}

type handler func(w http.ResponseWriter, r *http.Request) error

// wrapHandler wraps an RPC handler. It limits the number of concurrent calls, recovers panics, and sends errors to the
// caller.
func (s *Server) wrapHandler(slots chan struct{}, h handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if p := recover(); p != nil {
				if p == http.ErrAbortHandler { //nolint:errorlint // net/http compares this sentinel with ==, too
					panic(p)
				}
				stack := debug.Stack()
				s.o.Logger.Error("peer call panicked", "path", r.Pattern, "panic", fmt.Sprint(p), "stack", string(stack))
				if s.o.OnPanic != nil {
					s.o.OnPanic(p, stack)
				}
				panic(http.ErrAbortHandler)
			}
		}()
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		default:
			s.writeError(w, &storage.Error{Op: "peer.wrapHandler", Kind: storage.KindUnavailable, Code: errcode.Overloaded})
			return
		}
		if err := h(w, r); err != nil {
			s.writeError(w, err)
		}
	}
}

func (s *Server) writeError(w http.ResponseWriter, err error) {
	w.Header().Set("Content-Type", errorType)
	w.WriteHeader(wireStatus)
	_, _ = w.Write(encodeError(err)) // ignore the error: the caller is gone
}

func writeCBOR(w http.ResponseWriter, v any) error {
	b, err := cbor.Marshal(v)
	if err != nil {
		return storage.E("peer.writeCBOR", storage.KindInternal, err)
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	_, _ = w.Write(b) // ignore the error: the caller is gone
	return nil
}

// cborRPCHandler returns the handler for an RPC whose request and response are each one CBOR value.
func cborRPCHandler[Q, A any](bytesMax int64, timeout time.Duration, f func(context.Context, Q) (A, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bytesMax))
		if err != nil {
			return storage.E("peer.cborRPCHandler", storage.KindInvalid, err)
		}
		var q Q
		if err := decMode.Unmarshal(b, &q); err != nil {
			return storage.E("peer.cborRPCHandler", storage.KindInvalid, err)
		}
		return noArgumentHandler(timeout, func(ctx context.Context) (A, error) { return f(ctx, q) })(w, r)
	}
}

// noArgumentHandler returns the handler for an RPC that takes no arguments.
func noArgumentHandler[A any](timeout time.Duration, f func(context.Context) (A, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		a, err := f(ctx)
		if err != nil {
			return err
		}
		return writeCBOR(w, a)
	}
}

func pathCID(r *http.Request) (storage.CID, error) {
	cid, err := storage.ParseBlobName(r.PathValue("cid"))
	return cid, storage.Wrap("peer.pathCID", storage.KindInvalid, err)
}

func (s *Server) putBlob(w http.ResponseWriter, r *http.Request) error {
	cid, err := pathCID(r)
	if err != nil {
		return err
	}
	body := newProgressReader(w, r)
	receipt, err := s.b.PutBlob(body.ctx, cid, body)
	if err != nil {
		return err
	}
	return writeCBOR(w, receipt)
}

// progressReader extends the read deadline and tells the caller as long as a body makes progress. A read returns at most one TLS
// record. Reads are therefore frequent, so the deadline is renewed only once per deadlineEvery.
type progressReader struct {
	r   io.Reader
	c   *http.ResponseController
	ctx context.Context // io.Reader has no context parameter
	set time.Time
}

func newProgressReader(w http.ResponseWriter, r *http.Request) *progressReader {
	return &progressReader{r: r.Body, c: http.NewResponseController(w), ctx: forwardProgress(w, r)}
}

func (b *progressReader) Read(p []byte) (int, error) {
	if now := time.Now(); now.Sub(b.set) >= deadlineEvery {
		if err := b.c.SetReadDeadline(now.Add(progressTimeout)); err != nil {
			return 0, fmt.Errorf("set deadline: %w", err)
		}
		b.set = now
	}
	n, err := b.r.Read(p)
	if n > 0 {
		progress.Report(b.ctx)
	}
	return n, err
}

// blobQueryHandler returns the handler for a query about one blob. The reply also says whether this node has the blob.
func blobQueryHandler[T any](f func(context.Context, storage.CID) (T, bool, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		cid, err := pathCID(r)
		if err != nil {
			return err
		}
		v, ok, err := f(forwardProgress(w, r), cid)
		if err != nil {
			return err
		}
		return writeCBOR(w, optional[T]{Value: v, Held: ok})
	}
}

// statBlobs returns one byte for each blob, its storage.CopyStatus.
func (s *Server) statBlobs(ctx context.Context, cids []storage.CID) ([]byte, error) {
	if len(cids) > storage.CopyStatusMax {
		return nil, storage.Invalid("peer.statBlobs", "", "cids", fmt.Sprintf("up to %d", storage.CopyStatusMax))
	}
	holdings, err := s.b.StatBlobs(ctx, cids)
	if err != nil {
		return nil, err
	}
	out := make([]byte, len(holdings))
	for i, h := range holdings {
		out[i] = byte(h)
	}
	return out, nil
}

// getBlob sends a range of a blob as a framed stream, with a Content-Length. So a response that was
// cut off never looks complete.
func (s *Server) getBlob(w http.ResponseWriter, r *http.Request) error {
	cid, err := pathCID(r)
	if err != nil {
		return err
	}
	offset, length, err := parseRange(r, cid)
	if err != nil {
		return err
	}
	open := s.b.OpenBlob
	if r.URL.Query().Has(queryRemnant) {
		open = s.b.OpenRemnant
	}
	body, err := open(r.Context(), cid, offset, length)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	size := storage.FramedSize(length)
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	w.Header().Set("Content-Type", "application/octet-stream")
	out := &progressWriter{w: w, c: http.NewResponseController(w)}
	if n, err := io.Copy(out, body); err != nil || n != size {
		s.o.Logger.Debug("blob transfer incomplete", "blob", cid, "sent", n, "err", err)
		panic(http.ErrAbortHandler)
	}
	return nil
}

func parseRange(r *http.Request, cid storage.CID) (offset, length int64, err error) {
	q := r.URL.Query()
	offset, err1 := strconv.ParseInt(q.Get("offset"), 10, 64)
	length, err2 := strconv.ParseInt(q.Get("length"), 10, 64)
	if err := errors.Join(err1, err2); err != nil {
		return 0, 0, storage.E("peer.parseRange", storage.KindInvalid, err)
	}
	if offset < 0 || offset > cid.Size() || length > cid.Size()-offset {
		return 0, 0, storage.E("peer.parseRange", storage.KindRange, nil)
	}
	if length < 0 {
		length = cid.Size() - offset
	}
	return offset, length, nil
}

// progressWriter extends the write deadline as long as a response makes progress.
type progressWriter struct {
	w io.Writer
	c *http.ResponseController
}

func (b *progressWriter) Write(p []byte) (int, error) {
	if err := b.c.SetWriteDeadline(time.Now().Add(progressTimeout)); err != nil {
		return 0, fmt.Errorf("set deadline: %w", err)
	}
	return b.w.Write(p)
}
