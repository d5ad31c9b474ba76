package dashboard

import (
	"cmp"
	"net/http"

	"ringbin/api/s3"
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// settingsPage shows the configuration of a bucket.
type settingsPage struct {
	bucket

	People    []objects.Participant
	Space     freeSpace
	Lifecycle []ruleRow[lifecycleRule]
	CORS      []ruleRow[s3.CORSRule]
	Origins   []string // the operator's cors_origins, which apply to a bucket without CORS rules

	Encrypts  bool // the setting s3.encryption is on
	Encrypted bool // all new objects are encrypted
}

func settingsPath(bucket string) string { return bucketPath(bucket) + "/settings" }

func (d *Dashboard) showSettings(v *forms.Visit) error {
	b, err := d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	cors, _, corsErr := d.readCORSRules(v)
	if err = cmp.Or(err, corsErr); access.DecisionOf(err).Denied && v.Wrong == "" { // the way out of a lock-out
		return site.Redirect(v.W, http.StatusSeeOther, v.Path(bucketPath(v.Params.ByName("name"))+"/policy"))
	}
	if err != nil {
		return err
	}
	page := settingsPage{bucket: d.describeBucket(b), CORS: withRefs(cors, corsRuleName), Origins: d.s.Settings().CORSOrigins}
	setting := d.s.Settings().S3.Encryption
	page.Encrypts, page.Encrypted = setting.IsOn(), setting.Requires(b)
	if page.People, err = d.s.Objects.People(v.R.Context(), v.Caller, b.Name); err != nil {
		return err
	}
	if page.Space, err = d.bucketFreeSpace(v, b); err != nil {
		return err
	}
	for _, row := range withRefs(b.Rules, lifecycleRuleName) {
		page.Lifecycle = append(page.Lifecycle, ruleRow[lifecycleRule]{lifecycleRule{row.Rule}, row.Ref})
	}
	return v.Show("settings", b.Name+" settings", page)
}

func invalidFormError(text string, cause error) error {
	return &storage.Error{Op: "dashboard.invalidFormError", Kind: storage.KindInvalid, Text: text, Err: cause}
}

// DefaultLockMode returns the mode in which new versions are locked by default, or "".
func (p settingsPage) DefaultLockMode() string { return lockModeName(p.Lock.Mode) }

func (d *Dashboard) enableVersioning(v *forms.Visit) error {
	b, err := d.enterShownBucket(v)
	if err != nil {
		return err
	}

	if err := d.s.Objects.SetVersioning(v.R.Context(), v.Caller, b.Name, true); err != nil {
		return err
	}
	if b.KeepsVersions() {
		return v.Unchanged("Versioning was enabled already")
	}
	return v.Done("Enabled versioning for " + b.Name)
}

func (d *Dashboard) suspendVersioning(v *forms.Visit) error {
	b, err := d.enterShownBucket(v)
	if err != nil {
		return err
	}
	if b.IsOwn() && !b.KeepsVersions() {
		return v.Unchanged("Versioning was not enabled")
	}

	if err := d.s.Objects.SetVersioning(v.R.Context(), v.Caller, b.Name, false); err != nil {
		return err
	}
	return v.Done("Suspended versioning for " + b.Name + ". Its old versions are kept")
}

// enableObjectLock turns on object lock for a bucket. If it is on already, enableObjectLock does nothing. Turning
// it on again would erase a default retention that a client has set since the page was shown.
func (d *Dashboard) enableObjectLock(v *forms.Visit) error {
	b, err := d.enterShownBucket(v)
	if err != nil {
		return err
	}
	if b.IsOwn() && b.Lock.On {
		return v.Unchanged("Object lock was enabled already")
	}

	if err := d.s.Objects.SetLock(v.R.Context(), v.Caller, b.Name, meta.BucketLock{}); err != nil {
		return err
	}
	return v.Done("Enabled object lock for " + b.Name + ". No version is locked until you lock it")
}

func (d *Dashboard) switchBucketUndo(v *forms.Visit) error {
	b, err := d.enterShownBucket(v)
	if err != nil {
		return err
	}

	on := v.Field("do") == "undo-on"
	if err := d.s.Undo.SetForBucket(v.R.Context(), v.Caller, b.Name, on); err != nil {
		return err
	}
	switch {
	case on && b.Undo.Off:
		return v.Done("Turned on undo for " + b.Name)
	case on:
		return v.Unchanged("Undo was on already")
	case b.Undo.Off:
		return v.Unchanged("Undo was off already")
	}
	return v.Done("Turned off undo for " + b.Name + ". Its earlier changes are final")
}
