package dashboard

import (
	"net/url"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/lists"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// filesPerPage is the number of files and folders on a page of a folder.
const filesPerPage = 100

// folderPage lists the files of a folder.
type folderPage struct {
	bucket
	folderView
	controls

	forms.List[row]

	Columns []column
	Search  string
	Total   int64 // number of entries that match; set only for a search or a custom order
	Cut     bool  // the search stopped before it had read all names
	Closed  bool  // a guest may not list the folder

	Space      freeSpace
	LookAlikes lookAlikes

	Open          string   // the folder's URL if it is public
	Website       bool     // the bucket has its own host, where scripts run
	UploadsPublic bool     // everybody can read a file that is uploaded to the folder
	Blocked       bool     // a public access block suspends both ACLs and policies
	IsPublished   bool     // the policy lets everybody read the folder
	Shared        string   // the prefix in the policy that grants this access
	Listed        bool     // everybody can list the folder
	SharedFolders []folder // all shared folders of the bucket
	SharedFiles   []string // keys and patterns that the policy makes public

	Survey folderSurvey // for the owner
	Files  int64        // in the whole bucket, or [site.Uncounted]
}

// IsReadableByAll reports whether everybody can read the folder.
func (p *folderPage) IsReadableByAll() bool {
	return !p.Blocked && (p.Public || p.IsPublished)
}

// ExpiryRules returns the enabled lifecycle rules that expire files in or below the folder.
func (p *folderPage) ExpiryRules() (all []lifecycleRule) {
	for _, r := range p.Rules {
		if !r.Disabled && r.Days+r.Date > 0 && (strings.HasPrefix(p.Folder, r.Prefix) || strings.HasPrefix(r.Prefix, p.Folder)) {
			all = append(all, lifecycleRule{r})
		}
	}
	return all
}

// Unpublishable says which setting prevents making the folder public, or returns "". The whole bucket is published by
// its ACL, and a folder by the policy.
func (p *folderPage) Unpublishable() string {
	switch {
	case p.Folder != "" && p.Block.Has(meta.BlockPublicPolicy|meta.RestrictPublicBuckets):
		return "This bucket’s public access block prevents public policies, so folders cannot be made public."
	case p.Folder == "" && p.Block.Has(meta.BlockPublicACLs|meta.IgnorePublicACLs):
		return "This bucket’s public access block prevents public ACLs, so only a bucket policy can make it public."
	case p.Folder == "" && p.Ownership == meta.OwnershipEnforced:
		return "This bucket’s ownership control disables ACLs, so only a bucket policy can make it public."
	}
	return ""
}

// SearchLimit returns the largest number of object names that a search reads.
func (*folderPage) SearchLimit() int64 { return objects.SearchedMax }

// row is one line in the listing of a folder: a file or a subfolder.
type row struct {
	objects.Entry

	Name   string // without the page's folder
	Path   string // of its page
	Bytes  string // path of a file's bytes
	Link   string // public URL of the file; "": it has none
	Ticked bool
}

// FormValue returns the object key, encoded as the value of the row's checkbox.
func (r row) FormValue() string { return encodedName(r.Key) }

// NeedsKey reports whether the file is encrypted with a client's key.
func (r row) NeedsKey() bool { return needsClientKey(r.Object) }

// Badge returns a short word for the kind of a file.
func (r row) Badge() string {
	if r.IsFolder() {
		return "DIR"
	}
	return extensionBadge(r.Name, "FILE")
}

// column is a column by which the page can be sorted.
type column struct{ Name, Path, Sorted string } // Sorted is ascending, descending or none

// sortableColumns returns the column headers of the list. A second click on a header reverses the order.
func sortableColumns(v *forms.Visit, o lists.Order) []column {
	all := []column{{Name: "Name"}, {Name: "Size"}, {Name: "Modified"}}
	for i, sort := range []string{"", "size", "modified"} {
		query := url.Values{"folder": {v.Field("folder")}}
		if o.Search != "" {
			query.Set("q", o.Search)
		}
		if sort != "" {
			query.Set("sort", sort)
		}
		all[i].Sorted = "none"
		if sort == o.Sort {
			if all[i].Sorted = "ascending"; o.Reverse {
				all[i].Sorted = "descending"
			}
			if v.Field("turn") == "" {
				query.Set("turn", "1")
			}
		}
		all[i].Path = v.Path(v.R.URL.Path) + "?" + query.Encode()
	}
	return all
}

// requestedFolder returns the folder that a page shows, with a slash at its end, or "" for the whole bucket.
func requestedFolder(v *forms.Visit) string {
	folder := v.Field("folder")
	if folder != "" && !strings.HasSuffix(folder, "/") {
		folder += "/"
	}
	return folder
}

func (d *Dashboard) showBucket(v *forms.Visit) error {
	reached, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	b, prefix, o := reached.Bucket, requestedFolder(v), parseOrder(v)
	if err := checkPrefixLength("folder", prefix); err != nil {
		return err
	}
	at := v.Position("", filesPerPage)
	o.Page, o.Limit = int(at.Page), at.Size
	o.SearchIDs = strings.Contains(o.Search, "/") // such as "Tax 2026/return"
	if o.Sort != "size" && o.Sort != "modified" {
		o.Sort = ""
	}
	o.Reverse = (o.Sort != "") != (v.Field("turn") != "") // the largest and the newest first
	page := folderPage{
		bucket: d.describeReached(reached), folderView: newFolderView(v, bucketPath(b.Name), b.Name, prefix, nil), Columns: sortableColumns(v, o), Search: o.Search,
		Blocked: b.Block.Has(meta.IgnorePublicACLs) && b.Block.Has(meta.RestrictPublicBuckets),
		Open:    d.publicURL(v, b.Name, prefix), Website: d.s.Config().S3Domain != "", controls: controlsIn(v, reached, prefix),
	}
	page.UploadsPublic = d.publishesUploads(b, prefix)
	page.Public = page.Public && !b.Block.Has(meta.IgnorePublicACLs)
	entries, err := d.listFolderPage(v, at, o, &page)
	if page.Closed = reached.Role == objects.RolePolicy && storage.KindOf(err) == storage.KindForbidden; page.Closed {
		entries.Items = listableFolders(v, b, prefix)
	} else if err != nil {
		return err
	}
	ticked := selectedNames(v)
	for _, e := range entries.Items {
		r := d.newFileRow(v, b, prefix, e)
		r.Ticked = v.Wrong != "" && slices.Contains(ticked, e.Key)
		page.Items = append(page.Items, r)
	}
	page.Pager = entries.Pager
	if page.LookAlikes, err = d.findFolderLookAlikes(v, &page); err != nil {
		return err
	}
	if page.Space, err = d.bucketFreeSpace(v, b); err != nil {
		return err
	}
	if err := d.markPublicAccess(v, b, &page); err != nil {
		return err
	}
	if page.Files, err = d.countFiles(v, &page); err != nil {
		return err
	}
	v.Script = "bucket.js"
	return v.Show("bucket", b.Name, &page)
}

func (d *Dashboard) markPublicAccess(v *forms.Visit, b meta.Bucket, page *folderPage) (err error) {
	if !b.Block.Has(meta.RestrictPublicBuckets) {
		page.markSharedFolders(v)
	}
	if page.Blocked || page.IsReadableByAll() || !page.IsOwn() {
		return nil
	}
	page.Survey, err = d.surveyFolder(v, b, page.Folder)
	return err
}

// countFiles returns the number of files in the page's bucket. The bucket's own counter includes the placeholders of
// folders, so the result is [site.Uncounted] for a bucket that is too large to list.
func (d *Dashboard) countFiles(v *forms.Visit, page *folderPage) (int64, error) {
	if !page.HasSize() || page.Objects > surveyedMax {
		return site.Uncounted, nil
	}
	if page.Folder == "" && page.Survey.Files.Count > 0 {
		return page.Survey.Files.Count, nil
	}

	survey, err := d.surveyFolder(v, page.Bucket, "")
	if storage.KindOf(err) == storage.KindForbidden || survey.Unchecked {
		return site.Uncounted, nil
	}
	return survey.Files.Count, err
}

// listFolderPage returns the files and subfolders for one page of a folder listing. In the default order, by name,
// it reads only that page from the index. Any other order scans the whole folder, and a search its subfolders too.
func (d *Dashboard) listFolderPage(v *forms.Visit, at forms.Position, o lists.Order, page *folderPage) (forms.List[objects.Entry], error) {
	if o.Sort != "" || o.Reverse || o.Search != "" {
		return d.searchFolder(v, at, o, page)
	}

	found, err := d.s.Objects.List(v.R.Context(), v.Caller, objects.List{Bucket: page.Name, Prefix: page.Folder, Delimiter: "/", After: at.Cursor, Limit: at.Size, Brief: true})
	if err != nil {
		return forms.List[objects.Entry]{}, err
	}

	var all []objects.Entry
	for _, below := range found.Prefixes {
		all = append(all, objects.Entry{Object: objects.Object{Bucket: page.Name, Key: below}})
	}
	for _, o := range found.Objects {
		if o.Key != page.Folder { // skip the placeholder object of the folder itself
			all = append(all, objects.Entry{Object: o})
		}
	}

	next := ""
	if found.More {
		next = found.Last
	}
	return forms.NewList(at, all, next, site.Uncounted), nil // folders have no counters
}

func (d *Dashboard) searchFolder(v *forms.Visit, at forms.Position, o lists.Order, page *folderPage) (forms.List[objects.Entry], error) {
	search := d.s.Objects.Search
	if o.Search != "" {
		search = d.s.Objects.SearchTree
	}
	all, found, isCut, err := search(v.R.Context(), v.Caller, page.Name, page.Folder, o)
	if err != nil {
		return forms.List[objects.Entry]{}, err
	}
	page.Total, page.Cut = int64(found), isCut

	total := page.Total
	if isCut {
		total = site.Uncounted
	}
	return forms.NumberedList(at, all, at.Skip()+at.Size < found, total), nil
}

func (d *Dashboard) newFileRow(v *forms.Visit, b meta.Bucket, prefix string, e objects.Entry) row {
	r := row{Entry: e, Name: strings.TrimPrefix(e.Key, prefix)}
	own := v.Path(bucketPath(b.Name))
	if e.IsFolder() {
		r.Path = folderPath(own, e.Key)
		return r
	}
	query := url.Values{"key": {e.Key}}.Encode()
	r.Path, r.Bytes = v.Path(bucketFilePath(b.Name, e.Key)), own+"/object?"+query
	if d.s.Objects.IsOpen(b, e.Object) && !r.NeedsKey() {
		r.Link = d.publicURL(v, b.Name, e.Key)
	}
	return r
}
