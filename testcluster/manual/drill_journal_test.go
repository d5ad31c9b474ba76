package manual

import (
	"fmt"
	"strings"
)

// journalPath has what clients have written, outside the disks of any node: the bucket "photos", and uploads.
const journalPath = "/srv/shared/journal"

// journal writes to a cluster, and keeps a copy of each acknowledged write. The shell's $client has the
// options that ringbin needs to reach the node.
type journal struct {
	rounds  int
	uploads []string // the CID of each round
}

// write uploads a file, adds objects for each kind of storage, overwrites one and deletes one.
func (j *journal) write(m machine) {
	m.t.Helper()
	j.rounds++
	m.must(fmt.Sprintf(`journal=%s round=%d; new=$(mktemp -d); mkdir -p $new/2026/12 $journal/photos
		for size in 40 5000 700000; do head -c $size /dev/urandom >$new/2026/12/$round-$size; done
		for file in $new/overwritten $new/deleted-$round $journal/upload-$round; do head -c 3000 /dev/urandom >$file; done
		rclone copy --ignore-times $new rb:photos
		rclone deletefile rb:photos/deleted-$round; rm $new/deleted-$round
		cp -r $new/. $journal/photos`, journalPath, j.rounds))
	m.must("ringbin put $client $journal/upload-$round")
	j.uploads = append(j.uploads, strings.Fields(m.must("ringbin cid $journal/upload-$round"))[0])
}

// compare fails if anything is missing, different or additional.
func (j *journal) compare(m machine) {
	m.t.Helper()
	m.must("rclone check --download " + journalPath + "/photos rb:photos")
	for i, cid := range j.uploads {
		m.must(fmt.Sprintf("ringbin get $client -o - -- %s | cmp - %s/upload-%d", cid, journalPath, i+1))
	}
}
