package dashboard

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/policy"
	"ringbin/node/fairshare"
	"ringbin/node/service/abuse"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// bucketsPage lists the buckets of an account.
type bucketsPage struct {
	Buckets []bucket
	Site    string // URL that S3 clients are given
	Deleted changeList
}

func (d *Dashboard) showBuckets(v *forms.Visit) error {
	if err := accounts.RequirePermission("dashboard.showBuckets", v.Caller, accounts.UseBuckets); err != nil {
		return err
	}
	found, err := d.listBuckets(v)
	if err != nil {
		return err
	}
	gone, err := d.listChanges(v, undo.Selection{Place: undo.Buckets})
	if err != nil {
		return err
	}
	return v.Show("buckets", "Buckets", bucketsPage{found, v.URL(""), gone})
}

func (d *Dashboard) listBuckets(v *forms.Visit) ([]bucket, error) {
	found, err := objects.Reachable(v.R.Context(), d.s.Objects, v.Caller, true)
	all := make([]bucket, len(found))
	for i, b := range found {
		all[i] = d.describeReached(b)
	}
	return all, err
}

func (d *Dashboard) createBucket(v *forms.Visit) error {
	b, err := d.s.Objects.CreateBucket(v.R.Context(), v.Caller, objects.NewBucket{Name: strings.TrimSpace(v.Field("name"))})
	v.Next = bucketPath(b.Name)
	return err
}

func bucketPath(name string) string { return site.DashboardPath + "/buckets/" + url.PathEscape(name) }

// bucket wraps an S3 bucket to add methods for the page templates.
type bucket struct {
	objects.Reached

	IsPublic bool // its ACL or policy gives anonymous clients access
}

// describeBucket is [Dashboard.describeReached] for the visitor's own bucket.
func (d *Dashboard) describeBucket(b meta.Bucket) bucket {
	return d.describeReached(objects.Reached{Bucket: b, Role: objects.RoleOwner})
}

// describeReached returns b with only the public permissions that are in effect.
func (d *Dashboard) describeReached(b objects.Reached) bucket {
	b.Bucket = d.s.Objects.Effective(b.Bucket)
	return bucket{b, d.s.Objects.IsPublic(b.Bucket)}
}

// IsSuspended reports whether versioning was enabled and then suspended.
func (b bucket) IsSuspended() bool { return b.Versioning == meta.VersionsSuspended }

// HasVersions reports whether the bucket has ever had versioning.
func (b bucket) HasVersions() bool { return b.Versioning != meta.VersionsNever }

// KeepsVersions reports whether the bucket keeps the old versions of files.
func (b bucket) KeepsVersions() bool { return b.Versioning == meta.VersionsEnabled }

// folderView describes the bucket folder that a page shows, with links to its parents and subfolders.
// Folder is the key prefix that the objects in the folder share.
type folderView struct {
	Folder  string
	Here    string   // the last part of Folder; at the top level, the name of the bucket
	Above   []folder // breadcrumbs: the bucket, then each parent folder
	Folders []folder
}

type folder struct{ Name, Path string }

// breadcrumbsMax is how many parent folders a page names. Each link repeats the path of its folder, so a link for
// every level would grow quadratically.
const breadcrumbsMax = 8

// checkPrefixLength returns an error for a folder or file name that is too long to be the start of any object key.
func checkPrefixLength(field, prefix string) error {
	if len(prefix) > meta.ObjectKeyMax {
		return storage.Invalid("dashboard.checkPrefixLength", "invalid_parameter", field, "at most 1,024 bytes")
	}
	return nil
}

// folderPath returns the URL path and query that open the folder with the given key prefix on a bucket's page.
func folderPath(page, prefix string) string {
	return page + "?" + url.Values{"folder": {prefix}}.Encode()
}

// newFolderView describes the bucket folder with the given key prefix, with links to its parents and
// subfolders. All the links have the URL path in the argument `page`, and differ only in their query.
func newFolderView(v *forms.Visit, page, bucket, prefix string, prefixes []string) folderView {
	at := func(prefix, name string) folder { return folder{name, v.Path(folderPath(page, prefix))} }
	p := folderView{Folder: prefix, Here: cmp.Or(strings.TrimSuffix(baseName(prefix), "/"), bucket)}
	if prefix != "" {
		p.Above = []folder{{bucket, v.Path(page)}}
	}
	skipped := strings.Count(prefix, "/") - 1 - breadcrumbsMax
	for i, c := range prefix {
		above := prefix[:i+1]
		if c != '/' || above == prefix {
			continue
		}
		if skipped--; skipped == 0 {
			p.Above = append(p.Above, at(above, "…"))
		} else if skipped < 0 {
			p.Above = append(p.Above, at(above, path.Base(above)))
		}
	}
	for _, below := range prefixes {
		p.Folders = append(p.Folders, at(below, strings.TrimPrefix(below, prefix)))
	}
	return p
}

// markSharedFolders fills in the fields of p that show which folders the bucket policy makes public.
func (p *folderPage) markSharedFolders(v *forms.Visit) {
	p.Listed = p.Allows("", meta.ActionList, p.Folder)
	for _, g := range p.Grants {
		if g.Account != "" || g.Acts&meta.ActionGet == 0 {
			continue
		}
		if g.Exact || g.Pattern {
			p.SharedFiles = append(p.SharedFiles, g.Prefix)
			continue
		}
		if strings.HasPrefix(p.Folder, g.Prefix) && len(g.Prefix) >= len(p.Shared) {
			p.IsPublished, p.Shared = true, g.Prefix
		}
		if g.Prefix != "" {
			p.SharedFolders = append(p.SharedFolders, folder{g.Prefix, v.Path(folderPath(bucketPath(p.Name), g.Prefix))})
		}
	}
}

// exposedScanMax is how many objects a folder's page reads to find public ones.
const exposedScanMax = 1000

// countPublicObjects counts the public objects in and below a folder that is not public itself. An object's own ACL
// overrides that of its bucket, so the bucket's settings alone don't tell whether the folder is private.
func (d *Dashboard) countPublicObjects(v *forms.Visit, b meta.Bucket, p *folderPage) error {
	defer fairshare.Mark(v.R.Context())()
	found, err := d.s.Objects.List(v.R.Context(), v.Caller, objects.List{Bucket: b.Name, Prefix: p.Folder, Limit: exposedScanMax, Brief: true})
	for _, o := range found.Objects {
		if d.s.Objects.IsOpen(b, o) {
			p.Exposed++
			p.FirstExposed = cmp.Or(p.FirstExposed, o.Key)
		}
	}
	p.Unchecked = found.More
	return err
}

// unshareFolders revokes all that the bucket's policy grants in the folders among `names`. Otherwise the next folder
// of such a name would be shared in the same way.
func (d *Dashboard) unshareFolders(v *forms.Visit, names []string) error {
	folders := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasSuffix(name, "/") })
	if len(folders) == 0 {
		return nil
	}
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	if !b.IsOwn() {
		return checkNotShared(b.Bucket, folders)
	}
	return d.editPolicy(v, func(b meta.Bucket, text []byte) (objects.Policy, error) {
		return policy.RevokeFolders(b, text, folders)
	})
}

// publicURL returns the URL of a file or folder of a public bucket, or "" if this node can't make objects public. If
// the node knows no address at which they are served, it returns s3://BUCKET/KEY.
func (d *Dashboard) publicURL(v *forms.Visit, bucket, name string) string {
	if !d.s.Objects.CanPublish() {
		return ""
	}
	return cmp.Or(v.PublicObjectURL(d.s.Service, bucket, name), abuse.ItemPath(meta.ObjectItem(bucket, name, "")))
}

func (d *Dashboard) makeBucketPublic(v *forms.Visit) error {
	return d.s.Objects.SetPublic(v.R.Context(), v.Caller, v.Params.ByName("name"), true)
}

func (d *Dashboard) makeBucketPrivate(v *forms.Visit) error {
	return d.s.Objects.SetPublic(v.R.Context(), v.Caller, v.Params.ByName("name"), false)
}

func (d *Dashboard) shareFolder(v *forms.Visit) error {
	return d.editPolicy(v, func(b meta.Bucket, text []byte) (objects.Policy, error) {
		return policy.ShareFolder(b, text, v.Field("folder"))
	})
}

func (d *Dashboard) unshareFolder(v *forms.Visit) error {
	return d.editPolicy(v, func(b meta.Bucket, text []byte) (objects.Policy, error) {
		return policy.UnshareFolder(b, text, v.Field("shared"))
	})
}

func (d *Dashboard) deleteBucket(v *forms.Visit) error {
	v.Next = site.DashboardPath + "/buckets"
	return d.s.Objects.DeleteBucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
}
