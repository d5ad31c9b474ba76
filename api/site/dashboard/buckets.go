package dashboard

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/policy"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/errcode"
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
	found, err := d.s.Objects.Reachable(v.R.Context(), v.Caller, true)
	all := make([]bucket, len(found))
	for i, b := range found {
		all[i] = d.describeReached(b)
	}
	return all, err
}

func (d *Dashboard) createBucket(v *forms.Visit) error {
	b, err := d.s.Objects.CreateBucket(v.R.Context(), v.Caller, objects.NewBucket{Name: strings.TrimSpace(v.Field("name"))})
	if err != nil {
		return err
	}
	v.Next = bucketPath(b.Name)
	return v.Done("Created the bucket " + b.Name)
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

// PublicBadge says how much of the bucket is public.
func (b bucket) PublicBadge() string { return site.PublicBadge(b.Bucket) }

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
		return storage.Invalid("dashboard.checkPrefixLength", errcode.InvalidParameter, field, "at most 1,024 bytes")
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
	_, err = d.editPolicy(v, func(b meta.Bucket, text []byte) (objects.Policy, error) {
		return policy.RevokeFolders(b, text, folders)
	})
	return err
}

// Identity ties a form to this bucket, and not to a later one with its name.
func (b bucket) Identity() forms.Terms {
	return forms.Terms{{Name: "bucket", Statement: "The bucket " + b.Name + " was created on " + site.FormatDate(b.Created), Basis: strconv.FormatInt(b.Number, 10)}}
}

// enterShownBucket returns the bucket of a form, unless it is another one than the form's page showed.
func (d *Dashboard) enterShownBucket(v *forms.Visit) (bucket, error) {
	reached, err := d.enterBucket(v)
	if err != nil {
		return bucket{}, err
	}
	b := d.describeReached(reached)
	return b, v.Check(b.Identity())
}

func (d *Dashboard) deleteBucket(v *forms.Visit) error {
	b, err := d.enterShownBucket(v)
	if err != nil {
		return err
	}

	if err := d.s.Objects.DeleteBucket(v.R.Context(), v.Caller, b.Name); err != nil {
		return err
	}
	v.Next = site.DashboardPath + "/buckets"
	return v.Done("Deleted the bucket " + b.Name)
}
