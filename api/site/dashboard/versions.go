package dashboard

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	"ringbin/api/site/forms"
	"ringbin/node/fairshare"
	"ringbin/node/service/objects"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// versionsPage lists the versions of the files in a folder, or those of one file.
type versionsPage struct {
	bucket
	folderView
	controls

	File string // the file whose versions are listed; "": all files in the folder
	Rows []version
	More string // path of the next page; "": there is none

	Recent  changeList
	Deleted map[string]string // the form value of each subfolder that has only deleted files, by its name
}

// version is a row in the list of versions: a version of a file, or an S3 delete marker.
type version struct {
	objects.Object

	Name           string // without the folder
	Path           string // URL path that downloads this version
	Latest, Marker bool
	Hides          bool // it is a delete marker, and removing it brings the file back
	Locked         bool
}

// FormValue returns the object key, percent-encoded for use as a form value.
func (v version) FormValue() string { return encodedName(v.Key) }

// NeedsKey reports whether the version is encrypted with a client's key.
func (v version) NeedsKey() bool { return needsClientKey(v.Object) }

// IsComplianceLocked reports whether the version's object lock is in compliance mode, in which nobody can end the lock
// early.
func (v version) IsComplianceLocked() bool { return v.Traits.Lock.Mode == meta.LockCompliance }

// LockEndDate returns the day on which the lock ends, in the format of an HTML date input. It returns "" without a
// lock.
func (v version) LockEndDate() string {
	if v.Traits.Lock.Mode == meta.LockNone {
		return ""
	}
	return time.UnixMilli(v.Traits.Lock.Until).UTC().Format(time.DateOnly)
}

func versionsPath(bucket string) string { return bucketPath(bucket) + "/versions" }

func (d *Dashboard) showVersions(v *forms.Visit) error {
	ctx := v.R.Context()
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	page := versionsPage{bucket: d.describeReached(b), File: v.Field("file")}
	list := objects.VersionList{Bucket: b.Name, Prefix: page.File, AfterKey: v.Field("after"), AfterVersion: v.Field("after_version"), Limit: perPage, Brief: true}
	if page.File == "" {
		list.Prefix, list.Delimiter = v.Field("folder"), "/"
	}
	if err := checkPrefixLength("file", page.File); err != nil {
		return err
	}
	if err := checkPrefixLength("folder", list.Prefix); err != nil {
		return err
	}
	found, err := d.s.Objects.Versions(ctx, v.Caller, list)
	if err != nil {
		return err
	}
	folder := list.Prefix[:strings.LastIndexByte(list.Prefix, '/')+1]
	page.controls = controlsIn(v, b, list.Prefix)
	page.folderView = newFolderView(v, versionsPath(b.Name), b.Name, folder, found.Prefixes)
	for i, o := range found.Versions {
		if page.File != "" && o.Key != page.File { // another file, whose name only begins with page.File
			found.More = false
			break
		}
		l := o.Traits.Lock
		row := version{Object: o.Object, Name: cmp.Or(strings.TrimPrefix(o.Key, folder), "the folder itself"), Latest: o.Latest, Marker: o.Marker}
		row.Path = v.Path(bucketPath(b.Name)+"/object") + "?" + url.Values{"key": {o.Key}, "version": {o.Version}}.Encode()
		row.Locked = l.Hold || l.Mode != meta.LockNone && l.Until > v.Now
		row.Hides = o.Marker && o.Latest && (i+1 < len(found.Versions) && found.Versions[i+1].Key == o.Key || i+1 == len(found.Versions) && found.More)
		page.Rows = append(page.Rows, row)
	}
	if found.More {
		query := v.R.URL.Query()
		query.Set("after", found.LastKey)
		query.Set("after_version", found.Last)
		page.More = v.Path(v.R.URL.Path) + "?" + query.Encode()
	}

	recent := undo.Selection{Place: undo.Objects, Bucket: b.Name, Prefix: list.Prefix}
	if page.File != "" {
		recent.Prefix, recent.Name = "", page.File
	}
	if page.Recent, err = d.listChanges(v, recent); err != nil {
		return err
	}
	if page.Deleted, err = d.findDeletedFolders(v, b, folder, found.Prefixes); err != nil {
		return err
	}
	return v.Show("versions", "Deleted files", page)
}

// findDeletedFolders returns the value of [versionsPage].Deleted. `subfolders` have versions or delete markers.
func (d *Dashboard) findDeletedFolders(v *forms.Visit, b objects.Reached, folder string, subfolders []string) (map[string]string, error) {
	gone := map[string]string{}
	if b.Versions == 0 && b.IsOwn() {
		return gone, nil
	}
	for _, prefix := range subfolders {
		left, err := d.s.Objects.List(v.R.Context(), v.Caller, objects.List{Bucket: b.Name, Prefix: prefix, Limit: 1, Brief: true})
		switch {
		case storage.KindOf(err) == storage.KindForbidden: // a guest may be allowed to list only versions
		case err != nil:
			return nil, err
		case len(left.Objects) == 0 && !left.More:
			gone[strings.TrimPrefix(prefix, folder)] = encodedName(prefix)
		}
	}
	return gone, nil
}

// versionFromForm returns the bucket, key and version id of the object version that the submitted form refers to.
func versionFromForm(v *forms.Visit) (objects.Name, error) {
	n := objects.Name{Bucket: v.Params.ByName("name"), Key: decodedName(v.Field("key")), Version: v.Field("version")}
	if !meta.IsVersionID(n.Version) {
		return n, storage.Invalid("dashboard.versionFromForm", "invalid_parameter", "version", "a version ID")
	}
	return n, nil
}

// restoreVersion makes an old version the newest one. It refuses unless versioning is enabled,
// because the current version would be lost.
func (d *Dashboard) restoreVersion(v *forms.Visit) error {
	ctx := v.R.Context()
	n, err := versionFromForm(v)
	if err != nil {
		return err
	}
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	if b.Versioning != meta.VersionsEnabled {
		return &storage.Error{
			Op: "dashboard.restoreVersion", Kind: storage.KindConflict, Text: "Restoring would permanently overwrite the current version. Enable versioning in the bucket's settings first",
		}
	}
	old, err := d.s.Objects.Object(ctx, v.Caller, n)
	if err != nil {
		return err
	}
	to := objects.Write{Bucket: n.Bucket, Key: n.Key, KeepTags: true, KeepACL: true, Traits: old.Traits.ACL()}
	to.AsStored = old.Encryption != meta.Unencrypted // a plain version gets the encryption that the bucket requires now
	_, err = d.s.Objects.Copy(ctx, v.Caller, objects.Source{Name: n}, to, false)
	return err
}

// removeDeleteMarkers removes the delete markers that hide a file, or all files of a folder. A file has several if it
// was deleted more than once. The form of a file, which may be a folder's placeholder, names a version.
func (d *Dashboard) removeDeleteMarkers(v *forms.Visit) error {
	key := decodedName(v.Field("key"))
	walk := markerWalk{key: key, isFolder: strings.HasSuffix(key, "/") && v.Field("version") == ""}
	list := objects.VersionList{Bucket: v.Params.ByName("name"), Prefix: key, Limit: markersPerPage, Brief: true}

	for more := true; more; {
		release := fairshare.Mark(v.R.Context())
		found, err := d.s.Objects.Versions(v.R.Context(), v.Caller, list)
		if err == nil {
			err = d.deleteVersions(v, list.Bucket, walk.hidingMarkers(found.Versions))
		}
		release()
		if err != nil {
			return err
		}
		list.AfterKey, list.AfterVersion = found.LastKey, found.Last
		more = found.More && (walk.isFolder || walk.hidden == key)
	}
	return nil
}

const markersPerPage = 1000

// markerWalk finds delete markers in the pages of a list of versions.
type markerWalk struct {
	key      string
	isFolder bool

	last   string // name of the previous version
	hidden string // the same, if that version and all newer ones of its name are markers
}

func (w *markerWalk) hidingMarkers(page []objects.Version) (markers []meta.ObjectDeletion) {
	for _, o := range page {
		isOnTop := o.Key != w.last || o.Key == w.hidden
		w.last, w.hidden = o.Key, ""
		if o.Marker && isOnTop && (w.isFolder || o.Key == w.key) {
			markers = append(markers, meta.ObjectDeletion{Key: o.Key, Version: o.Version})
			w.hidden = o.Key
		}
	}
	return markers
}

func (d *Dashboard) deleteVersions(v *forms.Visit, bucket string, all []meta.ObjectDeletion) error {
	results, err := d.s.Objects.DeleteMany(v.R.Context(), v.Caller, bucket, all, objects.Condition{})
	if err != nil {
		return err
	}
	for _, r := range results {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

// eraseVersion deletes a version for good.
func (d *Dashboard) eraseVersion(v *forms.Visit) error {
	n, err := versionFromForm(v)
	if err != nil {
		return err
	}
	erased, err := d.s.Objects.Delete(v.R.Context(), v.Caller, n, objects.Condition{})
	if err != nil || erased.Marker {
		return err
	}
	return explainUnforgotten(d.s.Undo.ForgetErased(v.R.Context(), v.Caller, n.Bucket, n.Key))
}

// lockVersion sets an S3 object lock on a version. The lock lasts through the date in the form field "until" (UTC).
func (d *Dashboard) lockVersion(v *forms.Visit) error {
	n, err := versionFromForm(v)
	if err != nil {
		return err
	}
	day, err := time.Parse(time.DateOnly, strings.TrimSpace(v.Field("until")))
	if err != nil {
		return storage.Invalid("dashboard.lockVersion", "invalid_parameter", "until", "a date such as 2027-01-31")
	}
	l := meta.ObjectLock{Mode: meta.LockGovernance, Until: day.AddDate(0, 0, 1).Add(-time.Second).UnixMilli()}
	if v.Field("final") != "" {
		l.Mode = meta.LockCompliance
	}
	_, err = d.s.Objects.Update(v.R.Context(), v.Caller, n, objects.Change{Retention: &l})
	return err
}

func (d *Dashboard) enableVersioning(v *forms.Visit) error {
	return d.s.Objects.SetVersioning(v.R.Context(), v.Caller, v.Params.ByName("name"), true)
}

func (d *Dashboard) suspendVersioning(v *forms.Visit) error {
	return d.s.Objects.SetVersioning(v.R.Context(), v.Caller, v.Params.ByName("name"), false)
}

// enableObjectLock turns on object lock for a bucket. If it is on already, enableObjectLock does nothing. Turning
// it on again would erase a default retention that a client has set since the page was shown.
func (d *Dashboard) enableObjectLock(v *forms.Visit) error {
	b, err := d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil || b.Lock.On {
		return err
	}
	return d.s.Objects.SetLock(v.R.Context(), v.Caller, b.Name, meta.BucketLock{})
}
