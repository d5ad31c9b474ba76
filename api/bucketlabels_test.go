package api

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"
)

func TestFolderDoesNotOfferToChangeItsWholeBucket(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("docs/sub/a", "x")

	b.fill(http.StatusSeeOther, b.page+"?folder=docs/", "do", "share")
	b.shows(b.page+"?folder=docs/sub/", "Stop sharing all of docs/")

	b.fill(http.StatusSeeOther, b.page, "do", "open")
	b.shows(b.page+"?folder=docs/", "because all of photos is public", "!Make private")
	b.shows(b.page, "Make private")
}

func TestAllPagesAgreeOnHowPublicABucketIs(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	want := func(parts ...string) {
		t.Helper()
		for _, path := range []string{"/dashboard", "/dashboard/buckets", b.page, b.page + "/settings"} {
			b.shows(path, parts...)
		}
		b.wantText(b.get("/admin/accounts/"+b.account, b.asOperator()), parts...)
	}

	b.fill(http.StatusSeeOther, b.page+"?folder=docs/", "do", "share")
	want("partly public")

	b.fill(http.StatusSeeOther, b.page, "do", "open")
	want("!partly public")
	b.shows("/dashboard/buckets", "photos public")

	b.fill(http.StatusSeeOther, b.page, "do", "close")
	b.s3(http.MethodPut, "?policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}]}`)
	want("!partly public")
	b.shows("/dashboard/buckets", "photos public")
}

func TestVersionsAskBeforeTheyPublish(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("a", "text")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "a")

	versions := b.page + "/versions"
	b.shows(versions, "!and publish")
	undelete, restore := b.openForm(versions, "undelete"), b.openForm(versions, "restore")
	b.fill(http.StatusSeeOther, b.page, "do", "open")
	undelete.send("Anyone could read a after it returns")
	restore.send("Anyone could read a after it returns")
	b.has("a", "")

	b.shows(versions, "Undelete… Anyone can read a once it is back. Undelete and publish", "once it is restored. Restore and publish")
	b.openForm(versions, "restore").send("Anyone can read it")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "a")
	b.openForm(versions, "undelete").send("Undeleted a. Anyone can read it")
}

func TestUndeleteAsksIfTheHiddenVersionIsOnALaterPage(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.fill(http.StatusSeeOther, b.page, "do", "open")
	b.put("a", "text")
	for range 101 {
		b.s3(http.MethodDelete, "/a", "")
	}

	b.shows(b.page+"/versions", "Undelete… If a was public")
	b.openForm(b.page+"/versions", "undelete").send("Undeleted a. Anyone can read it")
}

func TestLookAlikeNamesAreMarked(t *testing.T) {
	t.Parallel()
	const composed, decomposed = "\u00e9", "e\u0301"
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put(composed, "1")
	b.put(composed, "2")
	b.put(decomposed+".txt", "3")
	b.shows(b.page, "!look-alike")
	b.shows(b.page+"/versions", "!look-alike")

	b.put(decomposed, "4")
	b.put(composed+"/a", "5")
	b.put(decomposed+"/a", "6")
	for _, path := range []string{b.page, b.page + "/versions", b.page + "?q=" + url.QueryEscape(composed)} {
		b.shows(path, composed+" look-alike: composed", decomposed+" look-alike: decomposed", composed+"/ look-alike: composed", "!.txt look-alike", "Rename one")
	}

	for i := range 100 { // these sort between the two spellings
		b.put(fmt.Sprint("f", i), "x")
	}
	b.shows(b.page, "!look-alike: composed", decomposed+" look-alike: decomposed", decomposed+"/ look-alike: decomposed", "!.txt look-alike")
}

func TestMovedFolderIsNotListedAsDeleted(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.submit(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	for _, key := range []string{"all/z", "rest/a", "rest/b", "gone/a", "gone/b"} {
		b.put(key, "first")
		b.put(key, "second")
	}

	b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "gone/a", "to", "/all/")
	b.submit(http.StatusSeeOther, b.page, "do", "drop", "pick", "rest/b")
	b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "all/", "to", "/new1")
	b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "rest/", "to", "/new2")
	b.submit(http.StatusSeeOther, b.page, "do", "drop", "pick", "gone/")

	b.shows(b.page+"/versions", "all/ moved folder gone/ deleted folder Undelete", "rest/ moved folder Undelete")
}
