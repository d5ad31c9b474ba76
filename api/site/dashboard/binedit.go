package dashboard

import (
	"fmt"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/node/service/bins"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// binEdit is what the user has edited in the form of a bin.
type binEdit struct {
	record           []byte // nil: not edited
	keepsVersion     bool   // the record that it replaces stays as a version
	name             *string
	hides, publishes bool
}

// updateBin applies the edits of a bin's record, name and privacy.
func (d *Dashboard) updateBin(v *forms.Visit) error {
	current, err := d.readOwnBin(v, meta.Latest)
	if err != nil {
		return err
	}
	edit, err := d.readBinEdit(v, current)
	if err != nil {
		return err
	}
	if err := d.checkBinEdit(v, current.Bin, edit); err != nil {
		return err
	}

	done, err := d.applyBinEdit(v, current.Bin, edit)
	switch {
	case err != nil && len(done) > 0:
		_, reason := forms.ExplainError(err)
		return &storage.Error{Op: "dashboard.updateBin", Kind: storage.KindConflict, Err: err, Text: strings.Join(done, ". ") + ". Saving the rest failed: " + reason}
	case err != nil:
		return err
	case len(done) == 0:
		return v.Unchanged("Nothing was saved, because the form had no changes")
	}
	return v.Done(strings.Join(done, ". "))
}

func (d *Dashboard) readBinEdit(v *forms.Visit, current bins.BinVersion) (edit binEdit, err error) {
	edits, b := v.Edits(), current.Bin
	err = d.withRecordText(v, current, func(text string) error {
		if edits.Has("record", "The JSON", text) {
			edit.record, edit.keepsVersion = append([]byte{}, v.Field("record")...), v.Field("keep") != ""
		}
		return nil
	})
	if err != nil {
		return edit, err
	}

	if name := strings.TrimSpace(v.Field("name")); edits.Has("name", "The name", b.Name) && name != b.Name {
		edit.name = &name
	}
	if edits.HasTick("private", b.Private) {
		edit.hides, edit.publishes = !b.Private, b.Private
	}
	return edit, edits.Err()
}

// checkBinEdit refuses what it can before the first of an edit's commands.
func (d *Dashboard) checkBinEdit(v *forms.Visit, b meta.Bin, edit binEdit) error {
	writesInPublic := edit.record != nil && !b.Private && !edit.hides
	if writesInPublic || edit.publishes {
		if err := v.Check(forms.Terms{d.accessTerm(b)}); err != nil {
			return err
		}
	}

	if edit.name != nil && *edit.name != "" {
		if _, err := accounts.ValidateText("dashboard.checkBinEdit", "name", *edit.name, int(d.s.Settings().JSONBin.BinNameMax)); err != nil {
			return err
		}
	}

	if edit.record == nil {
		return nil
	}
	if why := d.whyNoVersion(b); edit.keepsVersion && why != "" {
		return invalidFormError("Nothing was saved, because the current record cannot be kept. "+why+". To replace the record, save again", nil)
	}
	return checkSyntax(edit.record)
}

// whyNoVersion says why an update of a bin cannot keep the record that it replaces. It returns "" if it can.
func (d *Dashboard) whyNoVersion(b meta.Bin) string {
	switch settings := d.s.Settings().JSONBin; {
	case !settings.Versioning:
		return "Versioning is off on this server"
	case b.Versions >= settings.VersionsMax:
		return "This bin has reached the limit of " + site.Pluralize(settings.VersionsMax, "old version", "old versions")
	}
	return ""
}

// applyBinEdit returns a sentence for each change that it has made, also after an error. It hides a bin first and
// publishes it last, so that no record is public that was meant to be private.
func (d *Dashboard) applyBinEdit(v *forms.Visit, b meta.Bin, edit binEdit) (done []string, err error) {
	ctx := v.R.Context()
	if edit.hides {
		if _, err := d.s.Bins.SetBinPrivacy(ctx, v.Caller, b.ID, true, nil); err != nil {
			return done, err
		}
		b.Revision++ // and not the result's, which would cover a concurrent update
		done = append(done, "The bin is now private")
	}

	if edit.record != nil {
		saved, err := d.s.SaveBin(v.R, v.Caller, meta.Bin{ID: b.ID, Revision: b.Revision}, edit.record, edit.keepsVersion)
		if err != nil {
			return done, err
		}
		done = append(done, describeSave(b, saved))
	}

	if edit.name != nil {
		renamed, err := d.s.Bins.RenameBin(ctx, v.Caller, b.ID, *edit.name, nil)
		if err != nil {
			return done, err
		}
		done = append(done, describeBinName(renamed))
	}

	if edit.publishes {
		if _, err := d.s.Bins.SetBinPrivacy(ctx, v.Caller, b.ID, false, nil); err != nil {
			return done, err
		}
		done = append(done, "The bin is now public")
	}
	return done, nil
}

func describeSave(before, after meta.Bin) string {
	if after.Versions > before.Versions {
		return fmt.Sprintf("Saved the JSON as version %d", after.Versions)
	}
	return "Saved the JSON in place of the previous record"
}

func describeBinName(b meta.Bin) string {
	if b.Name == "" {
		return "Removed the name"
	}
	return "Renamed the bin to “" + b.Name + "”"
}
