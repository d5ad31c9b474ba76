package dashboard

import (
	"strings"

	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/storage"
)

// goneVersionsReadMax is how many versions are read to tell a moved folder from a deleted one.
const goneVersionsReadMax = 200

// goneFolder is a folder that has only old versions and delete markers.
type goneFolder struct {
	IsMoved      bool   // its last files left by a move
	UndeletePath string // "": none of its files was deleted
}

// findGoneFolders returns the gone ones among `subfolders`, by their names. `subfolders` have versions or delete markers.
func (d *Dashboard) findGoneFolders(v *forms.Visit, b objects.Reached, folder string, subfolders []string) (map[string]goneFolder, error) {
	gone := map[string]goneFolder{}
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
			if gone[strings.TrimPrefix(prefix, folder)], err = d.describeGoneFolder(v, b.Name, prefix); err != nil {
				return nil, err
			}
		}
	}
	return gone, nil
}

func (d *Dashboard) describeGoneFolder(v *forms.Visit, bucket, folder string) (goneFolder, error) {
	found, err := d.s.Objects.Versions(v.R.Context(), v.Caller, objects.VersionList{Bucket: bucket, Prefix: folder, Limit: goneVersionsReadMax, Brief: true})
	if storage.KindOf(err) == storage.KindForbidden { // a Deny may cover only this folder
		return goneFolder{}, nil
	}
	if err != nil {
		return goneFolder{}, err
	}

	var lastMoved, lastDeleted int64
	for _, o := range found.Versions {
		switch {
		case !o.Latest:
		case o.MovedAway:
			lastMoved = max(lastMoved, o.Modified)
		default:
			lastDeleted = max(lastDeleted, o.Modified)
		}
	}

	gone := goneFolder{IsMoved: lastMoved > lastDeleted}
	if lastDeleted > 0 || found.More {
		gone.UndeletePath = v.Path(versionScope{Bucket: bucket, Folder: folder}.PathOf("undelete"))
	}
	return gone, nil
}
