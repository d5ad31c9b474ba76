package dashboard

import (
	"net/url"
	"strings"

	"ringbin/api/site/forms"
	"ringbin/node/fairshare"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// Limits of the pages that work on all versions of a file or folder.
const (
	versionsWalkedMax = 200_000 // versions and delete markers that one walk reads
	versionsPerRead   = 1000
)

// versionScope selects the versions of one file, or of all files in and below a folder.
type versionScope struct {
	Bucket       string
	File, Folder string // File is "" for a folder
	After        string // only names after this one, to continue where a limit was reached
}

func requestedVersionScope(v *forms.Visit) (versionScope, error) {
	s := versionScope{Bucket: v.Params.ByName("name"), File: v.Field("file"), Folder: requestedFolder(v), After: v.Field("after")}
	if err := checkPrefixLength("file", s.File); err != nil {
		return s, err
	}
	return s, checkPrefixLength("folder", s.Folder)
}

func (s versionScope) prefix() string {
	if s.File != "" {
		return s.File
	}
	return s.Folder
}

// Place names the scope for users.
func (s versionScope) Place() string { return s.Bucket + "/" + s.prefix() }

// PathOf returns the path of the bucket's page `name` for this scope.
func (s versionScope) PathOf(name string) string {
	query := url.Values{}
	for parameter, value := range map[string]string{"file": s.File, "folder": s.Folder, "after": s.After} {
		if value != "" {
			query.Set(parameter, value)
		}
	}
	return strings.TrimSuffix(bucketPath(s.Bucket)+"/"+name+"?"+query.Encode(), "?")
}

// VersionsPath returns the path of the list of the scope's versions.
func (s versionScope) VersionsPath() string {
	s.After = ""
	return s.PathOf("versions")
}

// walkEnd says how far a walk has come.
type walkEnd struct {
	IsCut bool   // there are versions that were not visited
	after string // the last name of which all versions were visited
}

// reserveWalkMemory must be called once before [Dashboard.walkVersions], by a request that keeps up to `kept` names.
func reserveWalkMemory(v *forms.Visit, kept int) error {
	_, err := fairshare.Reserve(v.R.Context(), "dashboard.walkVersions", objects.SelectedMemory(kept))
	return err
}

// walkVersions calls visit for the versions of a scope, by name and the newest first, until it returns false.
func (d *Dashboard) walkVersions(v *forms.Visit, s versionScope, visit func(objects.Version) bool) (walkEnd, error) {
	ctx := fairshare.WithoutReservation(v.R.Context())
	list := objects.VersionList{Bucket: s.Bucket, Prefix: s.prefix(), AfterKey: s.After, Limit: versionsPerRead, Brief: true}
	end, current := walkEnd{IsCut: true, after: s.After}, s.After

	for range versionsWalkedMax / versionsPerRead {
		found, err := d.s.Objects.Versions(ctx, v.Caller, list)
		if err != nil {
			return end, err
		}

		for _, o := range found.Versions {
			if s.File != "" && o.Key != s.File { // another file, whose name only begins with this one's
				return walkEnd{}, nil
			}
			if o.Key != current {
				end.after, current = current, o.Key
			}
			if !visit(o) {
				return end, nil
			}
		}

		if !found.More {
			return walkEnd{}, nil
		}
		list.AfterKey, list.AfterVersion = found.LastKey, found.Last
	}
	return end, nil
}

// deleteVersions deletes versions by their ids. It returns those that it has deleted, also after an error.
func (d *Dashboard) deleteVersions(v *forms.Visit, bucket string, all []meta.ObjectDeletion) (deleted []objects.Deleted, err error) {
	for len(all) > 0 && err == nil {
		batch := all[:min(len(all), versionsPerRead)]
		all = all[len(batch):]

		var results []objects.Deleted
		results, err = d.s.Objects.DeleteMany(v.R.Context(), v.Caller, bucket, batch, objects.Condition{})
		for _, r := range results {
			if r.Err == nil {
				deleted = append(deleted, r)
			} else if err == nil {
				err = prefixError(r.Key, r.Err)
			}
		}
	}
	return deleted, err
}
