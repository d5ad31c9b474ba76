package api

import (
	"archive/zip"
	"html"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

const needsKeyChip = "encrypted with a client’s key"

var testClientKey = objects.NewClientKey([objects.ClientKeyBytes]byte{1})

// newEncryptedDesk returns a bucket with versioning, and a file of each mode in the folder "a".
func newEncryptedDesk(t *testing.T) bucketDesk {
	t.Helper()
	b := newBucketDesk(t)
	b.changeSettings(`{"s3":{"encryption":"requested"}}`)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	for name, p := range map[string]objects.Protection{"plain": {}, "cluster": {Cluster: true}, "client": {ClientKey: testClientKey}} {
		b.putObject(b.cookie, objects.Write{Bucket: "photos", Key: "a/" + name, Protection: p}, "words of "+name)
	}
	return b
}

// expectPage checks the parts of a page. Those that begin with "!" must be absent.
func (b bucketDesk) expectPage(path string, parts ...string) {
	b.t.Helper()
	a := b.get(b.page+path, b.cookie)
	for _, part := range parts {
		if part, absent := strings.CutPrefix(part, "!"); a.status != http.StatusOK || strings.Contains(html.UnescapeString(a.body), part) == absent {
			b.t.Errorf("%s: %d, and %q must be absent: %t\n%s", path, a.status, part, absent, a.body)
		}
	}
}

func (b bucketDesk) setEncryption(e meta.BucketEncryption) {
	b.t.Helper()
	if err := b.n.Service().Objects.Configure(b.t.Context(), b.caller(b.cookie), meta.UpdateBucket{Name: "photos", Encryption: &e}); err != nil {
		b.t.Fatal(err)
	}
}

func TestEncryptedFilesOnPages(t *testing.T) {
	t.Parallel()
	b := newEncryptedDesk(t)
	b.expectPage("/file?key=a/plain", "words of plain", "!<dt>Encrypted")
	b.expectPage("/file?key=a/cluster", "words of cluster", "SSE-S3", ">Download<", "Create a link")
	b.expectPage("/file?key=a/client", "SSE-C", "use an S3 client with that key", "!>Download<", "!Create a link", "!No preview is available")
	b.has("a/cluster", "words of cluster")
	link := signedLink.FindStringSubmatch(b.fill(http.StatusOK, b.page+"/file?key=a/cluster", "do", "link", "life", "a day").body)[1]
	expectGet(t, html.UnescapeString(link), http.StatusOK, "words of cluster")
	if a := b.fill(http.StatusBadRequest, b.page+"/file?key=a/client", "do", "link", "life", "a day"); signedLink.MatchString(a.body) {
		t.Error("a file with a client's key got a link")
	}
	if a := b.get(b.page+"/object?key=a/client", b.cookie); a.status != http.StatusBadRequest || !strings.Contains(a.body, "SSE-C") {
		t.Errorf("the download of a file with a client's key: %d %s", a.status, a.body)
	}

	b.fill(http.StatusSeeOther, b.page, "do", "open")
	expectGet(t, b.base+"/photos/a/cluster", http.StatusOK, "words of cluster")
	for _, list := range []string{"?folder=a/", "?folder=a/&q=cl"} {
		b.expectPage(list, needsKeyChip, "Download cluster", "Copy link to cluster", "!Download client", "!Copy link to client")
	}
	b.expectPage("?folder=a/&q=cluster", "!"+needsKeyChip)
	b.expectPage("/versions?folder=a/", needsKeyChip, "key=a%2Fcluster", "!key=a%2Fclient")

	for _, pick := range []string{"a/", "a/client"} {
		if a := b.fill(http.StatusBadRequest, b.page, "do", "zip", "pick", pick); !strings.Contains(a.body, "“a/client” is encrypted") {
			t.Errorf("a ZIP file of %s: %s", pick, a.body)
		}
	}
	a := b.post(b.page, url.Values{"do": {"zip"}, "pick": {"a/cluster", "a/plain"}}.Encode(), b.cookie)
	z, err := zip.NewReader(strings.NewReader(a.body), int64(len(a.body)))
	if err != nil {
		t.Fatal(a.status, err)
	}
	if text, err := fs.ReadFile(z, "a/cluster"); string(text) != "words of cluster" {
		t.Errorf("the ZIP file has %q, %v", text, err)
	}
}

func TestMoveAndRestoreKeepEncryption(t *testing.T) {
	t.Parallel()
	b := newEncryptedDesk(t)
	expect := func(key string, mode meta.EncryptionMode) {
		t.Helper()
		n := objects.Name{Bucket: "photos", Key: key}
		if mode == meta.WithClientKey {
			n.ClientKey = testClientKey
		} else {
			b.has(key, "words of "+key[len("a/"):])
		}
		if o, err := b.n.Service().Objects.Object(t.Context(), b.caller(b.cookie), n); err != nil || o.Encryption != mode {
			t.Errorf("%s has the mode %d, want %d: %v", key, o.Encryption, mode, err)
		}
	}
	restore := func(key string) {
		t.Helper()
		ids := b.ids(key)
		b.fill(http.StatusSeeOther, b.page+"/versions", "do", "restore", "key", key, "version", ids[len(ids)-1])
	}
	b.expectPage("/settings", "Default encryption is <b>off</b>", "!SSE-C")
	b.setEncryption(meta.BucketEncryption{ByDefault: true, BlocksClientKeys: true})
	b.expectPage("/settings", "Default encryption is <b>on</b>", "(SSE-C) are blocked")

	b.fill(http.StatusSeeOther, b.page, "do", "move", "pick", "a/", "to", "/b")
	expect("b/plain", meta.Unencrypted)
	expect("b/cluster", meta.WithClusterKey)
	expect("b/client", meta.WithClientKey)
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "b/")
	restore("b/plain")
	expect("b/plain", meta.WithClusterKey)
	restore("b/client")
	expect("b/client", meta.WithClientKey)

	b.changeSettings(`{"s3":{"encryption":"off"}}`)
	b.expectPage("/settings", "Default encryption is <b>unavailable</b>")
	b.setEncryption(meta.BucketEncryption{})
	b.expectPage("/settings", "!>Encryption<")
	restore("b/cluster")
	expect("b/cluster", meta.WithClusterKey)
}
