// Package fetch downloads pages and files from URLs that users send. It never connects to the
// node's own host, its networks or the cluster. Callers pass a URL and get a body or an error.
package fetch

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"ringbin/api/web/fields"
	"ringbin/api/web/weburl"
	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Limits of a fetch.
const (
	userAgent    = "ringbin-fetch"
	connectMax   = 5 * time.Second // for the look-up and the connection; the TLS handshake gets as long again
	totalMax     = 30 * time.Second
	redirectsMax = 3
	addressesMax = 4 // addresses of one name that are tried
	headerMax    = 64 << 10
	fetchesMax   = 16 // fetches at a time
	fetchesEach  = 8  // fetches at a time for one account or client address
)

// Rules are the operator's restrictions on the ports and addresses that a Fetcher may connect to.
type Rules struct {
	Ports []int64        // 80 and 443 when empty
	Deny  []netip.Prefix // refused in addition to refusedPrefixes
	Nodes []string       // addresses or host names of the cluster's nodes, with or without port
}

// Options configure a Fetcher. Only Rules is required. Tests set the others.
type Options struct {
	Rules   func() Rules // called for each fetch
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
	Dial    func(ctx context.Context, to netip.AddrPort) (net.Conn, error)
	TLS     *tls.Config
}

// Fetcher sends requests to public addresses only. For each URL, redirects included, it looks up
// the name one time, checks the addresses, and connects to one of them. So a DNS server can't pass
// the check with one address and then answer with another. Every failure but a [limitError] gives the
// same error, because different errors would show a user which internal servers answer.
type Fetcher struct {
	o     Options
	slots *fairshare.Pool
}

// New returns a Fetcher.
func New(o Options) *Fetcher {
	if o.Resolve == nil {
		o.Resolve = func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		}
	}
	if o.Dial == nil {
		o.Dial = func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "tcp", to.String())
		}
	}
	return &Fetcher{o: o, slots: fairshare.New(fetchesMax, fetchesEach)}
}

// TextFailed is the message of the error that this package reports for every failure.
const TextFailed = "Failed to fetch URL"

// limitError describes what a URL must be to stay within a limit. It is the only cause that a client learns.
type limitError string

func (e limitError) Error() string { return "the URL must be " + string(e) }

// fetchFailedError copies the text of err instead of wrapping it, so that callers can't find io.EOF or another Kind in
// the error chain.
func fetchFailedError(err error) error {
	if want, isLimit := errors.AsType[limitError](err); isLimit {
		return storage.Invalid("paste69", errcode.FetchFailed, "url", string(want))
	}
	return &storage.Error{Op: "paste69", Kind: storage.KindInvalid, Code: errcode.FetchFailed, Text: TextFailed, Err: errors.New(err.Error())}
}

// File is a fetched file.
type File struct {
	Body    io.ReadCloser // if reading fails, it returns the same error as Get
	Name    string        // may be ""
	Charset string        // that the server declared, or ""
}

// Get fetches a file of at most limit bytes, counted after decompression. The caller closes its body.
func (f *Fetcher) Get(ctx context.Context, rawURL string, limit int64) (File, error) {
	target, err := weburl.Normalize(rawURL)
	if err != nil {
		return File{}, fetchFailedError(err)
	}
	u, err := weburl.Parse(target)
	if err != nil {
		return File{}, fetchFailedError(err)
	}

	resp, err := f.requestFinalResponse(ctx, u, totalMax) //nolint:bodyclose // the caller closes it
	if err != nil {
		return File{}, fetchFailedError(err)
	}
	return File{
		Body:    &fetchedBody{ReadCloser: resp.Body, limit: limit},
		Name:    cmp.Or(declaredName(resp.Header), nameInURLs(u, resp.Request.URL)),
		Charset: fields.Charset(resp.Header.Get("Content-Type")),
	}, nil
}

// declaredName returns the file name in Content-Disposition, or "" if that is missing or malformed. Like browsers, it
// decodes percent escapes in a plain filename parameter.
func declaredName(h http.Header) string {
	disposition := h.Get("Content-Disposition")
	declared, err := fields.ParseDisposition(disposition)
	if err != nil {
		return ""
	}

	name := declared.Filename
	isExtended := strings.Contains(disposition, "*=")
	plain, err := url.PathUnescape(name)
	if err == nil && utf8.ValidString(plain) && !isExtended {
		name = plain
	}

	base := name[strings.LastIndexAny(name, `/\`)+1:]
	if strings.Trim(base, ". ") == "" {
		return ""
	}
	return name
}

// scriptExtensions end the names of programs that serve files, and say nothing about these files.
var scriptExtensions = []string{".php", ".asp", ".aspx", ".ashx", ".jsp", ".cgi", ".do"}

// nameInURLs returns the file name in the URL after redirects. Download sites often redirect a file's name to a hash
// in their storage, so a requested name with an extension wins over one without.
func nameInURLs(requested, final *url.URL) string {
	first, last := lastSegment(requested), lastSegment(final)
	extension := strings.ToLower(path.Ext(first))
	requestNamesFile := extension != "" && !slices.Contains(scriptExtensions, extension)
	if requestNamesFile && path.Ext(last) == "" {
		return first
	}
	return cmp.Or(last, first)
}

func lastSegment(u *url.URL) string {
	segments := strings.FieldsFunc(u.Path, func(r rune) bool { return r == '/' })
	if len(segments) == 0 {
		return ""
	}
	return segments[len(segments)-1]
}

// fetchedBody limits the size of a body, and turns its read errors into the error fetch_failed.
type fetchedBody struct {
	io.ReadCloser

	read, limit int64
}

func (b *fetchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	if b.read > b.limit {
		return 0, fetchFailedError(limitError(fmt.Sprintf("a file of at most %d bytes", b.limit)))
	}
	if err != nil && err != io.EOF { //nolint:errorlint // not wrapped at the regular end
		err = fetchFailedError(err)
	}
	return n, err
}

// requestFinalResponse requests u, follows redirects, and returns the final 200 response. The fetch occupies one of
// the Fetcher's concurrency slots until the caller closes the response body.
func (f *Fetcher) requestFinalResponse(ctx context.Context, u *url.URL, total time.Duration) (*http.Response, error) {
	tooSlow := limitError(fmt.Sprintf("a file that downloads within %.0f seconds", total.Seconds()))
	ctx, cancel := context.WithTimeoutCause(ctx, total, tooSlow) // net/http fails with the cause
	release, err := f.acquireSlot(ctx)
	if err != nil {
		cancel()
		return nil, err
	}
	done := func() {
		cancel()
		release()
	}

	rules := f.o.Rules()
	own, err := f.ownAddresses(ctx, rules.Nodes)
	if err != nil {
		done()
		return nil, err
	}

	resp, err := f.followRedirects(ctx, u, &hop{f: f, rules: rules, own: own})
	if err != nil {
		done()
		return nil, err
	}
	resp.Body = &releasingBody{ReadCloser: resp.Body, release: done}
	return resp, nil
}

// acquireSlot waits until the limits of concurrent fetches allow one more. The caller calls release at
// the end of its fetch.
func (f *Fetcher) acquireSlot(ctx context.Context) (release func(), err error) {
	release, err = f.slots.Acquire(ctx, "fetch.acquireSlot", 1, totalMax)
	if err != nil {
		return nil, limitError(fmt.Sprintf("one of at most %d concurrent fetches of an account, and %d of a node. Try again later", fetchesEach, fetchesMax))
	}
	return release, nil
}

// releasingBody calls end when it is closed for the first time.
type releasingBody struct {
	io.ReadCloser

	release func()
}

func (b *releasingBody) Close() error {
	err := b.ReadCloser.Close()
	if b.release != nil {
		b.release()
		b.release = nil
	}
	return err
}

// ownAddresses returns the IP addresses of this host and of the cluster's nodes, which must never be fetched from. It
// skips a node whose host name does not exist. Any other DNS failure is an error, because the list would be incomplete.
func (f *Fetcher) ownAddresses(ctx context.Context, nodes []string) ([]netip.Addr, error) {
	var own []netip.Addr
	interfaces, err := net.InterfaceAddrs()
	if err != nil {
		return nil, err
	}
	for _, i := range interfaces {
		if p, err := netip.ParsePrefix(i.String()); err == nil {
			own = append(own, p.Addr().Unmap().WithZone(""))
		}
	}

	for _, node := range nodes {
		host := node
		if h, _, err := net.SplitHostPort(node); err == nil {
			host = h
		}

		addresses, err := f.resolveHost(ctx, strings.Trim(host, "[]"))
		if notFound, ok := errors.AsType[*net.DNSError](err); ok && notFound.IsNotFound {
			continue
		}
		if err != nil {
			return nil, err
		}

		for _, a := range addresses {
			own = append(own, a.Unmap().WithZone(""))
		}
	}
	return own, nil
}

func (f *Fetcher) resolveHost(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a}, nil
	}
	return f.o.Resolve(ctx, host)
}

// followRedirects sends the first request and follows redirects. It checks each URL.
func (f *Fetcher) followRedirects(ctx context.Context, u *url.URL, h *hop) (*http.Response, error) {
	for redirects := 0; ; redirects++ {
		if err := h.checkURL(u); err != nil {
			return nil, err
		}

		resp, err := h.get(ctx, u)
		if err != nil {
			return nil, err
		}
		if resp.StatusCode == http.StatusOK && isUncompressed(resp.Header) {
			return resp, nil
		}

		_ = resp.Body.Close() // a redirect has no useful body
		next := redirectLocation(resp)
		if next == "" {
			return nil, fmt.Errorf("answered %d", resp.StatusCode)
		}
		if redirects == redirectsMax {
			return nil, limitError(fmt.Sprintf("a file behind at most %d redirects", redirectsMax))
		}
		u, err = u.Parse(next)
		if err != nil {
			return nil, weburl.ErrInvalid // err would quote the URL
		}
	}
}

// isUncompressed reports whether a body has no Content-Encoding. The transport asks only for gzip. If a
// server sends gzip, the transport decompresses the body and removes the header.
func isUncompressed(h http.Header) bool {
	return !slices.ContainsFunc(h.Values("Content-Encoding"), func(v string) bool {
		return v != "" && !strings.EqualFold(v, "identity")
	})
}

// redirectLocation returns the URL that a response redirects to, or "" if it is not a redirect.
func redirectLocation(resp *http.Response) string {
	switch resp.StatusCode {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther,
		http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return resp.Header.Get("Location")
	}
	return ""
}

// hop sends the requests of one fetch and checks their addresses.
type hop struct {
	f     *Fetcher
	rules Rules
	own   []netip.Addr
}

var errRefused = errors.New("refused")

// checkURL refuses a URL with a forbidden port, with credentials or without a host, and one that is too long.
// It runs before the DNS lookup.
func (h *hop) checkURL(u *url.URL) error {
	ports := h.rules.Ports
	if len(ports) == 0 {
		ports = []int64{80, 443}
	}

	port, ok := weburl.Port(u)
	hasAllowedPort := ok && slices.Contains(ports, port)
	hasOnlyHost := u.User == nil && u.Hostname() != ""
	if !hasAllowedPort || !hasOnlyHost || len(u.String()) > weburl.Max {
		return errRefused
	}
	return nil
}

// get sends a GET over a new connection.
func (h *hop) get(ctx context.Context, u *url.URL) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", userAgent)

	t := &http.Transport{ // without proxy and cookies; closed after the request
		DialContext:            h.dial,
		TLSClientConfig:        h.f.o.TLS.Clone(),
		TLSHandshakeTimeout:    connectMax,
		DisableKeepAlives:      true,
		MaxResponseHeaderBytes: headerMax,
	}
	return t.RoundTrip(req)
}

// dial resolves the host name once, and connects to one of the resulting IP addresses that is not forbidden.
func (h *hop) dial(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectMax)
	defer cancel()

	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	addresses, err := h.f.resolveHost(ctx, host)
	if err != nil {
		return nil, err
	}

	err = errRefused
	tried := 0
	for _, a := range addresses {
		to, badPort := netip.ParseAddrPort(net.JoinHostPort(a.String(), port))
		isAllowed := badPort == nil && !isForbiddenAddr(to.Addr(), h.rules.Deny, h.own)
		if !isAllowed || tried == addressesMax {
			continue
		}

		tried++
		conn, refusal := h.f.o.Dial(ctx, to)
		if refusal == nil {
			return conn, nil
		}
		err = refusal
	}
	return nil, err
}
