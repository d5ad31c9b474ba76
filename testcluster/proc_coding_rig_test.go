//go:build linux

package testcluster_test

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster/client"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/wait"
)

// codedWait is the timeout for a conversion, a repair or a rebalance of processes.
const codedWait = 2 * time.Minute

// codedProcesses is a cluster of processes with three drives each, and its large content.
type codedProcesses struct {
	tb       testing.TB
	bin      string
	p        *processes.Cluster
	drives   [][]string // paths, by node
	key      processes.S3Key
	scheme   storage.Scheme
	items    []codedItem
	contents int // each part of a multipart object is one
}

// codedItem is an S3 object or a HashBin upload.
type codedItem struct {
	path string
	data []byte
	s3   bool
}

func startCodedProcesses(tb testing.TB, bin string, nodes int, flags ...string) *codedProcesses {
	tb.Helper()
	c := &codedProcesses{tb: tb, bin: bin}
	var args [][]string
	for range nodes {
		args = append(args, append(c.addDrives(), flags...))
	}
	c.p = processes.Start(tb, bin, nodes, processes.Options{Args: func(i int) []string { return args[i] }})
	c.p.Clients().Configure(0, `{"rate_limit_ip_per_minute":0,"free_quota_bytes":0}`)
	c.key = c.p.CreateBucket("coded")
	return c
}

// addDrives creates the drives of one more node, and returns that node's flags.
func (c *codedProcesses) addDrives() []string {
	flags, paths := []string{"--ballast-bytes", "0"}, []string{c.tb.TempDir(), c.tb.TempDir(), c.tb.TempDir()}
	for _, path := range paths {
		c.markDrive(path)
		flags = append(flags, "--drive", path)
	}
	c.drives = append(c.drives, paths)
	return flags
}

func (c *codedProcesses) markDrive(path string) {
	c.must(os.MkdirAll(path, 0o700))
	_, err := drive.Add(vfs.Default, path, drive.AddOptions{MinFree: 1}) // the machine's disk may be nearly full
	c.must(err)
}

func (c *codedProcesses) must(err error) {
	c.tb.Helper()
	if err != nil {
		c.tb.Fatal(err)
	}
}

// newContent returns content that the cluster does not have yet. The caller must store it.
func (c *codedProcesses) newContent(size int) []byte {
	c.contents++
	return content(uint64(c.contents), size)
}

func (c *codedProcesses) sendS3(through int, method, path string, body []byte) client.Answer {
	c.tb.Helper()
	a, err := c.key.Client(c.p, through).Do(method, path, nil, bytes.NewReader(body))
	if err != nil || a.Status != http.StatusOK {
		c.tb.Fatalf("%s %s: %v, %d %.300s", method, path, err, a.Status, a.Body)
	}
	return a
}

func (c *codedProcesses) putObject(through, size int) codedItem {
	it := codedItem{fmt.Sprint("/coded/", c.contents), c.newContent(size), true}
	c.sendS3(through, http.MethodPut, it.path, it.data)
	return it
}

// putMultipart stores an object of two parts with the given size each.
func (c *codedProcesses) putMultipart(size int) codedItem {
	it := codedItem{path: "/coded/multipart", s3: true}
	var upload struct {
		ID string `xml:"UploadId"`
	}
	c.must(xml.Unmarshal(c.sendS3(0, http.MethodPost, it.path+"?uploads", nil).Body, &upload))
	parts := ""
	for n := 1; n <= 2; n++ {
		data := c.newContent(size)
		a := c.sendS3(n, http.MethodPut, fmt.Sprintf("%s?partNumber=%d&uploadId=%s", it.path, n, upload.ID), data)
		parts += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", n, a.Header.Get("ETag"))
		it.data = append(it.data, data...)
	}
	c.sendS3(0, http.MethodPost, it.path+"?uploadId="+upload.ID, []byte("<CompleteMultipartUpload>"+parts+"</CompleteMultipartUpload>"))
	return it
}

// putUpload stores content through the HashBin API.
func (c *codedProcesses) putUpload(size int) codedItem {
	data := c.newContent(size)
	u, err := c.p.PutUntil(c.tb.Context(), 0, c.p.Account(1000), data, 30)
	c.must(err)
	return codedItem{path: "/api/content/" + u.CID.String(), data: data}
}

// read sends one request for the bytes [from, to) of an item, and compares the response with them.
func (c *codedProcesses) read(through int, it codedItem, from, to int) error {
	cl, header, status := c.p.Client(through, ""), map[string]string{}, http.StatusOK
	if it.s3 {
		cl = c.key.Client(c.p, through)
	}
	if to-from < len(it.data) {
		header["Range"], status = fmt.Sprintf("bytes=%d-%d", from, to-1), http.StatusPartialContent
	}
	a, err := cl.Do(http.MethodGet, it.path, header, http.NoBody)
	if err != nil {
		return fmt.Errorf("GET %s %v through node %d: %w", it.path, header, through, err)
	}
	if a.Status != status || !bytes.Equal(a.Body, it.data[from:to]) {
		return fmt.Errorf("GET %s %v through node %d: %d, %d bytes: %.200q", it.path, header, through, a.Status, len(a.Body), a.Body)
	}
	return nil
}

// code sets a scheme and a short grace period, and waits until the drives have only shards of that scheme.
func (c *codedProcesses) code(scheme storage.Scheme) {
	c.tb.Helper()
	c.scheme = scheme
	c.p.Clients().Configure(0, fmt.Sprintf(`{"erasure_coding":%q,"deletion_grace_seconds":2}`, scheme))
	wait.Until(c.tb, codedWait, "conversion to "+scheme.String(), c.describeWrongFiles)
}

// driveFile is a file on a drive.
type driveFile struct {
	fs.FileInfo

	node        int
	drive, path string
	blob        storage.CID
	isBlob      bool
}

// files lists all files on the drives.
func (c *codedProcesses) files() (files []driveFile) {
	for i, paths := range c.drives {
		for _, root := range paths {
			_ = filepath.Walk(root, func(path string, info fs.FileInfo, err error) error { // it skips files that disappear meanwhile
				if err == nil && !info.IsDir() {
					name, err := storage.ParseBlobName(info.Name())
					files = append(files, driveFile{info, i, root, path, name, err == nil})
				}
				return nil
			})
		}
	}
	return files
}

// describeWrongFiles returns "" if the drives have each shard, on another drive than its siblings, and no other blob.
// A shard that has moved may exist twice, because its old file stays until the next periodic garbage collection.
func (c *codedProcesses) describeWrongFiles() string {
	type place struct {
		set   storage.CID
		drive string
	}
	shards, places := map[storage.CID]bool{}, map[place]bool{}
	for _, f := range c.files() {
		switch at := (place{f.blob.ShardSet(), f.drive}); {
		case !f.isBlob:
		case f.blob.Scheme() != c.scheme:
			return f.path + " belongs to another form"
		case places[at]:
			return f.path + " shares its drive with a sibling"
		default:
			shards[f.blob], places[at] = true, true
		}
	}
	if want := c.contents * storage.ShardCount; len(shards) != want {
		return fmt.Sprintf("%d of %d shards exist", len(shards), want)
	}
	return ""
}

// waitForFullMargin waits until the files are complete, and the status shows all nodes, their drives and the full margin.
func (c *codedProcesses) waitForFullMargin() (s operations.ClusterStatus) {
	c.tb.Helper()
	wait.Until(c.tb, codedWait, "full margin", func() string {
		if wrong := c.describeWrongFiles(); wrong != "" {
			return wrong
		}
		var err error
		if s, err = c.p.Status(0); err != nil || s.NextRing != 0 || len(s.Nodes) != len(c.drives) || marginOf(s) != c.scheme.Parity() {
			return fmt.Sprintf("margin %d, %+v: %v", marginOf(s), s, err)
		}
		for _, m := range s.Nodes {
			writable := 0
			for _, d := range m.Drives {
				if d.Writable() {
					writable++
				}
			}
			if m.Shards == 0 || m.Missing > 0 || writable != len(c.drives[0]) {
				return fmt.Sprintf("%+v", m)
			}
		}
		return ""
	})
	return s
}

// marginOf returns the margin in a status, or -1 if it has none.
func marginOf(s operations.ClusterStatus) int {
	if s.Coding == nil || s.Coding.Margin == nil {
		return -1
	}
	return *s.Coding.Margin
}
