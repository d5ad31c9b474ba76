package dashboard

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/node/service/undo"
	"ringbin/storage/meta"
)

// versionsPage lists the versions of the files in a folder, or those of one file.
type versionsPage struct {
	bucket
	folderView
	controls

	forms.List[version]

	Scope versionScope

	Recent     changeList
	Gone       map[string]goneFolder // by the subfolder's name
	LookAlikes lookAlikes
}

// version is a row in the list of versions: a version of a file, or an S3 delete marker.
type version struct {
	objects.Object

	Name           string // without the folder
	Path, Bytes    string // URL paths that preview and download this version
	Latest, Marker bool
	Hides          bool // it is a delete marker, and removing it brings the file back
	Locked, Public bool // Public: anyone can read it while it is the current version

	ReturnsPublic  bool // it hides a public version
	ReturnsUnknown bool // the version that it hides is on a later page
}

// FormValue returns the object key, percent-encoded for use as a form value.
func (o version) FormValue() string { return encodedName(o.Key) }

// Label names the version in a sentence.
func (o version) Label() string { return o.Key + " from " + site.FormatDate(o.Modified) }

// Terms keeps an older page from deleting a version that has become the current one.
func (o version) Terms() forms.Terms {
	statement := o.Label() + " is an old version"
	if o.Latest {
		statement = o.Label() + " is the current version"
	}
	return forms.Terms{{Name: "version", Statement: statement, Basis: o.ETag}}
}

// ReturnTerms keeps an older page from publishing a file that it offered to restore or undelete as a private one.
func (o version) ReturnTerms() forms.Terms { return returnTerms(o.Key, o.Public) }

func returnTerms(key string, isPublic bool) forms.Terms {
	statement := key + " returns private"
	if isPublic {
		statement = "Anyone could read " + key + " after it returns"
	}
	return forms.Terms{{Name: "public", Statement: statement}}
}

// LockTerms carries the date of the version's lock.
func (o version) LockTerms() forms.Terms {
	return forms.Terms{{Name: "lock", Statement: "The version’s retention date is " + cmp.Or(o.LockEndDate(), "not set")}}
}

func isLocked(l meta.ObjectLock, now int64) bool {
	return l.Hold || l.Mode != meta.LockNone && l.Until > now
}

// NeedsKey reports whether the version is encrypted with a client's key.
func (o version) NeedsKey() bool { return needsClientKey(o.Object) }

// IsComplianceLocked reports whether the version's object lock is in compliance mode, in which nobody can end the lock
// early.
func (o version) IsComplianceLocked() bool { return o.Properties.Lock.Mode == meta.LockCompliance }

// HasFixedMode reports whether a retention period is running. Changing its mode needs the right to bypass it, which no
// session has.
func (o version) HasFixedMode(now int64) bool {
	return o.Properties.Lock.Mode != meta.LockNone && o.Properties.Lock.Until > now
}

// LockEndDate returns the day on which the lock ends, in the format of an HTML date input. It returns "" without a
// lock.
func (o version) LockEndDate() string {
	if o.Properties.Lock.Mode == meta.LockNone {
		return ""
	}
	return time.UnixMilli(o.Properties.Lock.Until).UTC().Format(time.DateOnly)
}

func versionsPath(bucket string) string { return bucketPath(bucket) + "/versions" }

func (d *Dashboard) showVersions(v *forms.Visit) error {
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	scope, err := requestedVersionScope(v)
	if err != nil {
		return err
	}
	prefix := scope.prefix()
	folder := prefix[:strings.LastIndexByte(prefix, '/')+1]

	at := v.Position("", perPage)
	list := objects.VersionList{Bucket: b.Name, Prefix: prefix, Limit: at.Size, Brief: true}
	list.AfterVersion, list.AfterKey, _ = strings.Cut(at.Cursor, "/") // no version id has a slash
	if scope.File == "" {
		list.Delimiter = "/"
	}
	found, err := d.s.Objects.Versions(v.R.Context(), v.Caller, list)
	if err != nil {
		return err
	}

	page := versionsPage{
		bucket: d.describeReached(b), Scope: scope, controls: controlsIn(v, b, prefix),
		folderView: newFolderView(v, versionsPath(b.Name), b.Name, folder, found.Prefixes),
	}
	rows, next := d.versionRows(v, &page, found)
	page.List = forms.NewList(at, rows, next, site.Uncounted) // files and folders have no counters
	page.LookAlikes = page.findLookAlikes()

	recent := undo.Selection{Place: undo.Objects, Bucket: b.Name, Prefix: prefix}
	if scope.File != "" {
		recent.Prefix, recent.Name = "", scope.File
	}
	if page.Recent, err = d.listChanges(v, recent); err != nil {
		return err
	}
	if page.Gone, err = d.findGoneFolders(v, b, folder, found.Prefixes); err != nil {
		return err
	}
	return v.Show("versions", "Deleted files", page)
}

// versionRows returns the rows of a page, and the cursor of the next one.
func (d *Dashboard) versionRows(v *forms.Visit, page *versionsPage, found objects.VersionListing) (rows []version, next string) {
	own := v.Path(bucketPath(page.Name))
	for i, o := range found.Versions {
		if page.Scope.File != "" && o.Key != page.Scope.File { // another file, whose name only begins with this one's
			return rows, ""
		}

		isLastRow := i+1 == len(found.Versions)
		mayHaveOlder := isLastRow && found.More || !isLastRow && found.Versions[i+1].Key == o.Key
		query := url.Values{"key": {o.Key}, "version": {o.Version}}.Encode()
		row := version{
			Object: o.Object, Name: cmp.Or(strings.TrimPrefix(o.Key, page.Folder), "the folder itself"), Path: own + "/file?" + query, Bytes: own + "/object?" + query,
			Latest: o.Latest, Marker: o.Marker, Hides: o.Marker && o.Latest && mayHaveOlder,
			Locked: isLocked(o.Properties.Lock, v.Now), Public: !o.Marker && d.s.Objects.IsOpen(page.Bucket, o.Object),
		}
		if row.Hides {
			hidden, isListed := firstVersionBelow(found.Versions[i:])
			row.ReturnsPublic = isListed && d.s.Objects.IsOpen(page.Bucket, hidden)
			row.ReturnsUnknown = !isListed && found.More && found.LastKey == o.Key
		}
		rows = append(rows, row)
	}

	if found.More {
		next = found.Last + "/" + found.LastKey
	}
	return rows, next
}

// firstVersionBelow returns the version that is hidden by the delete marker with which a list begins.
func firstVersionBelow(list []objects.Version) (hidden objects.Object, isListed bool) {
	for _, o := range list {
		if o.Key == list[0].Key && !o.Marker {
			return o.Object, true
		}
	}
	return objects.Object{}, false
}

// ofVersion returns a file's page for one version. Its forms would act on the current one, so it offers none.
func (p filePreview) ofVersion(id string) filePreview {
	query := "&" + url.Values{"version": {id}}.Encode()
	p.Bytes += query
	p.Shown += query
	p.IsVersion, p.MayUpload, p.MayDelete = true, false, false
	return p
}
