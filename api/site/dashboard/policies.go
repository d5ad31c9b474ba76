package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"ringbin/api/site/forms"
	"ringbin/api/web/policy"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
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

// Fingerprint lets the form notice that the policy has changed since the page was opened.
func (p policyForm) Fingerprint() string { return fingerprint(p.Text) }

func checkPolicyUnchanged(v *forms.Visit, stored string) error {
	if v.Field("was") == fingerprint(stored) {
		return nil
	}
	return &storage.Error{
		Op: "dashboard.checkPolicyUnchanged", Kind: storage.KindConflict, Text: "The policy was changed after you opened the page. To replace it with your text, save again",
	}
}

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
	b, text, err := objects.PolicyOf(v.R.Context(), d.s.Objects, v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	return v.Show("policy", b.Name+" policy", policyForm{Text: string(text), Bucket: b.Name})
}

func (d *Dashboard) saveBucketPolicy(v *forms.Visit) error {
	return policy.Describe(d.editPolicy(v, func(b meta.Bucket, stored []byte) (p objects.Policy, err error) {
		if text := typedPolicy(v); text != nil {
			p, err = policy.ForBucket(text, b.Name)
		}
		return policy.OnAnyHost(p, nil), cmp.Or(checkPolicyUnchanged(v, string(stored)), err)
	}))
}

// editPolicy changes a bucket's policy. It fails on a concurrent change, which could otherwise lose a Deny.
func (d *Dashboard) editPolicy(v *forms.Visit, edit func(b meta.Bucket, text []byte) (objects.Policy, error)) error {
	b, text, err := objects.PolicyOf(v.R.Context(), d.s.Objects, v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	p, err := edit(b, text)
	if err != nil || slices.Equal(p.Text, text) && slices.Equal(p.Grants, b.Grants) {
		return err
	}
	return objects.ReplacePolicy(v.R.Context(), d.s.Objects, v.Caller, b.Name, p, &text)
}

func (d *Dashboard) readKeyPolicy(v *forms.Visit) (form policyForm, err error) {
	k, holder, err := accounts.S3Key(v.R.Context(), d.s.Accounts, v.Caller, v.Params.ByName("id"))
	if err == nil && k.Policy != nil {
		form.Text = k.Policy.Text
		form.Expiring, err = objects.ExpiringDespite(v.R.Context(), d.s.Objects, holder)
	}
	return form, err
}

func (d *Dashboard) saveKeyPolicy(v *forms.Visit) error {
	stored, err := d.readKeyPolicy(v)
	if err != nil {
		return err
	}
	if err := checkPolicyUnchanged(v, stored.Text); err != nil {
		return err
	}

	p, err := typedKeyPolicy(v)
	if err != nil {
		return err
	}
	return accounts.SetKeyPolicy(v.R.Context(), d.s.Accounts, v.Caller, v.Params.ByName("id"), p)
}
