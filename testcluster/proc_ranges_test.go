//go:build linux

package testcluster_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// TestSmallRangesReadLittle lets the kernel count what all nodes read and write for random ranges of 4 KiB.
func TestSmallRangesReadLittle(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := startCodedProcesses(t, processes.Build(t), 3, "--log-level=warn", "--cache-bytes=4MiB") // too small to keep an upload
	plain, parts, upload := c.putObject(0, codedItemBytes), c.putMultipart(codedItemBytes), c.putUpload(codedItemBytes)
	c.p.Clients().Configure(0, `{"s3":{"encryption":"always"}}`)
	encrypted := c.putObject(0, codedItemBytes)
	c.items = []codedItem{plain, parts, upload, encrypted}
	c.checkRangeCost("plain", plain, 300e3, 20e3)
	c.checkRangeCost("multipart", parts, 300e3, 20e3)
	c.checkRangeCost("HashBin", upload, 300e3, 20e3)
	c.checkRangeCost("encrypted", encrypted, 100e3, 20e3)
	c.code(storage.Scheme42)
	c.checkRangeCost("coded", plain, 300e3, 20e3)
	c.checkRangeCost("coded and encrypted", encrypted, 400e3, 80e3) // only a whole package can be authenticated
}

// checkRangeCost measures until no background work distorts the average.
func (c *codedProcesses) checkRangeCost(name string, it codedItem, readMax, sentMax int) {
	const ranges = 150
	total := func() (read, written int) {
		for i := range c.p.Len() {
			text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", c.p.Pid(i)))
			c.must(err)
			var r, w int
			_, err = fmt.Sscanf(string(text), "rchar: %d\nwchar: %d", &r, &w)
			c.must(err)
			read, written = read+r, written+w
		}
		return read, written
	}
	wait.Until(c.tb, codedWait, "cheap ranges: "+name, func() string {
		readBefore, sentBefore := total()
		for i := range ranges {
			from := rand.N(len(it.data) - codedRangeBytes)
			c.must(c.read(i%c.p.Len(), it, from, from+codedRangeBytes))
		}
		read, sent := total()
		read, sent = (read-readBefore)/ranges, (sent-sentBefore)/ranges-codedRangeBytes
		result := fmt.Sprintf("%s: %d bytes read, and %d sent besides the range", name, read, sent)
		if read > readMax || sent > sentMax {
			return result
		}
		c.tb.Log(result)
		return ""
	})
}
