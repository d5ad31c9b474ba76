package dashboard

import (
	"cmp"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/site/highlight"
	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/api/web/naming"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// previewMax is how many bytes of a text the page of a file shows.
const previewMax = naming.PreviewMax

// filePreview is the page of a file in a bucket.
type filePreview struct {
	objects.Object
	highlight.Listing
	folderView
	controls
	neighbors

	Name      string // without its folders
	Kind      string // text, image, audio, video, pdf or none
	Bytes     string // path that downloads the file
	Shown     string // path from which the page embeds the file
	Truncated bool   // the page has only the start of a text
	Versions  string // path of the old versions; "": there are none
	IsOwn     bool
	IsVersion bool // the page shows a version by its id, and has no forms

	IsCharsetGuessed bool

	EarlierPath string // of the old versions under an earlier name; "": there are none, or the visitor may not list them
	EarlierName string
	DeleteForm  *site.DeleteForm

	Public string // public URL of the file; "": it has none
	Signed string // a presigned URL that was just created
	Life   string // how long Signed is valid
}

func (d *Dashboard) showBucketFile(v *forms.Visit) error { return d.showFilePreview(v, "", "") }

func (d *Dashboard) showFilePreview(v *forms.Visit, signed, life string) error {
	ctx := v.R.Context()
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	n := objects.Name{Bucket: b.Name, Key: v.R.URL.Query().Get("key"), Version: v.R.URL.Query().Get("version")}
	o, content, err := d.s.Objects.Open(ctx, v.Caller, n)
	if err == nil {
		defer func() { _ = content.Close() }() // only read
	} else if storage.CodeOf(err) == errcode.ClientKeyMissing {
		o, err = d.s.Objects.Object(ctx, v.Caller, n)
	}
	if err != nil {
		return err
	}
	name, own := baseName(o.Key), bucketPath(b.Name)
	page := filePreview{
		Object: o, Name: name, folderView: newFolderView(v, own, b.Name, o.Key+"/", nil), Kind: previewKind(o), Signed: signed, Life: life, IsOwn: b.IsOwn(),
		Bytes: v.Path(own + "/object?" + url.Values{"key": {o.Key}}.Encode()), Shown: v.Path(own + "/object?" + url.Values{"key": {o.Key}, "show": {"1"}}.Encode()),
	}
	if page.Kind == "none" && content != nil {
		start, err := io.ReadAll(io.LimitReader(content, previewMax))
		if err != nil {
			return storage.E("dashboard.showFilePreview", storage.KindUnavailable, err)
		}
		declared, truncated := fields.Charset(o.Header.ContentType), o.Size > previewMax
		if text := naming.Preview(start, declared, truncated); text != nil {
			if _, err := highlight.Reserve(ctx, int64(len(text))); err != nil {
				return err
			}
			page.Kind, page.Truncated = "text", truncated
			page.IsCharsetGuessed = naming.IsGuessed(start, declared, truncated)
			hint := highlight.Hint{Filename: name, MediaType: o.Header.ContentType, Source: b.Name + "/" + o.Key}
			page.Listing = d.code.RenderListing(ctx, highlight.NormalizeText(text), hint)
		}
	}
	page.controls = controlsIn(v, b, o.Key)
	promise, err := d.promiseForFile(v, b, o)
	if err != nil {
		return err
	}
	page.DeleteForm = promise.Form(v, "drop")
	if earlier := promise.History.EarlierName; n.Version == "" && controlsIn(v, b, earlier).MayListVersions {
		page.EarlierName, page.EarlierPath = earlier, earlierVersionsPath(o, earlier)
	}
	if n.Version != "" {
		page = page.ofVersion(n.Version)
	} else if page.neighbors, err = d.findNeighbors(v, n); err != nil {
		return err
	}
	if (b.Versioning != meta.VersionsNever || page.UndoMillis > 0) && page.MayListVersions {
		page.Versions = v.Path(versionsPath(b.Name) + "?" + url.Values{"file": {o.Key}}.Encode())
	}
	if d.s.Objects.IsOpen(b.Bucket, o) {
		page.Public = d.publicURL(v, b.Name, o.Key)
	}
	if signed != "" {
		return v.ShowSecret("bucketfile", name, page)
	}
	return v.Show("bucketfile", name, page)
}

func bucketFilePath(bucket, key string) string {
	return bucketPath(bucket) + "/file?" + url.Values{"key": {key}}.Encode()
}

// findPageFile returns the file whose page has sent a form. It refuses a folder's placeholder, whose name would select
// everything in the folder.
func (d *Dashboard) findPageFile(v *forms.Visit) (objects.Object, error) {
	key := v.R.URL.Query().Get("key")
	if strings.HasSuffix(key, "/") {
		return objects.Object{}, invalidFormError("This is a folder. To rename or delete it, select it in the list of files", nil)
	}
	return d.s.Objects.Object(v.R.Context(), v.Caller, objects.Name{Bucket: v.Params.ByName("name"), Key: key})
}

// leaveMissingFile ends a form whose file is gone, and opens the file's folder.
func leaveMissingFile(v *forms.Visit, outcome string) error {
	key := v.R.URL.Query().Get("key")
	v.Next = folderPath(bucketPath(v.Params.ByName("name")), parentFolder(key))
	return v.Unchanged(outcome + ". " + describeMissing([]string{key}))
}

// needsClientKey reports whether an object is encrypted with a client's key (SSE-C), so that no page can read it.
func needsClientKey(o objects.Object) bool { return o.Encryption == meta.WithClientKey }

// NeedsKey reports whether the file is encrypted with a client's key.
func (p filePreview) NeedsKey() bool { return needsClientKey(p.Object) }

// previewKind returns the kind of preview that a browser can embed for a file, such as "image" or "pdf", or else
// "none".
func previewKind(o objects.Object) string {
	mediaType, _ := web.MediaType(o.Header.ContentType)
	kind, media := site.MediaKind(mediaType)
	switch {
	case o.Header.ContentEncoding != "":
		return "none"
	case mediaType == "application/pdf":
		return "pdf"
	case media:
		return kind
	}
	return "none"
}

// lives are the lifetimes that a user can choose for a presigned link to a file, by their label in the form.
var lives = map[string]time.Duration{"an hour": time.Hour, "a day": 24 * time.Hour, "a week": 7 * 24 * time.Hour}

// LinkLifetimes returns the labels of the lifetimes that a link can have, the shortest first.
func (filePreview) LinkLifetimes() []string {
	return slices.SortedFunc(maps.Keys(lives), func(a, b string) int { return cmp.Compare(lives[a], lives[b]) })
}

// PreviewMax returns how many bytes of a text file the page shows.
func (filePreview) PreviewMax() int64 { return previewMax }

// createPresignedLink creates and shows a presigned link, with which anybody can read the file until the link expires.
func (d *Dashboard) createPresignedLink(v *forms.Visit) error {
	life, found := lives[v.Field("life")]
	if !found {
		return storage.Invalid("dashboard.createPresignedLink", errcode.InvalidParameter, "life", "an hour, a day or a week")
	}
	n := objects.Name{Bucket: v.Params.ByName("name"), Key: v.R.URL.Query().Get("key")}
	o, err := d.s.Objects.Object(v.R.Context(), v.Caller, n)
	if err != nil {
		return err
	}
	if needsClientKey(o) {
		return objects.KeyMissingError()
	}
	link, err := d.s.SignedURL(v.R.Context(), v.Caller, v.Base, n, life)
	if err != nil {
		return err
	}
	if !forms.WantsJSON(v.R) {
		return d.showFilePreview(v, link, v.Field("life"))
	}

	v.Next = ""
	v.W.Header().Set("Cache-Control", site.CacheSecret)
	return web.WriteJSON(v.W, http.StatusOK, map[string]string{"url": link})
}

// encodingExtensions maps content codings to their file extensions. The first is the usual one.
var encodingExtensions = map[string][]string{
	"gzip": {".gz", ".tgz", ".svgz"}, "x-gzip": {".gz", ".tgz", ".svgz"}, "br": {".br"}, "zstd": {".zst"}, "deflate": {".zz"}, "compress": {".Z"},
}

// downloadName returns the name under which an object's bytes are downloaded. They are sent as stored, so the name of
// an object with a Content-Encoding gets the extension that tells the user how to decompress it.
func downloadName(name, contentEncoding string) string {
	for coding := range strings.SplitSeq(contentEncoding, ",") {
		extensions := encodingExtensions[strings.ToLower(strings.TrimSpace(coding))]
		if len(extensions) > 0 && !slices.ContainsFunc(extensions, func(e string) bool { return strings.EqualFold(e, path.Ext(name)) }) {
			name += extensions[0]
		}
	}
	return name
}

// sendObject sends the bytes of an object, or of one of its versions. It sends them as an attachment,
// unless the file's page embeds them as a preview. Scripts in the content are blocked, because they
// would run with the origin of this site.
func (d *Dashboard) sendObject(v *forms.Visit) error {
	o, content, err := d.s.Objects.Open(v.R.Context(), v.Caller, objects.Name{Bucket: v.Params.ByName("name"), Key: v.Field("key"), Version: v.Field("version")})
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	if err := content.Prepare(); err != nil {
		return err
	}
	h := v.W.Header()
	h.Set("Content-Type", "application/octet-stream")
	if v.Field("show") != "" && previewKind(o) != "none" {
		mediaType, _ := web.MediaType(o.Header.ContentType) // the type that previewKind checked, without any that follow it
		h.Set("Content-Type", mediaType)
	} else {
		h.Set("Content-Disposition", web.AttachmentDisposition(downloadName(baseName(o.Key), o.Header.ContentEncoding)))
	}
	web.SetContentPolicy(h, web.OnSite)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", site.CacheSecret)
	return web.ServeContent(v.W, v.R, web.WithSize(content, o.Size), time.UnixMilli(o.Modified))
}
