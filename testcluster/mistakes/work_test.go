package mistakes_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/storage"
	"ringbin/testcluster"
)

// This file has the steps that are no mistakes: the work of clients, restarts and power cuts.

const (
	patience  = 3 * time.Second // of a client
	writesMax = 24              // about as many writes and syncs as a drive gets for an attach or an upload
)

// history is the state of one cluster, as its clients know it. A copy of a single node's data directory begins
// a new history, and so does an empty data directory.
type history struct {
	name     string
	account  string           // of the clients
	key      string           // of that account
	bucket   bucketKey        // zero until the account has a bucket
	dirs     map[int][]string // its data directories, by machine
	live     []storage.CID
	deleted  []storage.CID
	unwanted []storage.CID // may be live, but the operator will delete them: a request for them has failed
}

// blob is content that a client has uploaded. Its key in the sequence is the CID of what the client has sent.
type blob struct {
	name    string
	content []byte
	sse     encryption // "" unless it is an S3 object
	forms   []form     // in which nodes may store it
	// guardedFor is the history for which invariant 1 protects the blob, or nil.
	guardedFor *history
	attached   bool // the last look has found an intact copy
}

func ordinarySteps() []step {
	return []step{
		{8, func(s *sequence) { s.upload(s.real, s.anyClient()) }},
		{2, (*sequence).uploadAgain},
		{5, func(s *sequence) { s.deleteAny(s.real, s.anyClient(), s.real.live) }},
		{4, func(s *sequence) { s.awaitCollection(s.Operator(s.anyNode())) }},
		{6, (*sequence).readAttached},
		{3, func(s *sequence) { s.whileDown(s.anyNode(), func() {}) }},
		{3, (*sequence).losePowerAtWrite},
		{5, (*sequence).undoAny},
		{1, (*sequence).recoverFully},
	}
}

func (s *sequence) anyClient() *testcluster.Client { return s.Client(s.anyNode(), "") }

// as returns a client like cl, with another key.
func as(cl *testcluster.Client, key string) *testcluster.Client {
	other := *cl
	other.Key, other.Patience = key, patience
	return &other
}

var settings = fmt.Sprintf(`{"deletion_grace_seconds":%.0f,"rate_limit_ip_per_minute":0,"rate_limit_key_per_minute":0}`, grace.Seconds())

// foundHistory configures a new cluster and creates its account. The journal of the test cluster does not know the
// account, because it cannot tell histories apart.
func (s *sequence) foundHistory(name string, operator *testcluster.Client) *history {
	var created struct{ ID, Key string }
	s.mustSend(operator, http.MethodPatch, "/api/admin/settings", settings, nil)
	s.mustSend(operator, http.MethodPost, "/api/admin/accounts", `{"email":"client@example.com","name":"Client","balance_cents":1000000}`, &created)
	account := created.ID
	s.mustSend(operator, http.MethodPost, "/api/admin/accounts/"+account+"/apikeys", `{"name":"test"}`, &created)
	h := s.newHistory(name, created.Key)
	h.account = account
	return h
}

// mustSend decodes the response into `result`, unless that is nil.
func (s *sequence) mustSend(cl *testcluster.Client, method, path, body string, result any) {
	a, err := cl.Do(method, path, nil, strings.NewReader(body))
	if err = failureOf(a, err); err == nil && result != nil {
		err = a.JSON(result)
	}
	if err != nil {
		s.t.Fatalf("%s %s: %v", method, path, err)
	}
}

// failureOf returns an error unless a request has succeeded.
func failureOf(a testcluster.Answer, err error) error {
	if err == nil && a.Status >= http.StatusMultipleChoices {
		return fmt.Errorf("%d %s", a.Status, bytes.TrimSpace(a.Body))
	}
	return err
}

// configure changes settings, which the cluster may refuse.
func (s *sequence) configure(cl *testcluster.Client, patch string) error {
	return failureOf(as(cl, s.AdminToken()).Do(http.MethodPatch, "/api/admin/settings", nil, strings.NewReader(patch)))
}

// fork returns a history that begins with the present state of the real one.
func (s *sequence) fork(name string) *history {
	h := s.newHistory(name, s.real.key)
	h.account, h.bucket, h.live, h.unwanted = s.real.account, s.real.bucket, slices.Clone(s.real.live), slices.Clone(s.real.unwanted)
	return h
}

func (s *sequence) newHistory(name, key string) *history {
	h := &history{name: name, key: key, dirs: map[int][]string{}}
	s.histories = append(s.histories, h)
	return h
}

func (s *sequence) newBlob() storage.CID {
	cid := s.newContent(pick(s, s.blobSizes))
	s.addForms(s.blobs[cid], cid, s.blobs[cid].content)
	return cid
}

// newContent returns a blob without forms.
func (s *sequence) newContent(size int) storage.CID {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(len(s.blobs)), byte(len(s.blobs) >> 8)}).Read(content) // never fails
	cid := storage.SumCID(content)
	s.blobs[cid] = &blob{name: fmt.Sprintf("b%d", len(s.blobs)), content: content}
	return cid
}

// upload uploads a new blob. Mistakes may make that fail.
func (s *sequence) upload(h *history, cl *testcluster.Client) {
	s.uploadBlob(h, cl, s.newBlob())
	s.awaitStamp()
}

// awaitStamp avoids a known limit. A copy of a running node's data directory cannot be told from the
// original if that node crashes, or loses a drive, within one drive check of its last write.
func (s *sequence) awaitStamp() {
	if s.copyWaits {
		time.Sleep(driveCheckEvery + driveCheckEvery/10)
	}
}

func (s *sequence) uploadBlob(h *history, cl *testcluster.Client, cid storage.CID) {
	s.recordUpload(h, cid, s.send(h, cl, cid))
}

// send uploads a blob. It changes nothing in s, so another goroutine may call it.
func (s *sequence) send(h *history, cl *testcluster.Client, cid storage.CID) error {
	header := map[string]string{"X-Content-Hash": cid.String(), "X-Retention-Days": "30", "Content-Type": "application/octet-stream"}
	return failureOf(as(cl, h.key).Do(http.MethodPost, "/api/content", header, bytes.NewReader(s.blobs[cid].content)))
}

// read returns an error unless a node serves a blob of the real history.
func (s *sequence) read(i int, cid storage.CID) error {
	b, cl := s.blobs[cid], s.Client(i, "")
	var a testcluster.Answer
	var err error
	if b.sse != "" {
		a, err = s.real.bucket.request(cl, http.MethodGet, b)
	} else {
		a, err = as(cl, "").Do(http.MethodGet, "/api/content/"+cid.String(), nil, nil)
	}
	if err = failureOf(a, err); err == nil && !bytes.Equal(a.Body, b.content) {
		s.t.Fatalf("node %d serves other bytes for %s", i, b.name)
	}
	return err
}

func (s *sequence) recordUpload(h *history, cid storage.CID, err error) {
	b := s.blobs[cid]
	switch {
	case err == nil:
		h.live, h.deleted, h.unwanted = append(without(h.live, cid), cid), without(h.deleted, cid), without(h.unwanted, cid)
		b.guardedFor = h
		s.note("upload", "%s to %s; it is %s", b.name, h.name, s.describeCopies(cid))
		return
	case !slices.Contains(h.live, cid):
		h.unwanted = append(h.unwanted, cid)
	}
	s.note("upload that fails", "%s to %s: %v", b.name, h.name, err)
}

// mustUpload uploads a new blob to a cluster that has no reason to refuse it.
func (s *sequence) mustUpload() {
	cid := s.newBlob()
	if s.uploadBlob(s.real, s.anyClient(), cid); !slices.Contains(s.real.live, cid) {
		s.t.Fatal("invariant 3: an upload fails although no mistake is in effect")
	}
}

// uploadAgain uploads content of which files may exist already. A waiting copy of the data directory could not know
// that deleted content is live again, because such an upload need not write to any drive.
func (s *sequence) uploadAgain() {
	known := s.real.live
	if !s.copyWaits {
		known = slices.Concat(known, s.real.deleted)
	}
	known = slices.DeleteFunc(slices.Clone(known), func(cid storage.CID) bool { return s.blobs[cid].sse != "" }) // its ciphertext would differ
	if len(known) > 0 {
		s.uploadBlob(s.real, s.anyClient(), pick(s, known))
		s.awaitStamp()
	}
}

// deleteAny deletes one of the given blobs.
func (s *sequence) deleteAny(h *history, cl *testcluster.Client, among []storage.CID) {
	if len(among) == 0 {
		return
	}
	cid := pick(s, among)
	b := s.blobs[cid]
	if b.guardedFor == h {
		b.guardedFor = nil
	}
	h.live, h.deleted = without(h.live, cid), append(h.deleted, cid)
	s.note("delete", "%s from %s", b.name, h.name)
	if !s.sendDelete(h, cl, cid) {
		h.unwanted = append(h.unwanted, cid)
	}
}

// sendDelete reports whether the content is certainly deleted.
func (s *sequence) sendDelete(h *history, cl *testcluster.Client, cid storage.CID) bool {
	if b := s.blobs[cid]; b.sse != "" {
		return failureOf(h.bucket.request(cl, http.MethodDelete, b)) == nil
	}
	a, err := as(cl, h.key).Do(http.MethodDelete, "/api/content/"+cid.String(), nil, nil)
	return err == nil && (a.Status == http.StatusOK || a.Status == http.StatusNotFound || a.Status == http.StatusGone)
}

// awaitCollection lets the grace period pass, and garbage collection run.
func (s *sequence) awaitCollection(cl *testcluster.Client) {
	s.note("garbage collection", "")
	for range 2 {
		time.Sleep(grace + collectEvery/2)
		// The time of an idle cluster advances only rarely. If the request fails, it only erases later.
		_ = s.configure(cl, settings)
	}
	time.Sleep(collectEvery)
	s.observe()
}

// takeDown stops a member, cleanly or not.
func (s *sequence) takeDown(i int) {
	s.observe() // a crash can bring deleted files back
	switch s.rng.IntN(4) {
	case 0:
		s.note("power cut", "node %d", i)
		s.PowerLoss(i)
	case 1:
		s.note("kill", "node %d", i)
		s.Kill(i)
	default:
		s.note("stop", "node %d", i)
		s.Stop(i)
	}
	s.observe()
}

// start starts members with their real data directories, which no mistake with drives may prevent.
func (s *sequence) start(nodes ...int) {
	for _, i := range nodes {
		s.note("start", "node %d", i)
		s.Restart(i)
	}
	s.WaitReady()
	if s.oneIn(2) {
		time.Sleep(driveCheckEvery / 4) // for the first repair pass
	}
	s.observe()
}

// whileDown takes a member down, changes its machine, and starts it again.
func (s *sequence) whileDown(i int, change func()) {
	s.takeDown(i)
	s.byHand(change)
	s.start(i)
}

// atAnyTime changes the machine of a member while that is running or while it is down.
func (s *sequence) atAnyTime(i int, change func()) {
	if s.oneIn(2) {
		s.whileDown(i, change)
	} else {
		s.byHand(change)
	}
}

// losePowerAtWrite cuts the power while a node attaches its drives, or while it stores a blob and records that.
func (s *sequence) losePowerAtWrite() {
	i, n := s.anyNode(), s.rng.IntN(writesMax)
	if s.copyWaits || s.oneIn(2) {
		s.takeDown(i)
		s.note("power cut during a start", "node %d, at write %d", i, n)
		s.LosePowerAtWrite(i, n, func() {
			_ = s.TryRestart(i) // the power cut may make it fail
			time.Sleep(driveCheckEvery / 4)
		})
	} else {
		s.observe()
		s.note("power cut during an upload", "node %d, at write %d", i, n)
		cid := s.newBlob()
		var err error
		s.LosePowerAtWrite(i, n, func() {
			err = s.send(s.real, s.Client(i, ""), cid)
			time.Sleep(driveCheckEvery)
		})
		s.recordUpload(s.real, cid, err)
	}
	s.start(i)
}
