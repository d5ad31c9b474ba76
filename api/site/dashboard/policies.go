package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"ringbin/api/site/forms"
	"ringbin/api/web/policy"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// policyForm edits a policy as text.
type policyForm struct {
	Text     string
	Bucket   string
	Expiring []string // buckets whose lifecycle rules may delete what a key's policy protects
}

// Warnings returns what can never match in the stored policy.
func (p policyForm) Warnings() []string { return policy.Warnings([]byte(p.Text), p.Bucket) }

// typedPolicy returns the field "policy", or nil if it is blank.
func typedPolicy(v *forms.Visit) []byte {
	if strings.TrimSpace(v.Field("policy")) == "" {
		return nil
	}
	return policy.FromSaved([]byte(strings.ReplaceAll(v.Field("policy"), "\r\n", "\n")))
}

func typedKeyPolicy(v *forms.Visit) (p *meta.KeyPolicy, err error) {
	if text := typedPolicy(v); text != nil {
		p, err = policy.ForKey(text)
	}
	return p, policy.Describe(err)
}

func (d *Dashboard) showBucketPolicy(v *forms.Visit) error {
	b, text, err := d.s.Objects.PolicyOf(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	return v.Show("policy", b.Name+" policy", policyForm{Text: string(text), Bucket: b.Name})
}

func (d *Dashboard) saveBucketPolicy(v *forms.Visit) error {
	edits, typed := v.Edits(), typedPolicy(v)
	changed, err := d.editPolicy(v, func(b meta.Bucket, stored []byte) (p objects.Policy, err error) {
		if !edits.Has("policy", "The policy", string(stored)) {
			return objects.Policy{Text: stored, Grants: b.Grants}, nil
		}
		if typed != nil {
			p, err = policy.ForBucket(typed, b.Name)
		}
		return policy.OnAnyHost(p, nil), cmp.Or(edits.Err(), err)
	})

	name := v.Params.ByName("name")
	switch {
	case err != nil:
		return policy.Describe(err)
	case !changed:
		return v.Unchanged("The policy was not changed")
	case typed == nil:
		return v.Done("Removed the policy of " + name)
	}

	if b, err := d.enterBucket(v); err == nil && d.describeReached(b).IsPublic {
		return v.Done("Saved the policy of " + name + ". The bucket allows public access")
	}
	return v.Done("Saved the policy of " + name)
}

// editPolicy changes a bucket's policy. It fails on a concurrent change, which could otherwise lose a Deny.
func (d *Dashboard) editPolicy(v *forms.Visit, edit func(b meta.Bucket, text []byte) (objects.Policy, error)) (changed bool, err error) {
	b, text, err := d.s.Objects.PolicyOf(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return false, err
	}
	p, err := edit(b, text)
	if err != nil || slices.Equal(p.Text, text) && slices.Equal(p.Grants, b.Grants) {
		return false, err
	}

	err = d.s.Objects.ReplacePolicy(v.R.Context(), v.Caller, b.Name, p, &text)
	return err == nil, err
}

func (d *Dashboard) readKeyPolicy(v *forms.Visit) (form policyForm, err error) {
	k, holder, err := d.s.Accounts.S3Key(v.R.Context(), v.Caller, v.Params.ByName("id"))
	if err == nil && k.Policy != nil {
		form.Text = k.Policy.Text
		form.Expiring, err = d.s.Objects.ExpiringDespite(v.R.Context(), holder)
	}
	return form, err
}

func (d *Dashboard) saveKeyPolicy(v *forms.Visit) error {
	stored, err := d.readKeyPolicy(v)
	if err != nil {
		return err
	}
	edits := v.Edits()
	if !edits.Has("policy", "The policy", stored.Text) {
		return v.Unchanged("The policy was not changed")
	}
	if err := edits.Err(); err != nil {
		return err
	}

	p, err := typedKeyPolicy(v)
	if err != nil {
		return err
	}
	if p == nil && stored.Text == "" || p != nil && p.Text == stored.Text {
		return v.Unchanged("The policy was not changed")
	}

	if err := d.s.Accounts.SetKeyPolicy(v.R.Context(), v.Caller, v.Params.ByName("id"), p); err != nil {
		return err
	}
	if p == nil {
		return v.Done("Removed the key’s policy")
	}
	return v.Done("Saved the key’s policy")
}
