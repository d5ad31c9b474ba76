package dashboard

import (
	"fmt"
	"strings"

	"ringbin/api/site/deletion"
	"ringbin/api/site/forms"
	"ringbin/api/site/internal/places"
	"ringbin/node/fairshare"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// parsePlace reads a path in the page's bucket.
func (d *Dashboard) parsePlace(v *forms.Visit, text, base string) (places.Place, error) {
	return places.Parse(text, base, func(folder string) (bool, error) { return d.hasFolder(v, v.Params.ByName("name"), folder) })
}

// hasFolder reports whether the visitor can see a folder, or the bucket itself if folder is "".
func (d *Dashboard) hasFolder(v *forms.Visit, bucket, folder string) (bool, error) {
	ctx := v.R.Context()
	defer fairshare.Mark(ctx)()
	b, err := d.s.Objects.Enter(ctx, v.Caller, bucket)
	if kind := storage.KindOf(err); kind == storage.KindNotFound || kind == storage.KindForbidden {
		return false, nil
	}
	if err != nil || folder == "" {
		return err == nil, err
	}

	found, err := d.s.Objects.List(ctx, v.Caller, objects.List{Bucket: bucket, Prefix: folder, Delimiter: "/", Limit: 1, Brief: true})
	if storage.KindOf(err) == storage.KindForbidden { // a guest sees it on the way to a shared folder
		return len(listableFolders(v, b.Bucket, folder)) > 0, nil
	}
	return len(found.Objects)+len(found.Prefixes) > 0 || found.More, err
}

// parseKeyLimits reads the buckets and folders to which a key is limited. They are on separate lines, because a name may
// have spaces and commas. A path is always a folder, so that "papers/web" does not open "papers/web-private/".
func (d *Dashboard) parseKeyLimits(v *forms.Visit) ([]string, error) {
	var limits, missing []string
	for line := range strings.Lines(v.Field("buckets")) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		if len(limits) == meta.S3BucketScopesMax {
			return nil, invalidFormError(fmt.Sprintf("A key can be limited to at most %d buckets or folders", meta.S3BucketScopesMax), nil)
		}

		limit, exists, err := d.parseKeyLimit(v, strings.TrimRight(line, "\r\n"))
		if err != nil {
			return nil, err
		}
		limits = append(limits, limit)
		if !exists {
			missing = append(missing, deletion.Quote(limit))
		}
	}

	if len(missing) > 0 && v.Field("new_places") == "" {
		text := "No key was created, because you have no bucket or folder " + strings.Join(missing, " or ") +
			". Begin each line with the bucket’s name, or select “Allow buckets and folders that do not exist yet”"
		return nil, invalidFormError(text, nil)
	}
	return limits, nil
}

func (d *Dashboard) parseKeyLimit(v *forms.Visit, line string) (limit string, exists bool, err error) {
	p, err := places.Parse(line, "", func(path string) (bool, error) {
		bucket, folder, _ := strings.Cut(path, "/")
		if !meta.IsBucketName(bucket) {
			return false, nil
		}
		return d.hasFolder(v, bucket, folder)
	})
	if err != nil {
		return "", false, prefixError(deletion.Quote(strings.TrimSpace(line)), err)
	}

	bucket, folder, _ := strings.Cut(p.Folder, "/")
	switch {
	case !meta.IsBucketName(bucket):
		return "", false, invalidFormError(deletion.Quote(strings.TrimSpace(line))+" does not begin with a bucket’s name. Write one bucket or folder on each line, such as photos/2026/", nil)
	case folder == "":
		return bucket, p.Exists, nil
	}
	return p.Folder, p.Exists, nil
}
