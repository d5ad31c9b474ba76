package api

import (
	"fmt"
	"net/url"
	"testing"

	"ringbin/node/service/objects"
	"ringbin/testcluster/testenv"
)

// leftOf is a script that reports whether one word is left of another, in the element that a selector names.
const leftOf = `((selector, ...words) => {
  const [a, b] = words.map((word) => {
    const texts = document.createTreeWalker(document.querySelector(selector), NodeFilter.SHOW_TEXT), range = new Range();
    while (texts.nextNode() && !texts.currentNode.data.includes(word));
    const at = texts.currentNode.data.indexOf(word);
    range.setStart(texts.currentNode, at);
    range.setEnd(texts.currentNode, at + word.length);
    return range.getBoundingClientRect().x;
  });
  return a < b;
})(%q, %q, %q)`

func TestTextReadsInItsOwnDirection(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	ann := r.login("hashbin")
	r.logIn()
	const first, last = "התקנתי", "אתמול"
	const sentence = first + " Linux " + last
	paste := func(name, text string) string { return r.paste(ann, "content", text, "filename", name) }
	note, _ := r.newNote(map[string]string{"content": sentence, "title": sentence})
	r.post("/dashboard/buckets", "do=create&name=files", ann)
	r.putObject(ann, objects.Write{Bucket: "files", Key: first + "/" + last + "/" + sentence}, sentence)
	folder := "/dashboard/buckets/files?folder=" + url.QueryEscape(first+"/"+last+"/")

	for _, c := range []struct{ name, page, selector, left, right string }{
		{"a paste", paste("a.txt", "In English\n"+sentence), "#code", last, first},
		{"its name", paste(sentence, "text"), "h1", last, first},
		{"a note", note, "#code", last, first},
		{"its title", note, "h1", last, first},
		{"Markdown", paste("a.md", "In English\n\n- "+sentence) + "?view=rendered", ".prose", last, first},
		{"code", paste("a.py", fmt.Sprintf("print(%q, %q)", first, last)), "#code", first, last},
		{"code in Markdown", paste("a.md", "- "+first+"\n\n  ```\n  "+sentence+"\n  ```") + "?view=rendered", ".prose pre", first, last},
		{"a listing", folder, "tbody", last, first},
		{"the folders above it", folder, "h1", first, last},
	} {
		r.open(c.page)
		if r.eval(fmt.Sprintf(leftOf, c.selector, c.left, c.right)) != "true" {
			t.Errorf("%s: %s is not left of %s", c.name, c.left, c.right)
		}
	}
}
