//go:build linux

package testcluster_test

import (
	"bytes"
	"crypto/md5" // S3 defines the digest of a client's key as MD5
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"ringbin/testcluster/processes"
)

// costMode is a mode of encryption, with the headers of its uploads and downloads.
type costMode struct {
	name     string
	put, get map[string]string
}

func costModes() []costMode {
	const prefix = "X-Amz-Server-Side-Encryption"
	key := make([]byte, 32)
	sum := md5.Sum(key)
	client := map[string]string{
		prefix + "-Customer-Algorithm": "AES256",
		prefix + "-Customer-Key":       base64.StdEncoding.EncodeToString(key),
		prefix + "-Customer-Key-Md5":   base64.StdEncoding.EncodeToString(sum[:]),
	}
	return []costMode{{name: "plain"}, {name: "SSE-S3", put: map[string]string{prefix: "AES256"}}, {"SSE-C", client, client}}
}

// BenchmarkEncryptionCost measures the CPU time of a node for objects of 16 MiB, without TLS or signed payloads, which
// would add the same to all modes. Each round uploads and downloads new objects in each mode, in a rotating order:
//
//	go test -run '^$' -bench EncryptionCost -benchtime 21x -timeout 0 ./testcluster
//
// It reports the medians of the rounds: plain objects in CPU milliseconds per MiB, and the ratios within a round.
func BenchmarkEncryptionCost(b *testing.B) {
	bin := processes.Build(b)
	for _, store := range []string{"data-directory", "drives"} {
		b.Run(store, func(b *testing.B) {
			c := &codedProcesses{tb: b, bin: bin}
			c.p = processes.Start(b, bin, 1, processes.Options{Args: func(int) []string {
				if store == "drives" {
					return c.addDrives()
				}
				return nil
			}})
			c.p.Clients().Configure(0, `{"free_quota_bytes":0,"s3.encryption":"requested"}`)
			c.key = c.p.CreateBucket("cost")
			modes, rounds := costModes(), map[string][]float64{}
			for b.Loop() {
				up, down := map[string]float64{}, map[string]float64{}
				for _, m := range modes {
					up[m.name], down[m.name] = c.measureMode(m)
				}
				for what, cost := range map[string]map[string]float64{"upload": up, "download": down} {
					for unit, v := range map[string]float64{"-ms/MiB": cost["plain"], "-SSE-S3/plain": cost["SSE-S3"] / cost["plain"], "-SSE-C/plain": cost["SSE-C"] / cost["plain"]} {
						rounds[what+unit] = append(rounds[what+unit], v)
					}
				}
				modes = append(modes[1:], modes[0])
			}
			reportMedians(b, rounds)
		})
	}
}

func reportMedians(b *testing.B, rounds map[string][]float64) {
	b.Helper()
	for unit, values := range rounds {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], unit)
	}
	b.ReportMetric(0, "ns/op") // hides a meaningless number
}

// measureMode returns the CPU milliseconds per MiB of uploads and of downloads.
func (c *codedProcesses) measureMode(m costMode) (upload, download float64) {
	const objects, reads, mib = 2, 4, 2 * costObjectMiB
	send := func(method string, header map[string]string, it codedItem, body, want []byte) {
		a, err := c.key.Client(c.p, 0).Do(method, it.path, header, bytes.NewReader(body))
		if err != nil || a.Status != http.StatusOK || !bytes.Equal(a.Body, want) {
			c.tb.Fatalf("%s %s: %v, %d %.300q", m.name, method, err, a.Status, a.Body)
		}
	}
	var items []codedItem
	for range objects {
		items = append(items, codedItem{path: fmt.Sprint("/cost/", c.contents), data: c.newContent(costObjectMiB << 20)})
	}
	began := c.cpuTimeWhenIdle()
	for _, it := range items {
		send(http.MethodPut, m.put, it, it.data, nil)
	}
	uploaded := c.cpuTimeWhenIdle()
	for _, it := range slices.Repeat(items, reads) {
		send(http.MethodGet, m.get, it, nil, it.data)
	}
	return inMillis(uploaded-began) / mib, inMillis(c.cpuTime()-uploaded) / mib / reads
}

// cpuTimeWhenIdle is like cpuTime, but first waits for the work that follows a request.
func (c *codedProcesses) cpuTimeWhenIdle() time.Duration {
	const window = 50 * time.Millisecond
	for before := c.cpuTime(); ; {
		time.Sleep(window)
		now := c.cpuTime()
		if now-before < window/25 {
			return now
		}
		before = now
	}
}
