package main

import (
	"bytes"
	"crypto/md5" // the checksum of S3
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node"
	"ringbin/node/audit"
	"ringbin/node/datadir"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// Sizes of content, by where a node keeps it.
const (
	inlineBytes  = 32 // in the CID, even when encrypted
	pebbleBytes  = 4 << 10
	driveBytes   = 600 << 10
	spooledBytes = 9 << 20 // more than the spool of leakRig's node keeps in memory
)

// leakRig is a node with real directories and all its logs, and a search of everything that it writes.
type leakRig struct {
	*host
	*search

	cluster                   *testcluster.Cluster
	drive, logs, cookie, hook string

	mu     sync.Mutex // protects events
	events []byte
}

// protection is a way to have the objects of a bucket encrypted.
type protection struct {
	bucket string
	header []string // of writes
	read   []string // of reads
}

func startLeakRig(t *testing.T) *leakRig {
	t.Helper()
	r := &leakRig{search: &search{found: map[string]map[string]bool{}}, drive: t.TempDir(), logs: t.TempDir()}
	log, err := os.Create(filepath.Join(r.logs, "node"))
	trail := audit.New(filepath.Join(r.logs, "audit"), nil, slog.New(slog.DiscardHandler))
	if err != nil || trail.Open() != nil {
		t.Fatal("cannot open the logs: ", err)
	}
	t.Cleanup(func() {
		trail.Close()
		_ = log.Close()
	})
	r.hook = strings.TrimPrefix(serverOf(t, func(_ http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.events = fmt.Appendf(r.events, "%v %s\n", req.Header, body)
	}), "--url=")
	ringbin(t, "", "drive", "add", r.drive, "--same-volume", "--min-free=1")
	r.cluster = testcluster.Start(t, 1, testcluster.Options{Log: log, Configure: func(_ int, c *node.Config) {
		c.Drives, c.AuditLog, c.MemoryBytes = []string{r.drive}, trail, 64<<20
	}})
	r.host = hostOf(t, r.cluster, 0)
	r.cluster.Configure(`{"s3":{"encryption":"requested"}}`)
	r.operate("s3", "target", "add", "hook", r.hook, "--all-accounts")
	login := r.ask("", "POST /login", "key="+url.QueryEscape(r.keys["hashbin"]), "Content-Type", "application/x-www-form-urlencoded", "Sec-Fetch-Site", "same-origin")
	r.cookie, _, _ = strings.Cut(login.Header.Get("Set-Cookie"), ";")
	return r
}

func (r *leakRig) addBucket(name string) {
	r.must("s3", "PUT /"+name, "")
	r.must("s3", "PUT /"+name+"?notification", `<NotificationConfiguration><QueueConfiguration>`+
		`<Queue>arn:minio:sqs::hook:webhook</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>`)
}

// newClientKey returns the headers of a new key for SSE-C, which it watches.
func (r *leakRig) newClientKey(name string) []string {
	key := (rand.Text() + rand.Text())[:32]
	sum, header := md5.Sum([]byte(key)), clientKeyHeader(key)
	r.watch(name, []byte(key))
	r.watch(name, []byte(header[3])) // a form's policy encodes it twice
	r.watch("the MD5 of "+name, sum[:])
	r.watch("the MD5 of "+name, []byte(header[5]))
	return header
}

// send sends a request that `sign` completes. Before the last byte of a large body, it searches the spool on disk.
func (r *leakRig) send(request, body string, header []string, sign func(http.Request) *http.Request) hostResponse {
	r.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	in, out := io.Pipe()
	req, err := http.NewRequestWithContext(r.t.Context(), method, r.url+path, in)
	if err != nil {
		r.t.Fatal(err)
	}
	if req.ContentLength = int64(len(body)); body == "" {
		req.Body = http.NoBody
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	var a hostResponse
	var sending sync.WaitGroup
	sending.Go(func() {
		defer func() { _ = in.Close() }()
		resp, err := http.DefaultTransport.RoundTrip(sign(*req))
		if err != nil {
			a.Body = err.Error()
			return
		}
		defer func() { _ = resp.Body.Close() }()
		text, _ := io.ReadAll(resp.Body)
		a = hostResponse{resp.StatusCode, resp.Header, string(text)}
	})
	if len(body) >= spooledBytes {
		if _, err := io.WriteString(out, body[:len(body)-1024]); err == nil {
			r.cluster.WaitFor("a spool file of "+request, func() bool {
				size, err := r.scanFiles("spool", filepath.Join(r.cluster.DataDir(0), datadir.Spool))
				return err == nil && size > 0
			})
		}
		body = body[len(body)-1024:]
	}
	_, _ = io.WriteString(out, body) // the response shows a failure
	_ = out.Close()
	sending.Wait()
	return a
}

func (r *leakRig) signed(req http.Request) *http.Request {
	if req.Header.Get("X-Amz-Content-Sha256") == "" {
		req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	}
	id, secret, _ := strings.Cut(r.keys["s3"], " ")
	return signer.SignV4(req, id, secret, "", "ringbin")
}

func (r *leakRig) presigned(req http.Request) *http.Request {
	id, secret, _ := strings.Cut(r.keys["s3"], " ")
	return signer.PreSignV4(req, id, secret, "", "ringbin", 600)
}

func (r *leakRig) loggedIn(req http.Request) *http.Request {
	req.Header.Set("Cookie", r.cookie)
	req.Header.Set("Sec-Fetch-Site", "same-origin")
	return &req
}

func unsigned(req http.Request) *http.Request { return &req } //nolint:modernize // it is used as a value

// encodeForm returns a form with the fields and a file, and its Content-Type as a header.
func encodeForm(filename, content string, fields ...string) (body string, header []string) {
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	for i := 0; i < len(fields); i += 2 {
		_ = w.WriteField(fields[i], fields[i+1]) // a buffer never fails
	}
	file, _ := w.CreateFormFile("file", filename)
	_, _ = io.WriteString(file, content)
	_ = w.Close()
	return b.String(), []string{"Content-Type", w.FormDataContentType()}
}

// signForm returns the fields of a POST form whose policy requires each of them, and has the further conditions.
func (r *leakRig) signForm(bucket string, fields []string, conditions ...[]string) []string {
	id, secret, _ := strings.Cut(r.keys["s3"], " ")
	now := time.Now().UTC()
	fields = slices.Concat(fields, []string{
		"x-amz-algorithm", "AWS4-HMAC-SHA256", "x-amz-credential", signer.GetCredential(id, "ringbin", now, "s3"), "x-amz-date", now.Format("20060102T150405Z"),
	})
	conditions = append(conditions, []string{"eq", "$bucket", bucket})
	for i := 0; i < len(fields); i += 2 {
		conditions = append(conditions, []string{"eq", "$" + fields[i], fields[i+1]})
	}
	list, _ := json.Marshal(conditions) // strings never fail
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration":%q,"conditions":%s}`, now.Add(time.Hour).Format(time.RFC3339), list))
	return append(fields, "policy", policy, "x-amz-signature", signer.PostPresignSignatureV4(policy, now, secret, "ringbin"))
}

// inParts completes a multipart upload of one part. `at` is the object's URL with the start of a query.
func (r *leakRig) inParts(at, content string, begin, part []string, sign func(http.Request) *http.Request) hostResponse {
	a := r.send("POST "+at+"uploads", "", begin, sign)
	id := regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindStringSubmatch(a.Body)
	if id == nil {
		return a
	}
	if a = r.send("PUT "+at+"partNumber=1&uploadId="+id[1], content, part, sign); a.Status != http.StatusOK {
		return a
	}
	etag := regexp.MustCompile(`[0-9a-f]{32}`).FindString(a.Header.Get("Etag") + a.Body)
	list := "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"
	return r.send("POST "+at+"uploadId="+id[1], list, begin, sign)
}

func checksumOf(content string) string {
	sum := sha256.Sum256([]byte(content))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// write stores new content through one path, and reads it back.
func (r *leakRig) write(p protection, key string, size int, upload func(path, content string) hostResponse) {
	r.t.Helper()
	name := p.bucket + "/" + key
	content := r.newContent(name, size)
	if p.read != nil {
		etag, sum := md5.Sum([]byte(content)), sha256.Sum256([]byte(content))
		r.watch("the MD5 of "+name, etag[:])
		r.watch("the checksum of "+name, sum[:])
	}
	if a := upload("/"+name, content); a.Status == 0 || a.Status >= http.StatusBadRequest {
		r.t.Fatalf("%s: %d %s", name, a.Status, a.Body)
	}
	if a := r.ask("s3", "GET /"+name, "", p.read...); a.Body != content {
		r.t.Fatalf("%s: %d %.200q", name, a.Status, a.Body)
	}
}

// writeWithS3 uses each upload of the S3 API. Those that can spool get `large` bytes.
func (r *leakRig) writeWithS3(p protection, large int) {
	for key, size := range map[string]int{"tiny": inlineBytes, "small": pebbleBytes, "large": large} {
		r.write(p, key, size, func(path, content string) hostResponse {
			return r.send("PUT "+path, content, append([]string{"X-Amz-Checksum-Sha256", checksumOf(content)}, p.header...), r.signed)
		})
	}
	r.write(p, "chunked", driveBytes, func(path, content string) hostResponse {
		return r.send("PUT "+path, fmt.Sprintf("%x\r\n%s\r\n0\r\nx-amz-checksum-sha256:%s\r\n\r\n", len(content), content, checksumOf(content)), append([]string{
			"X-Amz-Content-Sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "Content-Encoding", "aws-chunked",
			"X-Amz-Trailer", "x-amz-checksum-sha256", "X-Amz-Decoded-Content-Length", fmt.Sprint(len(content)),
		}, p.header...), r.signed)
	})
	r.write(p, "presigned", pebbleBytes, func(path, content string) hostResponse { return r.send("PUT "+path, content, p.header, r.presigned) })
	r.write(p, "form", large, func(_, content string) hostResponse {
		body, header := encodeForm("a", content, r.signForm(p.bucket, append([]string{"key", "form"}, p.header...))...)
		return r.send("POST /"+p.bucket, body, header, unsigned)
	})
	r.write(p, "parts", large, func(path, content string) hostResponse {
		return r.inParts(path+"?", content, p.header, append([]string{"X-Amz-Checksum-Sha256", checksumOf(content)}, p.read...), r.signed)
	})
}

func (r *leakRig) writeWithDashboard(p protection, large int) {
	page := "/dashboard/buckets/" + p.bucket
	r.write(p, "script", large, func(_, content string) hostResponse {
		return r.send("PUT "+page+"?key=script", content, nil, r.loggedIn)
	})
	r.write(p, "script-parts", pebbleBytes, func(_, content string) hostResponse {
		return r.inParts(page+"?key=script-parts&", content, nil, nil, r.loggedIn)
	})
	r.write(p, "page", large, func(_, content string) hostResponse {
		body, header := encodeForm("page", content)
		return r.send("POST "+page, body, header, r.loggedIn)
	})
}

// writeWithImports imports objects that `from` stores with the headers of p.
func (r *leakRig) writeWithImports(p protection, from *host) {
	from = from.withAccount(p.bucket, 0)
	from.must("s3", "PUT /"+p.bucket, "")
	r.write(p, "account-import", pebbleBytes, func(path, content string) hostResponse {
		a, dir := from.ask("s3", "PUT "+path, content, p.header...), r.t.TempDir()
		runTransfer(r.t, exitcode.OK, from.user, "export", dir)
		r.imports(exitcode.OK, dir)
		return a
	})
	from.must("s3", "DELETE /"+p.bucket+"/account-import", "")
	m := &migration{t: r.t, from: from, to: r.host, source: &faultyProxy{url: from.url}, target: &faultyProxy{url: r.url}, dir: r.t.TempDir()}
	source := &leakRig{host: from}
	r.write(p, "bucket-import", pebbleBytes, func(path, content string) hostResponse {
		defer m.run(exitcode.OK)
		return from.ask("s3", "PUT "+path, content, p.header...)
	})
	r.write(p, "bucket-import-parts", pebbleBytes, func(path, content string) hostResponse {
		defer m.run(exitcode.OK)
		return source.inParts(path+"?", content, p.header, nil, source.signed)
	})
}

// writeWithCopies copies new objects from one protection to another, as a whole and as a part.
func (r *leakRig) writeWithCopies(from, to protection) {
	for _, whole := range []bool{true, false} {
		key := fmt.Sprintf("copy-%s-%s-%t", from.bucket, to.bucket, whole)
		content, source := r.newContent(to.bucket+"/"+key, pebbleBytes), []string{"X-Amz-Copy-Source", "/" + from.bucket + "/source-" + key}
		r.must("s3", "PUT "+source[1], content, from.header...)
		for _, text := range from.read {
			source = append(source, strings.Replace(text, "X-Amz-", "X-Amz-Copy-Source-", 1))
		}
		if path := "/" + to.bucket + "/" + key; whole {
			r.must("s3", "PUT "+path, "", slices.Concat(source, to.header)...)
		} else {
			r.inParts(path+"?", "", to.header, slices.Concat(source, to.read), r.signed)
		}
		same(r.t, key, r.ask("s3", "GET /"+to.bucket+"/"+key, "", to.read...).Body == content, true)
	}
}

// failWithKey sends a client's key in requests that fail, and searches their responses too, because clients log them.
func (r *leakRig) failWithKey(p protection) {
	path, key, content := "/"+p.bucket+"/small", p.header, r.newContent("refused uploads", pebbleBytes)
	changed := func(at int, value string) []string { return slices.Replace(slices.Clone(key), at, at+1, value) }
	wrongSignature := func(req http.Request) *http.Request {
		signed := r.signed(req)
		signed.URL.Path += "x"
		return signed
	}
	form := func(fields []string) hostResponse {
		body, header := encodeForm("a", content, fields...)
		return r.send("POST /"+p.bucket, body, header, unsigned)
	}
	fields, other := append([]string{"key", "refused"}, key...), r.newClientKey("another key")
	valid := r.signForm(p.bucket, fields)
	for name, a := range map[string]hostResponse{
		"a wrong signature":        r.send("PUT "+path, content, key, wrongSignature),
		"no signature":             r.send("GET "+path, "", key, unsigned),
		"a wrong key":              r.send("GET "+path, "", other, r.signed),
		"a missing object":         r.send("GET "+path+"x", "", key, r.signed),
		"a plain object":           r.send("GET /plain/small", "", key, r.signed),
		"a wrong checksum":         r.send("PUT "+path, content, append([]string{"X-Amz-Checksum-Sha256", checksumOf("")}, key...), r.signed),
		"an incomplete key":        r.send("PUT "+path, content, key[2:], r.signed),
		"another algorithm":        r.send("PUT "+path, content, changed(1, "AES128"), r.signed),
		"a malformed key":          r.send("PUT "+path, content, changed(3, key[3]+"!"), r.signed),
		"a wrong digest":           r.send("PUT "+path, content, changed(5, other[5]), r.signed),
		"both modes":               r.send("PUT "+path, content, slices.Concat(key, clusterKeyHeader), r.signed),
		"a key in the URL":         r.send("GET "+path+"?"+url.Values{key[2]: {key[3]}, key[4]: {key[5]}}.Encode(), "", nil, r.presigned),
		"a form's wrong signature": form(slices.Concat(valid[:len(valid)-1], []string{strings.Repeat("0", 64)})),
		"a policy's other key":     form(r.signForm(p.bucket, fields, []string{"eq", "$" + key[2], other[3]})),
		"a policy's other digest":  form(r.signForm(p.bucket, fields, []string{"eq", "$" + key[4], other[5]})),
		"an unknown condition":     form(r.signForm(p.bucket, fields, []string{"is", "$" + key[2], key[3]})),
	} {
		if a.Status < http.StatusBadRequest || a.Status >= http.StatusInternalServerError {
			r.t.Errorf("%s: %d %s", name, a.Status, a.Body)
		}
		r.scan("the response to "+name, fmt.Append(nil, a.Header, a.Body))
	}
}

// scanEverything waits for the events and the audit log of the objects in these buckets, and searches all that the node has written.
func (r *leakRig) scanEverything(buckets ...string) {
	r.must("s3", "PUT /plain-last", "")
	r.cluster.WaitFor("the audit log", func() bool {
		text, _ := os.ReadFile(filepath.Join(r.logs, "audit"))
		return bytes.Contains(text, []byte("plain-last"))
	})
	for _, bucket := range buckets {
		for _, v := range r.versions(bucket) {
			r.cluster.WaitFor("the event of "+bucket+"/"+v.Key, func() bool {
				r.mu.Lock()
				defer r.mu.Unlock()
				return bytes.Contains(r.events, []byte(`"`+bucket+"/"+v.Key+`"`))
			})
		}
	}
	r.mu.Lock()
	r.scan("events", r.events)
	r.mu.Unlock()
	backup := r.t.TempDir()
	r.operate("backup", "create", backup)
	scan := func(place, root string) {
		if size, err := r.scanFiles(place, root); err != nil || size == 0 {
			r.t.Errorf("%s: %d bytes, %v", place, size, err)
		}
	}
	scan("data", r.cluster.DataDir(0))
	r.cluster.Stop(0)
	r.cluster.Restart(0) // the databases turn their write-ahead logs into compressed tables
	r.cluster.WaitReady()
	for place, root := range map[string]string{"data": r.cluster.DataDir(0), "drive": r.drive, "logs": r.logs, "backup": backup} {
		scan(place, root)
	}
}

// TestNoPlaintextAtRest writes encrypted objects through every path, and then searches for their content and for
// the clients' keys. Unencrypted objects prove that the search finds content in each place.
func TestNoPlaintextAtRest(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, r := startEncryptingHost(t), startLeakRig(t)
	key := r.newClientKey("the client's key")
	plain, byDefault, always := protection{bucket: "plain"}, protection{bucket: "default"}, protection{bucket: "always"}
	asked, client := protection{bucket: "asked", header: clusterKeyHeader}, protection{"client", key, key}
	buckets := []string{plain.bucket, byDefault.bucket, always.bucket, asked.bucket, client.bucket}
	for _, name := range buckets {
		r.addBucket(name)
	}
	r.must("s3", "PUT /default?encryption", encryptByDefault)
	for name, size := range map[string]int{"tiny": inlineBytes, "small": pebbleBytes, "large": spooledBytes} {
		r.write(plain, name, size, func(path, content string) hostResponse { return r.send("PUT "+path, content, nil, r.signed) })
	}
	label := rand.Text()
	r.watch("the name of plain/named", []byte(label))
	r.must("s3", "PUT /plain/"+label, "")

	r.writeWithS3(client, spooledBytes)
	r.failWithKey(client)
	r.writeWithS3(asked, driveBytes)
	r.writeWithImports(asked, from)
	r.writeWithS3(byDefault, driveBytes)
	r.writeWithDashboard(byDefault, spooledBytes)
	r.writeWithImports(byDefault, from)
	for _, source := range []protection{asked, client} {
		for _, to := range []protection{asked, byDefault, client} {
			r.writeWithCopies(source, to)
		}
	}
	r.cluster.Configure(`{"s3":{"encryption":"always"}}`)
	r.writeWithS3(always, driveBytes)
	r.writeWithDashboard(always, pebbleBytes)
	r.writeWithImports(always, from)
	r.writeWithCopies(client, always)
	r.scanEverything(buckets...)

	for name, places := range map[string][]string{
		"the content of plain/tiny":  {`data/raft/`, `data/meta/.*\.sst`, `backup/`},
		"the content of plain/small": {`data/blobs/.*\.sst`, `backup/`},
		"the content of plain/large": {`spool/`, `drive/`, `backup/`},
		"the name of plain/named":    {`events`, `logs/audit`},
	} {
		for _, place := range places {
			if found := slices.Sorted(maps.Keys(r.found[name])); !slices.ContainsFunc(found, regexp.MustCompile("^"+place).MatchString) {
				t.Errorf("the search finds %s only in %q, and not in %s", name, found, place)
			}
		}
		delete(r.found, name)
	}
	for _, name := range slices.Sorted(maps.Keys(r.found)) {
		t.Errorf("%s is in %q", name, slices.Sorted(maps.Keys(r.found[name])))
	}
}
