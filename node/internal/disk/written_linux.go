package disk

import (
	"bufio"
	"bytes"
	"os"
	"strconv"
	"strings"
)

// ProcessBytesWritten returns how many bytes this process has caused to be written to
// disks. Data that is overwritten in the page cache counts once.
func ProcessBytesWritten() (written uint64, known bool) {
	b, err := os.ReadFile("/proc/self/io")
	if err != nil {
		return 0, false
	}
	for lines := bufio.NewScanner(bytes.NewReader(b)); lines.Scan(); {
		if v, ok := strings.CutPrefix(lines.Text(), "write_bytes: "); ok {
			written, err = strconv.ParseUint(v, 10, 64)
			return written, err == nil
		}
	}
	return 0, false
}
