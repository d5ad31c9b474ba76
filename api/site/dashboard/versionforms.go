package dashboard

import (
	"fmt"
	"strings"
	"time"

	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// versionFromForm returns the version that the submitted form refers to, as it is now.
func (d *Dashboard) versionFromForm(v *forms.Visit) (version, error) {
	const op = "dashboard.versionFromForm"
	scope, id := versionScope{Bucket: v.Params.ByName("name"), File: decodedName(v.Field("key"))}, v.Field("version")
	if scope.File == "" || !meta.IsVersionID(id) {
		return version{}, storage.Invalid(op, errcode.InvalidParameter, "version", "a version ID")
	}
	if err := reserveWalkMemory(v, 0); err != nil {
		return version{}, err
	}

	var found version
	end, err := d.walkVersions(v, scope, func(o objects.Version) bool {
		if o.Version == id {
			found = version{Object: o.Object, Latest: o.Latest, Marker: o.Marker}
		}
		return found.Key == ""
	})
	switch {
	case err != nil || found.Key != "":
		return found, err
	case end.IsCut:
		text := fmt.Sprintf("%s has more than %d versions, which is too many to find this one. Use an S3 client", scope.File, versionsWalkedMax)
		return found, &storage.Error{Op: op, Kind: storage.KindTooLarge, Text: text}
	}
	return found, &storage.Error{Op: op, Kind: storage.KindNotFound, Text: "This version of " + scope.File + " no longer exists, so nothing was changed"}
}

func (o version) name() objects.Name {
	return objects.Name{Bucket: o.Bucket, Key: o.Key, Version: o.Version}
}

// restoreVersion makes an old version the newest one. It refuses unless versioning is enabled,
// because the current version would be lost.
func (d *Dashboard) restoreVersion(v *forms.Visit) error {
	ctx := v.R.Context()
	chosen, err := d.versionFromForm(v)
	if err != nil {
		return err
	}
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	if b.Versioning != meta.VersionsEnabled {
		return &storage.Error{
			Op: "dashboard.restoreVersion", Kind: storage.KindConflict, Text: "Restoring would permanently overwrite the current version. Enable versioning in the bucket's settings first",
		}
	}
	old, err := d.s.Objects.Object(ctx, v.Caller, chosen.name())
	if err != nil {
		return err
	}
	if chosen.Latest {
		return v.Unchanged(chosen.Label() + " is the current version already")
	}
	if err := v.Check(returnTerms(old.Key, d.s.Objects.IsOpen(b.Bucket, old))); err != nil {
		return err
	}

	to := objects.Write{Bucket: b.Name, Key: old.Key, KeepTags: true, KeepACL: true, Properties: old.Properties.ACL()}
	to.AsStored = old.Encryption != meta.Unencrypted // a plain version gets the encryption that the bucket requires now
	if _, err := d.s.Objects.Copy(ctx, v.Caller, objects.Source{Name: chosen.name()}, to, false); err != nil {
		return err
	}
	return v.Done("Restored " + chosen.Label() + d.publicNote(b.Bucket, old))
}

// eraseVersion deletes a version or a delete marker for good.
func (d *Dashboard) eraseVersion(v *forms.Visit) error {
	chosen, err := d.versionFromForm(v)
	if err != nil {
		return err
	}
	if err := v.Check(chosen.Terms()); err != nil {
		return err
	}

	erased, err := d.s.Objects.DeleteMany(v.R.Context(), v.Caller, chosen.Bucket, []meta.ObjectDeletion{chosen.erasure()}, objects.Condition{})
	if err != nil {
		return err
	}
	if err := erased[0].Err; err != nil {
		return err
	}
	if erased[0].Marker {
		return v.Done("Removed a delete marker of " + chosen.Key)
	}

	if err := d.s.Undo.ForgetErased(v.R.Context(), v.Caller, chosen.Bucket, chosen.Key); err != nil {
		return explainUnforgotten(err)
	}
	return v.Done("Permanently deleted " + chosen.Label())
}

// erasure returns the deletion of this version, which spares whatever has taken its id or its place meanwhile.
func (o version) erasure() meta.ObjectDeletion {
	d := meta.ObjectDeletion{Key: o.Key, Version: o.name().Version, ETag: o.ETag}
	switch {
	case o.Marker:
		d.Only = meta.AsMarker
	case !o.Latest:
		d.Only = meta.AsOldVersion
	}
	return d
}

// lockVersion sets an S3 object lock on a version. The lock lasts through the date in the form field "until" (UTC).
func (d *Dashboard) lockVersion(v *forms.Visit) error {
	chosen, err := d.versionFromForm(v)
	if err != nil {
		return err
	}
	lock, err := editedLock(v, chosen)
	if err != nil {
		return err
	}
	if current := chosen.Properties.Lock; lock.Mode == current.Mode && lock.Until == current.Until && lock.Until > v.Now {
		return v.Unchanged(chosen.Label() + " has this lock already")
	}

	if _, err := d.s.Objects.Update(v.R.Context(), v.Caller, chosen.name(), objects.Change{Retention: &lock}); err != nil {
		return err
	}
	chosen.Properties.Lock = lock
	return v.Done("Locked " + chosen.Label() + " until " + chosen.LockEndDate() + " in " + lockModeName(lock.Mode) + " mode")
}

// editedLock returns the retention of a version with the form's edits.
func editedLock(v *forms.Visit, o version) (meta.ObjectLock, error) {
	edits := v.Edits()
	lock := meta.ObjectLock{Mode: meta.LockGovernance, Until: o.Properties.Lock.Until}
	if edits.Tick("final", o.IsComplianceLocked()) {
		lock.Mode = meta.LockCompliance
	}

	if edits.Has("until", "The last day of retention", o.LockEndDate()) || o.LockEndDate() == "" {
		day, err := time.Parse(time.DateOnly, strings.TrimSpace(v.Field("until")))
		if err != nil {
			return lock, storage.Invalid("dashboard.editedLock", errcode.InvalidParameter, "until", "a date such as 2027-01-31")
		}
		lock.Until = day.AddDate(0, 0, 1).Add(-time.Second).UnixMilli()
	}

	// Compliance mode is irreversible, so it must not apply to a date that the user has not seen.
	if edits.HasTick("final", o.IsComplianceLocked()) {
		if err := v.Check(o.LockTerms()); err != nil {
			return lock, err
		}
		if o.HasFixedMode(v.Now) {
			return lock, invalidFormError("The mode of a lock cannot be changed here until it has ended, so nothing was changed. You can only extend its date", nil)
		}
	}
	return lock, edits.Err()
}

func lockModeName(mode meta.LockMode) string {
	return map[meta.LockMode]string{meta.LockGovernance: "governance", meta.LockCompliance: "compliance"}[mode]
}
