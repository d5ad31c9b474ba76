//go:build !quick

package release_test

import (
	"bytes"
	"crypto/md5" // S3 identifies a client's key by its MD5
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"ringbin/storage/meta"
)

const encryptionHeader = "X-Amz-Server-Side-Encryption"

// clientKeyHeaders returns the headers of a request with SSE-C.
func clientKeyHeaders() map[string]string {
	key := bytes.Repeat([]byte{7}, 32)
	sum := md5.Sum(key)
	return map[string]string{
		encryptionHeader + "-Customer-Algorithm": "AES256",
		encryptionHeader + "-Customer-Key":       base64.StdEncoding.EncodeToString(key),
		encryptionHeader + "-Customer-Key-Md5":   base64.StdEncoding.EncodeToString(sum[:]),
	}
}

// encryptionAfterUpgrade replaces released nodes one by one. Both modes of encryption must be refused until the last one
// is replaced, because a released node would drop an object's key.
func encryptionAfterUpgrade(t *testing.T, old, now string) {
	t.Helper()
	if !releaseHasBuckets() {
		t.Skip("the release has no S3")
	}
	p, _ := startReleased(t, old)
	l := newLoad(t, p)
	if err := l.makeBucket(); err != nil {
		t.Fatal(err)
	}
	const text, turnOn = "the plaintext", `{"s3":{"encryption":"requested"}}`
	clientKey := clientKeyHeaders()
	send := func(through int, method, path string, header map[string]string, status int) (body string) {
		t.Helper()
		q := l.objects.put(path, "")
		if q.method, q.header = method, header; method == http.MethodPut {
			q.body = text
		}
		a, err := l.once(through, q)
		if a.Status != status {
			t.Fatalf("%s %s through node %d: %d %s, %v; want %d", method, path, through, a.Status, a.Body, err, status)
		}
		return string(a.Body)
	}
	for i := range p.Len() - 1 {
		p.Replace(i, now)
		p.WaitReady()
		for through := range p.Len() {
			send(through, http.MethodPut, "/c", clientKey, http.StatusNotImplemented)
			send(through, http.MethodPost, "/c?uploads", clientKey, http.StatusNotImplemented)
		}
		a, err := p.Clients().Operator(i).Do(http.MethodPatch, "/api/admin/settings", nil, strings.NewReader(turnOn))
		if err != nil || a.Status != http.StatusServiceUnavailable || !bytes.Contains(a.Body, []byte(meta.CodeUpgradeUnfinished)) {
			t.Errorf("s3.encryption through node %d: %d %s, %v", i, a.Status, a.Body, err)
		}
	}
	p.Replace(p.Len()-1, now)
	p.WaitReady()
	p.WaitFor("the newest cluster level", func() bool { return level(p, 0) == uint64(meta.LevelNewest) })
	p.Clients().Configure(0, turnOn)
	send(0, http.MethodPut, "/c", clientKey, http.StatusOK)
	send(0, http.MethodPut, "/s3", map[string]string{encryptionHeader: "AES256"}, http.StatusOK)
	for i := range p.Len() {
		send(i, http.MethodGet, "/c", nil, http.StatusBadRequest)
		if c, s3 := send(i, http.MethodGet, "/c", clientKey, http.StatusOK), send(i, http.MethodGet, "/s3", nil, http.StatusOK); c != text || s3 != text {
			t.Errorf("node %d returns %q and %q", i, c, s3)
		}
	}
}
