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
// would add the same to all modes. Each round uploads new objects and downloads old ones in each mode, in a rotating order:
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
			stored := map[string][]codedItem{}
			for _, m := range modes {
				stored[m.name], _ = c.measureUploads(m)
			}
			for _, m := range modes {
				c.measureDownloads(m, stored[m.name]) // fills the page cache
			}
			for b.Loop() {
				up, down := map[string]float64{}, map[string]float64{}
				for _, m := range modes {
					_, up[m.name] = c.measureUploads(m)
				}
				for _, m := range modes {
					down[m.name] = c.measureDownloads(m, stored[m.name])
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

func (c *codedProcesses) mustExchange(method, path string, header map[string]string, body, want []byte) {
	a, err := c.key.Client(c.p, 0).Do(method, path, header, bytes.NewReader(body))
	if err != nil || a.Status != http.StatusOK || !bytes.Equal(a.Body, want) {
		c.tb.Fatalf("%s %s: %v, %d %.300q", method, path, err, a.Status, a.Body)
	}
}

// measureUploads uploads new objects, and returns them with the CPU milliseconds per MiB.
func (c *codedProcesses) measureUploads(m costMode) (items []codedItem, cost float64) {
	const objects = 2
	for range objects {
		items = append(items, codedItem{path: fmt.Sprint("/cost/", c.contents), data: c.newContent(costObjectMiB << 20)})
	}
	began := c.cpuTimeWhenIdle()
	for _, it := range items {
		c.mustExchange(http.MethodPut, it.path, m.put, it.data, nil)
	}
	return items, inMillis(c.cpuTimeWhenIdle()-began) / (objects * costObjectMiB)
}

// measureDownloads returns the CPU milliseconds per MiB.
func (c *codedProcesses) measureDownloads(m costMode, items []codedItem) float64 {
	items, began := slices.Repeat(items, 4), c.cpuTimeWhenIdle()
	for _, it := range items {
		c.mustExchange(http.MethodGet, it.path, m.get, nil, it.data)
	}
	return inMillis(c.cpuTime()-began) / float64(len(items)*costObjectMiB)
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
