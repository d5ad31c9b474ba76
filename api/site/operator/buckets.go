package operator

import (
	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
)

type bucketRow struct {
	objects.OwnedBucket

	IsPublic bool // by its ACL or its policy
}

type bucketsPage struct {
	Buckets []bucketRow
	Cursor  string // of the next page; "": there is none
}

func (p *Pages) newBucketRow(b objects.OwnedBucket) bucketRow {
	return bucketRow{b, p.s.Objects.IsPublic(b.Bucket)}
}

// listBuckets returns all buckets of an account or, if account is empty, a page of the cluster's buckets.
func (p *Pages) listBuckets(v *forms.Visit, account, cursor string) (bucketsPage, error) {
	found, err := p.s.Objects.AllBuckets(v.R.Context(), v.Caller, account, state.PageMax, cursor)
	page := bucketsPage{Cursor: found.Next}
	for _, b := range found.Items {
		page.Buckets = append(page.Buckets, p.newBucketRow(b))
	}
	return page, err
}

func (p *Pages) showBuckets(v *forms.Visit) error {
	page, err := p.listBuckets(v, "", v.Field("cursor"))
	if err != nil {
		return err
	}
	return v.Show("buckets", "Buckets", page)
}

func (p *Pages) showBucket(v *forms.Visit) error {
	b, err := p.s.Objects.AnyBucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	people, err := objects.People(v.R.Context(), p.s.Objects, v.Caller, b.Name)
	if err != nil {
		return err
	}
	return v.Show("bucket", b.Name, struct {
		bucketRow

		People []objects.Participant
	}{p.newBucketRow(b), people})
}

func (p *Pages) setBucketQuota(v *forms.Visit) error {
	quota, err := parseQuota(v)
	if err == nil {
		_, err = p.s.Objects.SetQuota(v.R.Context(), v.Caller, v.Params.ByName("name"), quota)
	}
	return err
}
