package operator

import (
	"cmp"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
)

type bucketRow struct {
	objects.OwnedBucket

	PublicBadge string // "": it is not public
}

// Terms keep a form from changing the bucket of another owner than the page showed.
func (b bucketRow) Terms() forms.Terms {
	owner := cmp.Or(b.Owner.Email, accountName(b.Owner))
	return forms.Terms{{Name: "bucket", Statement: "The bucket " + b.Name + " belongs to " + owner, Basis: b.Account}}
}

func (p *Pages) newBucketRow(b objects.OwnedBucket) bucketRow {
	return bucketRow{b, site.PublicBadge(p.s.Objects.Effective(b.Bucket))}
}

// listBuckets returns all buckets of an account or, if account is empty, a page of the cluster's buckets.
func (p *Pages) listBuckets(v *forms.Visit, account, cursor string) (state.Page[bucketRow], error) {
	found, err := p.s.Objects.AllBuckets(v.R.Context(), v.Caller, account, state.PageMax, cursor)
	page := state.Page[bucketRow]{Next: found.Next}
	for _, b := range found.Items {
		page.Items = append(page.Items, p.newBucketRow(b))
	}
	return page, err
}

func (p *Pages) showBuckets(v *forms.Visit) error {
	at := v.Position("", state.PageMax)
	found, err := p.listBuckets(v, "", at.Cursor)
	if err != nil {
		return err
	}
	counts, err := p.s.Operations.RecordCounts(v.Caller)
	if err != nil {
		return err
	}
	return v.Show("buckets", "Buckets", forms.NewList(at, found.Items, found.Next, counts.Buckets))
}

func (p *Pages) showBucket(v *forms.Visit) error {
	b, err := p.s.Objects.AnyBucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	people, err := p.s.Objects.People(v.R.Context(), v.Caller, b.Name)
	if err != nil {
		return err
	}
	return v.Show("bucket", b.Name, struct {
		bucketRow

		People []objects.Participant
	}{p.newBucketRow(b), people})
}

func (p *Pages) setBucketQuota(v *forms.Visit) error {
	before, err := p.s.Objects.AnyBucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	if err := v.Check(p.newBucketRow(before).Terms()); err != nil {
		return err
	}
	if !v.Edits().Has("quota", "The quota", site.FormatQuota(before.QuotaBytes)) {
		return v.Unchanged(noEdits)
	}
	if err := v.Edits().Err(); err != nil {
		return err
	}

	quota, err := v.QuotaField()
	if err != nil {
		return err
	}
	after, err := p.s.Objects.SetQuota(v.R.Context(), v.Caller, before.Name, quota)
	switch {
	case err != nil:
		return err
	case after.QuotaBytes == before.QuotaBytes && after.QuotaByOperator == before.QuotaByOperator:
		return v.Unchanged(noEdits)
	case after.QuotaBytes == 0:
		return v.Done("Removed the quota of " + after.Name)
	}
	return v.Done("Set the quota of " + after.Name + " to " + site.FormatQuota(after.QuotaBytes))
}
