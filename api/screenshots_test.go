package api

import (
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/wait"
)

const samplePaste = `package main

import (
	"fmt"
	"net/http"
)

// hello responds to every request with a greeting.
func hello(w http.ResponseWriter, r *http.Request) {
	fmt.Fprintln(w, "Hello,", r.RemoteAddr)
}

func main() {
	http.ListenAndServe(":8080", http.HandlerFunc(hello))
}
`

// TestManualScreenshots retakes the pictures in docs/images; "make images" runs it.
func TestManualScreenshots(t *testing.T) {
	if os.Getenv("RINGBIN_IMAGES") == "" {
		t.Skip("RINGBIN_IMAGES is not set")
	}
	t.Parallel()
	secret := []byte(cluster.NewSecret())
	r := newReader(t, func(c *node.Config) { c.Name, c.Secret = "n1", secret })
	for _, name := range []string{"n2", "n3"} {
		openNode(t, func(c *node.Config) { c.Name, c.Secret, c.Join = name, secret, []string{r.n.Addresses().RPC} })
	}
	r.account = r.operator("/api/admin/accounts", `{"email":"ann@example.org","name":"Ann","balance_cents":2500}`)["id"]
	r.keys["hashbin"] = r.operator("/api/admin/accounts/"+r.account+"/apikeys", `{"name":"laptop"}`)["key"]
	r.operator("/api/admin/accounts/"+r.account+"/apikeys", `{"name":"ShareX","api":"paste69"}`)
	b := withS3Client(bucketDesk{desk: r.desk, cookie: r.login("hashbin"), page: "/dashboard/buckets/photos"})
	paste := storeSampleData(b)
	note := r.compose(b.cookie, "filename", "door code", "content", "The door code is 4711.", "burn", "1").header.Get("Location")
	r.do("choose the screen", browser.Emulate(browser.Screens[0]))
	r.logIn()
	for name, path := range map[string]string{
		"new-paste": "/", "paste": paste + "#L9-L11", "secret": strings.TrimPrefix(note, r.base),
		"dashboard": "/dashboard", "bucket-settings": b.page + "/settings", "keys": "/dashboard/keys",
	} {
		r.saveManualImage(name, path)
	}
	r.open("/admin/login")
	r.do("log in as the operator", chromedp.SendKeys("#token", r.n.AdminToken()+"\r"), chromedp.WaitVisible("#nodes"))
	wait.Until(t, browser.Timeout/3, "three healthy nodes", func() string {
		r.open("/admin")
		if text := r.eval(`document.querySelector("main").innerText`); !strings.Contains(text, "3 of 3") || !strings.Contains(text, "is healthy") {
			return text
		}
		return ""
	})
	r.saveManualImage("cluster", "/admin")
}

// storeSampleData fills an account, and returns the path of a paste with source code.
func storeSampleData(b settingsDesk) string {
	for bucket, count := range map[string]int{"backup": 24, "photos": 12, "website": 3} {
		b.fill(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", bucket)
		for i := range count {
			key := fmt.Sprintf("%s-%d", bucket, i)
			b.putObject(b.cookie, objects.Write{Bucket: bucket, Key: key}, strings.Repeat(key, 100_000))
		}
	}
	for _, form := range [][2]string{{"backup/settings", "keep"}, {"backup/settings", "locks"}, {"photos/settings", "keep"}, {"website", "open"}} {
		b.fill(http.StatusSeeOther, "/dashboard/buckets/"+form[0], "do", form[1])
	}
	b.setLifecycle(expiryRule("old exports", "exports/", 3))
	b.put("exports/holiday.zip", strings.Repeat("zip", 900_000))
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "quota", "quota", "100MiB")
	b.fill(http.StatusSeeOther, b.page+"/cors", "do", "save", "origins", "https://gallery.example", "methods", "GET")
	link := b.fill(http.StatusSeeOther, "/dashboard/links", "do", "shorten", "target", "https://example.org/talks/slides").header.Get("Location")
	for range 5 {
		b.get("/u/"+filepath.Base(link), "")
	}
	return b.paste(b.cookie, "filename", "hello.go", "content", samplePaste)
}

// saveManualImage saves a page without its footer.
func (r *reader) saveManualImage(name, path string) {
	r.t.Helper()
	r.do(name, chromedp.Navigate("about:blank"), chromedp.EmulateViewport(1100, 200), chromedp.Navigate(r.base+path))
	r.eval(`document.querySelector(".foot").remove(), scrollTo(0, 0)`)
	shot, err := chromedp.Run(r.ctx, chromedp.FullScreenshot(100))
	if err != nil {
		r.t.Fatal(err)
	}
	picture, err := png.Decode(bytes.NewReader(shot))
	if err != nil {
		r.t.Fatal(err)
	}
	var file bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&file, withPalette(picture)); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join("..", "docs", "images", name+".png"), file.Bytes(), 0o644); err != nil {
		r.t.Fatal(err)
	}
}

// withPalette reduces a picture to its 256 most frequent colors, which makes the file much smaller.
func withPalette(picture image.Image) image.Image {
	bounds, pixels := picture.Bounds(), map[color.Color]int{}
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			pixels[picture.At(x, y)]++
		}
	}
	colors := slices.SortedFunc(maps.Keys(pixels), func(a, b color.Color) int { return cmp.Compare(pixels[b], pixels[a]) })
	out := image.NewPaletted(bounds, colors[:min(256, len(colors))])
	draw.Draw(out, bounds, picture, bounds.Min, draw.Src)
	return out
}
