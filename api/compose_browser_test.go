package api

import (
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// A link with a key never shows a paste that is not encrypted, also with text behind the key.
func TestKeyRequiresEncryption(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	cookie := r.login("hashbin")
	for _, burn := range []string{"", "1"} { // a paste and a note; their author opens both without a warning page
		link := r.compose(cookie, "content", "pay to account 7", "burn", burn).header.Get("Location")
		path := strings.TrimPrefix(link, r.base)
		if burn != "" {
			r.logIn()
		}
		r.open(path + "#" + strings.Repeat("A", 43) + "&utm_source=mail")
		r.until("no text", `!document.querySelector("main").textContent.includes("account 7") && !document.querySelector("[data-paste]")`)
	}
}

// Text that comes with a picture of itself is pasted alone. A picture without text becomes a file.
func TestClipboardOnFrontPage(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.open("/")
	r.until("the script", `document.getElementById("drop").hidden === false`)
	got := r.eval(`["north\t12", ""].map((text) => {
		const data = new DataTransfer();
		data.setData("text/plain", text);
		data.items.add(new File(["png"], "image.png"));
		document.body.dispatchEvent(new ClipboardEvent("paste", {clipboardData: data, bubbles: true}));
		return document.getElementById("files").children.length;
	}).join()`)
	if got != "0,1" {
		t.Errorf("files after pasting with and without text: %s", got)
	}
}
