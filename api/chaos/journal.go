package chaos

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"regexp"
	"sync"
)

// removalBodyMax is how much of a request's body is searched for the id that it deletes.
const removalBodyMax = 64 << 10

// Journal records the writes that pass a relay. A write is acknowledged once its whole response has reached the client.
type Journal struct {
	before inventory // see [Journal.SetBaseline]

	mu      sync.Mutex // protects the fields below
	writes  []*write
	byKey   map[[2]string]*write // by request and Idempotency-Key, or by the path of a resumable upload
	created map[item]bool        // by any response of a node, whether or not the client has received it
	removed map[string]bool      // the words of requests that may have deleted something
}

// write is a request with all its retries. Without an Idempotency-Key, each attempt is a write of its own.
type write struct {
	request, key string
	resumes      bool   // it is a resumable upload, and request is its path
	isBegun      bool   // the client has shown that it needs a result: it has sent a key, or bytes of a resumable upload
	decided      bool   // the client has received a final response
	acknowledged effect // of the last successful response that it has received
}

// NewJournal returns an empty journal.
func NewJournal() *Journal {
	return &Journal{byKey: map[[2]string]*write{}, created: map[item]bool{}, removed: map[string]bool{}}
}

// watch records an attempt. It returns the request and the handler to use in place of its arguments. `passes` reports
// whether the relay lets the response through.
func (j *Journal) watch(r *http.Request, node http.Handler, passes bool) (*http.Request, http.Handler) {
	request := describe(r)
	if removal.MatchString(request) {
		r = j.recordRemoval(r)
	}
	rt, isListed := findRoute(request)
	if !isListed && !isRetriable(r) {
		return r, node
	}

	attempted := j.recordAttempt(rt, r)
	return r, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The response is recorded before it is sent, so the journal is complete as soon as the client is done.
		held := &heldResponse{ResponseWriter: w}
		node.ServeHTTP(held, r)
		status, body := cmp.Or(held.status, http.StatusOK), held.body.Bytes()

		var result effect
		if status < http.StatusMultipleChoices {
			result = rt.parseEffect(w.Header(), body)
		}
		isCanceled := r.Context().Err() != nil
		j.recordResponse(attempted, result, passes && !isCanceled && rt.isDecidedBy(status, body, result))
		if isCanceled {
			panic(http.ErrAbortHandler) // the connection may still be open, and must not deliver what counts as lost
		}

		w.WriteHeader(status)
		_, _ = w.Write(body)
	})
}

func (j *Journal) recordAttempt(rt route, r *http.Request) *write {
	w := &write{request: describe(r), key: r.Header.Get("Idempotency-Key")}
	w.isBegun = w.key != ""
	if rt.resumes {
		w = &write{request: r.URL.Path, resumes: true, isBegun: !isRead(r)}
	}
	id := [2]string{w.request, w.key}

	j.mu.Lock()
	defer j.mu.Unlock()
	if earlier := j.byKey[id]; earlier != nil {
		earlier.isBegun = earlier.isBegun || w.isBegun
		return earlier
	}
	j.writes = append(j.writes, w)
	if w.key != "" || rt.resumes {
		j.byKey[id] = w
	}
	return w
}

func (j *Journal) recordResponse(w *write, result effect, decides bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if result.created != (item{}) {
		j.created[result.created] = true
	}
	if !decides {
		return
	}

	w.decided = true
	if result != (effect{}) {
		w.acknowledged = result
	}
}

// word matches ids and CIDs.
var word = regexp.MustCompile(`[\w-]+`)

// recordRemoval excuses whatever a request names, because it may take effect without a response. It returns the request
// with its body intact.
func (j *Journal) recordRemoval(r *http.Request) *http.Request {
	start, _ := io.ReadAll(io.LimitReader(r.Body, removalBodyMax)) // the node gets the error when it reads the rest
	intact := r.WithContext(r.Context())
	if len(start) > 0 {
		intact.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(start), r.Body), r.Body}
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	for _, name := range word.FindAllString(r.URL.Path+" "+r.URL.RawQuery+" "+string(start), -1) {
		j.removed[name] = true
	}
	return intact
}

// heldResponse keeps the response to a write in memory. The largest repeats a bin's record, which the node limits.
type heldResponse struct {
	http.ResponseWriter

	status int
	body   bytes.Buffer
}

func (h *heldResponse) WriteHeader(status int) {
	if isInterim(status) {
		h.ResponseWriter.WriteHeader(status)
		return
	}
	h.status = status
}

func (h *heldResponse) Write(p []byte) (int, error) { return h.body.Write(p) }

// FlushError keeps an [http.ResponseController] from sending the headers early.
func (*heldResponse) FlushError() error { return nil }

// Unwrap lets a node set its deadlines.
func (h *heldResponse) Unwrap() http.ResponseWriter { return h.ResponseWriter }
