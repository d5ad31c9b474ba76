package api

import (
	"net/http"
	"testing"
)

func TestMovingAFolderNamesTheKeysThatStayBehind(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("site/web/index", "x")
	b.put("site2/index", "x")
	b.post("/dashboard/keys", "do=create&api=s3&name=deploy&buckets=photos/site/web/", b.cookie)

	b.wantOutcome(b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "site2/", "to", "/other"), "Renamed", "!limited")
	b.wantOutcome(b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "site/", "to", "/www"), "1 key is still limited to the old name", "“deploy”")
}

func TestDeletedFilesOfAMovedFolderCanBeFound(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	b.put("J/kept", "1")
	b.put("J/gone", "22")
	b.submit(http.StatusSeeOther, b.filePage("J/gone"), "do", "drop")

	b.wantOutcome(b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "J/", "to", "/J2"), "deleted files stay under the folder’s earlier name")
	b.shows(b.page+"/versions?folder=J2/", "listed under its earlier name")

	question, _ := b.erasePicked("J2/")
	b.wantText(question, "Files that were deleted or moved away earlier keep theirs")
	b.keepsVersions("J/gone:marker", "J/gone:2")
}
