package dashboard

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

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

	Rows    []row
	Columns []column
	Search  string
	Next    string // path of the next page; "": there is none
	Total   int64  // number of entries that match; set only for a search or a custom order
	Cut     bool   // the search stopped before it had read all names
	Closed  bool   // a guest may not list the folder

	Space freeSpace

	Open          string   // the folder's URL if it is public; "": this node can't make objects public
	Website       bool     // the bucket has its own host, where scripts run
	Blocked       bool     // a public access block suspends both ACLs and policies
	IsPublished   bool     // the policy lets everybody read the folder
	Shared        string   // the prefix in the policy that grants this access
	Listed        bool     // everybody can list the folder
	SharedFolders []folder // all shared folders of the bucket
	SharedFiles   []string // keys and patterns that the policy makes public

	Exposed      int64  // number of public objects found in a folder that is not public
	FirstExposed string // key of the first of them
	Unchecked    bool   // the folder has more objects than were checked
}

// IsReadableByAll reports whether everybody can read the folder.
func (p *folderPage) IsReadableByAll() bool {
	return p.Open != "" && !p.Blocked && (p.Public || p.IsPublished)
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
	o.Limit = filesPerPage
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
	page.Public = page.Public && !b.Block.Has(meta.IgnorePublicACLs)
	entries, err := d.listFolderPage(v, b.Name, prefix, o, &page)
	if page.Closed = reached.Role == objects.RolePolicy && storage.KindOf(err) == storage.KindForbidden; page.Closed {
		entries = listableFolders(v, b, prefix)
	} else if err != nil {
		return err
	}
	ticked := selectedNames(v)
	for _, e := range entries {
		r := d.newFileRow(v, b, prefix, e)
		r.Ticked = v.Wrong != "" && slices.Contains(ticked, e.Key)
		page.Rows = append(page.Rows, r)
	}
	if page.Space, err = d.bucketFreeSpace(v, b); err != nil {
		return err
	}
	if err := d.markPublicAccess(v, b, &page); err != nil {
		return err
	}
	v.Script = "bucket.js"
	return v.Show("bucket", b.Name, &page)
}

func (d *Dashboard) markPublicAccess(v *forms.Visit, b meta.Bucket, page *folderPage) error {
	if page.Open != "" && !b.Block.Has(meta.RestrictPublicBuckets) {
		page.markSharedFolders(v)
	}
	if page.Open == "" || page.Blocked || page.IsReadableByAll() || !page.IsOwn() {
		return nil
	}
	return d.countPublicObjects(v, b, page)
}

// listFolderPage returns the files and subfolders for one page of a folder listing. In the default order, by name,
// it reads only that page from the index. Any other order scans the whole folder, and a search its subfolders too.
func (d *Dashboard) listFolderPage(v *forms.Visit, bucket, prefix string, o lists.Order, page *folderPage) (all []objects.Entry, err error) {
	if o.Sort != "" || o.Reverse || o.Search != "" {
		search := d.s.Objects.Search
		if o.Search != "" {
			search = d.s.Objects.SearchTree
		}
		all, total, cut, err := search(v.R.Context(), v.Caller, bucket, prefix, o)
		page.Total, page.Cut = int64(total), cut
		if o.Page*o.Limit < total {
			page.Next = nextPageURL(v, "page", strconv.Itoa(o.Page+1))
		}
		return all, err
	}
	found, err := d.s.Objects.List(v.R.Context(), v.Caller, objects.List{Bucket: bucket, Prefix: prefix, Delimiter: "/", After: v.Field("after"), Limit: o.Limit, Brief: true})
	if err != nil {
		return nil, err
	}
	for _, below := range found.Prefixes {
		all = append(all, objects.Entry{Object: objects.Object{Bucket: bucket, Key: below}})
	}
	for _, o := range found.Objects {
		if o.Key != prefix { // skip the placeholder object of the folder itself
			all = append(all, objects.Entry{Object: o})
		}
	}
	if found.More {
		page.Next = nextPageURL(v, "after", found.Last)
	}
	return all, nil
}

// nextPageURL returns the link to the next page: the current URL, with the query parameter `name` set
// to value. All other parameters keep their exact values, including leading and trailing spaces.
func nextPageURL(v *forms.Visit, name, value string) string {
	query := v.R.URL.Query()
	query.Set(name, value)
	return v.Path(v.R.URL.Path) + "?" + query.Encode()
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
