package dashboard

import (
	"cmp"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/policy"
	"ringbin/node/fairshare"
	"ringbin/node/service/abuse"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// publicURL returns the URL of a file or folder of a public bucket. If the node knows no address at which they are
// served, it returns s3://BUCKET/KEY.
func (d *Dashboard) publicURL(v *forms.Visit, bucket, name string) string {
	return cmp.Or(v.PublicObjectURL(d.s.Service, bucket, name), abuse.ItemPath(meta.ObjectItem(bucket, name, "")))
}

// markSharedFolders fills in the fields of p that show which folders the bucket policy makes public.
func (p *folderPage) markSharedFolders(v *forms.Visit) {
	p.Listed = p.Allows("", meta.ActionList, p.Folder)
	for _, g := range p.Grants {
		if g.Account != "" || g.Actions&meta.ActionGet == 0 {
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

// surveyedMax is how many objects are read to describe what a folder contains.
const surveyedMax = 1000

// folderSurvey describes the files in and below a folder. Placeholders of folders are no files.
type folderSurvey struct {
	Files, Exposed namedFiles // Exposed are those that anyone can read
	Unchecked      bool       // the folder has more objects than were read
}

// namedFilesMax is how many files of a set a page names.
const namedFilesMax = 3

// namedFiles counts files, and keeps the first names.
type namedFiles struct {
	Count, Bytes int64
	Names        []string
}

func (f *namedFiles) add(o objects.Object) {
	f.Count++
	f.Bytes += o.Size

	isRepeated := len(f.Names) > 0 && f.Names[len(f.Names)-1] == o.Key // another version
	if len(f.Names) < namedFilesMax && !isRepeated {
		f.Names = append(f.Names, o.Key)
	}
}

// Examples returns the names for a sentence, such as "a, b, c, …".
func (f *namedFiles) Examples() string {
	text := strings.Join(f.Names, ", ")
	if len(f.Names) == namedFilesMax && f.Count > namedFilesMax {
		text += ", …"
	}
	return text
}

func isPlaceholder(o objects.Object) bool { return strings.HasSuffix(o.Key, "/") && o.Size == 0 }

// surveyFolder reads the first objects below a folder. An object's own ACL overrides that of its bucket, so the
// bucket's settings alone don't tell whether the folder is private.
func (d *Dashboard) surveyFolder(v *forms.Visit, b meta.Bucket, folder string) (folderSurvey, error) {
	defer fairshare.Mark(v.R.Context())()
	found, err := d.s.Objects.List(v.R.Context(), v.Caller, objects.List{Bucket: b.Name, Prefix: folder, Limit: surveyedMax, Brief: true})
	if err != nil {
		return folderSurvey{}, err
	}

	survey := folderSurvey{Unchecked: found.More}
	for _, o := range found.Objects {
		if isPlaceholder(o) {
			continue
		}
		survey.Files.add(o)
		if d.s.Objects.IsOpen(b, o) {
			survey.Exposed.add(o)
		}
	}
	return survey, nil
}

func (d *Dashboard) makeBucketPublic(v *forms.Visit) error {
	b, err := d.enterShownBucket(v)
	if err != nil {
		return err
	}
	if b.Block.Has(meta.IgnorePublicACLs) && !b.Block.Has(meta.BlockPublicACLs) { // the service would accept an ACL without effect
		return blockedPublishingError()
	}

	if err := d.s.Objects.SetPublic(v.R.Context(), v.Caller, b.Name, true); err != nil {
		return err
	}
	if b.Public {
		return v.Unchanged(b.Name + " was public already")
	}
	return v.Done("Made " + b.Name + " public. Anyone can read its files, except those with a private ACL or a Deny in the policy")
}

func blockedPublishingError() error {
	return &storage.Error{Op: "dashboard.blockedPublishingError", Kind: storage.KindForbidden, Code: errcode.PublicBlocked}
}

func (d *Dashboard) makeBucketPrivate(v *forms.Visit) error {
	b, err := d.enterShownBucket(v)
	if err != nil {
		return err
	}

	if err := d.s.Objects.SetPublic(v.R.Context(), v.Caller, b.Name, false); err != nil {
		return err
	}
	if !b.Public {
		return v.Unchanged(b.Name + " was private already" + d.describeExposed(v, ""))
	}
	return v.Done("Made " + b.Name + " private" + d.describeExposed(v, ""))
}

func (d *Dashboard) shareFolder(v *forms.Visit) error {
	if _, err := d.enterShownBucket(v); err != nil {
		return err
	}

	folder := v.Field("folder")
	changed, err := d.editPolicy(v, func(b meta.Bucket, text []byte) (objects.Policy, error) {
		if b.Block.Has(meta.RestrictPublicBuckets) && !b.Block.Has(meta.BlockPublicPolicy) { // as in makeBucketPublic
			return objects.Policy{}, blockedPublishingError()
		}
		return policy.ShareFolder(b, text, folder)
	})
	if err != nil {
		return err
	}
	if !changed {
		return v.Unchanged(folder + " was public already")
	}
	return v.Done("Made " + folder + " public. Anyone can read its files, unless the policy has a Deny for them")
}

func (d *Dashboard) unshareFolder(v *forms.Visit) error {
	folder, wasShared := v.Field("shared"), false
	_, err := d.editPolicy(v, func(b meta.Bucket, text []byte) (objects.Policy, error) {
		p, err := policy.UnshareFolder(b, text, folder)
		wasShared = len(p.Grants) < len(b.Grants)
		return p, err
	})
	if err != nil {
		return err
	}

	name := cmp.Or(folder, v.Params.ByName("name"))
	if !wasShared {
		return v.Unchanged(name + " was not shared" + d.describeExposed(v, folder))
	}
	return v.Done("Stopped sharing " + name + d.describeExposed(v, folder))
}

// describeExposed returns a sentence to append to an outcome, if files in a folder are still public.
func (d *Dashboard) describeExposed(v *forms.Visit, folder string) string {
	const unknown = ". Files with their own public ACL, or that the policy shares, stay public"
	b, err := d.enterBucket(v)
	if err != nil {
		return unknown
	}

	survey, err := d.surveyFolder(v, b.Bucket, folder)
	switch {
	case err != nil || survey.Unchecked:
		return unknown
	case survey.Exposed.Count == 0:
		return ""
	}
	return ". Anyone can still read " + site.Pluralize(survey.Exposed.Count, "file", "files") + " because of an ACL or the bucket policy: " + survey.Exposed.Examples()
}
