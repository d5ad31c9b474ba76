package httpserver

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"ringbin/cluster/drain"
	"ringbin/node/optionfile"
	"ringbin/storage"
)

// Limits and times of the HTTP ports.
const (
	readHeaderTimeout = 5 * time.Second
	idleTimeout       = 2 * time.Minute
	headerBytesMax    = 32 << 10
	cookieBytesMax    = 1 << 20 // more than browsers store for one domain
	streamsMax        = 100     // requests that one HTTP/2 connection may have open
)

// RaiseHeaderLimit raises the server's header size limit, so that a browser can send all its cookies. The handler must
// then limit the other headers itself. Use it only for a server without TLS, whose clients are local or behind a proxy
// that buffers headers. Otherwise clients could exhaust the memory by sending large, incomplete headers.
func RaiseHeaderLimit(s *drain.Server) { s.MaxHeaderBytes = cookieBytesMax }

// NewServer returns a server for an HTTP port. ctx is the context of all its requests. Errors of
// net/http are mostly caused by broken clients, so they are logged at debug level, with client
// input truncated.
func NewServer(ctx context.Context, h http.Handler, logger *slog.Logger) *drain.Server {
	return drain.New(&http.Server{
		Handler: h, ReadHeaderTimeout: readHeaderTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: headerBytesMax,
		HTTP2:       &http.HTTP2Config{MaxConcurrentStreams: streamsMax},
		ErrorLog:    slog.NewLogLogger(SanitizingLogger(logger).Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: withConn,
	})
}

// Certificate is the public port's certificate, which can be reloaded.
type Certificate struct {
	certFile, keyFile string
	current           atomic.Pointer[tls.Certificate]
	fault             atomic.Pointer[string] // why the last Reload failed; nil: it did not
}

// OpenCertificate reads a certificate and its key.
func OpenCertificate(certFile, keyFile string) (*Certificate, error) {
	c := &Certificate{certFile: certFile, keyFile: keyFile}
	return c, c.Reload()
}

// Reload reads the files again. If that fails, the old certificate stays in use.
func (c *Certificate) Reload() error {
	pair, err := optionfile.ReadKeyPair(c.certFile, c.keyFile)
	if err != nil {
		c.fault.Store(new(err.Error()))
		return &storage.Error{Op: "httpserver.Reload", Kind: storage.KindInvalid, Field: "tls-cert", Text: "certificate or key can't be read: " + err.Error()}
	}
	c.current.Store(&pair)
	c.fault.Store(nil)
	return nil
}

// File returns the name of the file with the certificate.
func (c *Certificate) File() string { return c.certFile }

// LoadError returns why the last Reload of the certificate and key failed, or "" if it succeeded.
func (c *Certificate) LoadError() string {
	if why := c.fault.Load(); why != nil {
		return *why
	}
	return ""
}

// Expires returns when the certificate in use expires, in Unix milliseconds.
func (c *Certificate) Expires() int64 { return c.current.Load().Leaf.NotAfter.UnixMilli() }

// Get returns the certificate in use, for tls.Config.
func (c *Certificate) Get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return c.current.Load(), nil
}
