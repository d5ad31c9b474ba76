package transfer

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/storage/meta"
)

// importRecord is what an import keeps with a bucket between its runs, as JSON. Fields may be added but never changed.
type importRecord struct {
	Source   string                     `json:"source"` // see bucketImport.identity; "": the bucket has no record
	URL      string                     `json:"url"`    // of the source, in the last run
	Settings map[string]importedSetting `json:"settings"`
	// Restricted is sourceSettings.restricted as of the last run that has brought the ACLs of all objects up to date.
	Restricted bool `json:"restricted,omitempty"`
	// ACLsPending is true from the start of a run that changes Restricted until a run completes. Objects can be in either state.
	ACLsPending bool `json:"acls_pending,omitempty"`
}

// importedSetting has the digests of a setting as it was last imported. They show which side has changed it since.
type importedSetting struct {
	Source string `json:"source,omitempty"`
	Stored string `json:"stored,omitempty"` // as ringbin returns it
	// Pending means that a run was about to change the setting. Only imports into clusters below level 6 stored it, and
	// the record of one that was interrupted still has it.
	Pending bool `json:"pending,omitempty"`
}

// exposingSettings decide who can read a bucket's objects, or when they are deleted. A bucket gets them last.
var exposingSettings = []string{"lifecycle", "policy", "acl"}

// overdueMax is how long after their expiry the source may still have objects. Beyond that it evidently does not enforce
// its lifecycle rules, and ringbin would delete what the source keeps.
const overdueMax = 7 * 24 * time.Hour

// readRingbinSettings reads the configuration and the record of an existing bucket.
func (b *bucketImport) readRingbinSettings(ctx context.Context) error {
	err := b.to.retry(ctx, func(c *client.Client) (err error) {
		b.has, err = readBucketSettings(ctx, c, b.name)
		return err
	})
	if err != nil {
		return err
	}
	b.had = maps.Clone(b.has)
	if err := b.readRecord(ctx); err != nil {
		return err
	}
	for name, was := range b.record.Settings {
		if want := b.settings.want[name]; was.Pending && b.hasSetting(name, want) {
			b.record.Settings[name] = importedSetting{Source: settingDigest(want), Stored: settingDigest(b.has[name])}
			b.recordChanged = true
		}
	}
	return nil
}

// readRecord reads the bucket's record. It ignores one of the other kind of import, whose settings are the owner's.
func (b *bucketImport) readRecord(ctx context.Context) error {
	text, _, err := b.to.call(ctx, client.Request{Path: b.to.path() + "?" + s3api.ImportResource})
	var record importRecord
	switch {
	case isUnset(err):
	case err != nil:
		return fmt.Errorf("reading its record of earlier imports: %w", err)
	case json.Unmarshal(text, &record) != nil || record.Settings == nil:
		return skipItemError("its record of earlier imports is not valid")
	case b.appends == (record.Source == exportIdentity):
		b.record = record
	}
	return nil
}

func (r importRecord) encode() []byte {
	text, _ := json.Marshal(r) // strings never fail
	return text
}

func (b *bucketImport) saveRecord(ctx context.Context) error {
	return b.putRecord(ctx, b.record.encode())
}

// putRecord replaces the bucket's record, or removes it for nil.
func (b *bucketImport) putRecord(ctx context.Context, text []byte) error {
	if !b.writes() || b.frozen {
		return nil
	}
	_, _, err := b.to.call(ctx, client.Request{Method: http.MethodPut, Path: b.to.path() + "?" + s3api.ImportResource, Body: bodyOpener(text)})
	return err
}

// hasSetting reports whether ringbin's bucket has this text for a setting, however it formats it.
func (b *bucketImport) hasSetting(name, text string) bool {
	parsed, _ := s3api.ParseSetting(name, text) // else Stored is the text
	has := settingDigest(b.has[name])
	return has == settingDigest(text) || has == settingDigest(parsed.Stored)
}

// isImported reports whether ringbin's setting is still the one that an import has left, which may be none. A pending one
// could be a client's, so it counts only if replacing it can neither publish nor delete objects.
func (b *bucketImport) isImported(name string) bool {
	switch was := b.record.Settings[name]; {
	case !was.Pending:
		return was.Stored == settingDigest(b.has[name])
	case name == "publicAccessBlock":
		return b.has[name] == "" || b.hasSetting(name, interimBlock(b.settings.want))
	case name == "ownershipControls":
		return b.has[name] == ""
	}
	return !slices.Contains(exposingSettings, name)
}

// isUnchangedAtSource reports whether an earlier run has imported this text for a setting.
func (b *bucketImport) isUnchangedAtSource(name, text string) bool {
	was := b.record.Settings[name]
	return !was.Pending && was.Source == settingDigest(text)
}

// checkOwnSettings refuses an import into a bucket whose own settings would publish or delete the new objects. It accepts
// those that the owner has set after an import, until the source's change.
func (b *bucketImport) checkOwnSettings() error {
	for _, name := range exposingSettings {
		want := b.settings.want[name]
		decided := b.record.Source != "" && (b.isImported(name) || b.isUnchangedAtSource(name, want))
		lossAccepted := b.record.Settings[name].Pending && b.accepted.coversSetting(name)
		if decided || lossAccepted {
			continue
		}
		if b.has[name] != "" && !b.hasSetting(name, want) {
			return skipItemError("it exists in ringbin with its own %s, which would apply to the imported objects: remove that, import, and set it again", name)
		}
	}
	return nil
}

// withdrawOutdated removes the public access and the lifecycle rules that the source no longer has or does not enforce, so
// that they never apply to the objects that this run copies. In place of a policy it sets the interim one, also if a Deny would
// refuse this run's writes.
func (b *bucketImport) withdrawOutdated(ctx context.Context) error {
	for _, name := range exposingSettings {
		if !b.isImported(name) || b.has[name] == "" {
			continue
		}
		outdated := !b.isUnchangedAtSource(name, b.settings.want[name]) || name == "lifecycle" && b.plan.overdueKey != ""
		if !outdated && name == "policy" && b.plan.Versions > 0 {
			err := b.checkPolicyIsInEffect(ctx)
			if outdated = err != nil; outdated && !isItemError(err) {
				return err
			}
		}
		interim := ""
		if name == "policy" {
			b.lifted = !outdated && b.settings.hindersImport && b.hasWork()
			interim, outdated = b.settings.interimPolicy, outdated || b.lifted
		}
		if !outdated || b.hasSetting(name, interim) {
			continue
		}
		if err := b.writeSetting(ctx, name, interim); err != nil {
			return fmt.Errorf("removing its outdated %s: %w", name, err)
		}
	}
	return nil
}

// hasWork reports whether the run changes objects, or a setting that needs the right to delete them.
func (b *bucketImport) hasWork() bool {
	changed := func(name string) bool { return !b.isUnchangedAtSource(name, b.settings.want[name]) }
	deletes := b.Delete && b.plan.Deletions > 0
	changesObjects := b.plan.changes || deletes || b.comparesAll
	return changesObjects || changed("lifecycle") || changed("versioning")
}

// prepare creates the bucket, and applies the settings that must precede objects.
func (b *bucketImport) prepare(ctx context.Context) error {
	if b.frozen {
		return nil
	}
	if !b.exists && b.writes() {
		_, _, err := b.to.call(ctx, client.Request{Method: http.MethodPut, Path: b.to.path()})
		if e, ok := errors.AsType[*client.Error](err); err != nil && (!ok || e.Code() != "BucketAlreadyOwnedByYou") {
			return err
		}
	}
	pending := b.record.ACLsPending || b.record.Restricted != b.settings.restricted
	if b.recordChanged || b.record.Source != b.identity || b.record.URL != b.url || b.record.ACLsPending != pending {
		b.record.Source, b.record.URL, b.record.ACLsPending = b.identity, b.url, pending
		if err := b.saveRecord(ctx); err != nil {
			return err
		}
	}
	if err := b.withdrawOutdated(ctx); err != nil {
		return err
	}
	if err := b.restrictCopy(ctx); err != nil {
		return err
	}
	for _, name := range []string{"versioning", "object-lock", "ownershipControls", "publicAccessBlock"} {
		err := b.mergeSetting(ctx, name, b.interimSetting(name))
		essential := (name == "versioning" || name == "object-lock") && b.has[name] == ""
		if err != nil && (essential || !isItemError(err)) { // finish reports the others
			return fmt.Errorf("its %s configuration: %w", name, err)
		}
	}
	return nil
}

// interimSetting returns the text that a setting has while the objects are copied.
func (b *bucketImport) interimSetting(name string) string {
	want, adds := b.settings.want, b.plan.Versions > 0
	publishes := !b.isUnchangedAtSource("policy", want["policy"]) || !b.isUnchangedAtSource("acl", want["acl"])
	switch {
	case want[name] == "":
	case name == "publicAccessBlock" && (adds || b.comparesAll || publishes):
		return interimBlock(want)
	case name == "versioning" && b.appends && adds:
		return versionsEnabled
	case name == "object-lock" && b.appends && adds: // the default retention would lock the versions
		return lockEnabled
	}
	return want[name]
}

// finish applies the remaining settings, and reports all that are not carried over.
func (b *bucketImport) finish(ctx context.Context) error {
	if b.record.ACLsPending && (b.plan.imported == 0 || !b.incomplete.Load()) {
		b.record.Restricted, b.record.ACLsPending = b.settings.restricted, false
		if err := b.saveRecord(ctx); err != nil {
			return err
		}
	}
	problems := maps.Clone(b.settings.dropped)
	encrypted, err := b.mergeEncryption(ctx)
	if err != nil && !isItemError(err) {
		return err
	} else if err != nil {
		problems[encryptionResource] = err.Error()
	}
	for _, name := range settings {
		if err := b.finishSetting(ctx, name, problems); err != nil {
			return err
		}
	}
	if complete := b.reportSettings(problems, encrypted); complete && b.appends && !b.incomplete.Load() {
		return b.putRecord(ctx, nil)
	}
	return nil
}

// finishSetting applies a setting, and updates its entry in `problems`.
func (b *bucketImport) finishSetting(ctx context.Context, name string, problems map[string]string) error {
	own := !b.isImported(name)
	if own && b.appends && b.hasSetting(name, b.settings.original[name]) {
		delete(problems, name)
		return nil
	}
	switch err := b.mergeSetting(ctx, name, b.settings.want[name]); {
	case err != nil && !isItemError(err):
		return err
	case err != nil:
		problems[name] = strings.TrimSuffix(err.Error()+"; "+problems[name], "; ")
	case !own || b.isImported(name), b.appends && b.settings.want[name] == "":
	case b.Verify:
		problems[name] = "it was changed in ringbin"
	default: // the owner has chosen a replacement for whatever could not be carried over
		delete(problems, name)
		b.addRemark("bucket %s keeps the %s setting that it got in ringbin", b.name, name)
	}
	return nil
}

// reportSettings counts the bucket in the report, with the problems of its settings, and returns false if one is not
// accepted. `encrypted` is true if it got more encryption.
func (b *bucketImport) reportSettings(problems map[string]string, encrypted bool) (complete bool) {
	var reasons []string
	for _, name := range slices.Sorted(maps.Keys(problems)) {
		reason := fmt.Sprintf("only its setting %s: %s", name, problems[name])
		if b.had[name] != "" && b.has[name] == "" {
			reason += ". The one from an earlier run is removed"
		}
		if b.accepted.coversSetting(name) {
			b.acceptLoss(LeftOut{kindBucket, b.name, reason})
		} else {
			reasons = append(reasons, reason)
		}
	}
	if b.appends && reasons != nil { // the report of an account's import has one entry for each item
		reasons = []string{strings.Join(reasons, "; ")}
	}
	for _, reason := range reasons {
		b.leaveOut(LeftOut{kindBucket, b.name, reason})
	}
	if b.appends && b.DryRun && reasons == nil {
		return true
	}
	changed := encrypted || slices.ContainsFunc(settings, func(name string) bool { return settingDigest(b.had[name]) != settingDigest(b.has[name]) })
	b.count(kindBucket, func(c *Count) {
		switch {
		case reasons != nil:
			c.LeftOut++
		case b.exists && (b.appends || !changed):
			c.Unchanged++
		case b.writes():
			c.Copied++
		}
	})
	return reasons == nil
}

// mergeSetting gives ringbin's bucket the text for a setting, or removes the setting for "". It does nothing if the source
// has not changed it since the last run, and returns an error if a client has changed it in ringbin too.
func (b *bucketImport) mergeSetting(ctx context.Context, name, text string) error {
	permanent := name == "versioning" || name == "object-lock"
	switch {
	case b.isUnchangedAtSource(name, text), permanent && text == "":
		return nil
	case b.settings.unreadable[name] && !slices.Contains(exposingSettings, name): // an error does not mean that it was removed
		return nil
	case b.hasSetting(name, text):
	case b.Verify:
		return skipItemError("it differs")
	case !b.isImported(name) && b.record.Settings[name].Pending:
		return skipItemError("not applied, because an interrupted run may have set it, and a client may have changed it since. Set it yourself if the bucket should have it")
	case !b.isImported(name):
		return skipItemError("conflict: ringbin has a different one that a client has set, which was kept")
	default:
		if err := b.checkMayApply(ctx, name, text); err != nil {
			return err
		}
		return b.writeSetting(ctx, name, text)
	}
	b.record.Settings[name] = importedSetting{Source: settingDigest(text), Stored: settingDigest(b.has[name])}
	return b.saveRecord(ctx)
}

// checkMayApply returns an error if a new setting could expose or delete more in ringbin than it does at the source.
func (b *bucketImport) checkMayApply(ctx context.Context, name, text string) error {
	restricts := (name == "publicAccessBlock" || name == "ownershipControls") && b.has[name] == ""
	shares := name == "acl" || name == "policy" && (len(b.settings.policy.Grants) > 0 || !b.settings.policy.Policy.OnlyDenies())
	switch {
	case text == "", name == "policy" && b.lifted:
		return nil
	case b.frozen:
		return skipItemError("not applied, because it would also affect the objects that the bucket already had")
	case name == "acl" && refusesPublicACLs(b.has), name == "policy" && b.settings.policy.HasPublicPolicy() && blocks(b.has, meta.BlockPublicPolicy):
		return skipItemError("not applied, because the bucket's own settings block public access")
	case shares && b.appends && b.outdated.Load() != nil:
		return skipItemError("not applied, because it would publish an old version of %q, whose later versions were left out", *b.outdated.Load())
	case b.plan.direct > 0 && (restricts || slices.Contains(exposingSettings, name)):
		return skipItemError("not applied, because it would also affect the objects that clients have written in ringbin, such as %q. Set it yourself if it should", b.plan.directKey)
	case shares && b.outdated.Load() != nil:
		return skipItemError("not applied, because it would publish an earlier state of %q. "+
			"Resolve what the report lists for that key, or add --delete if the source has deleted it", *b.outdated.Load())
	case name == "lifecycle" && b.plan.overdueKey != "":
		return skipItemError("not applied, because the source does not enforce it: ringbin would immediately delete objects such as %q", b.plan.overdueKey)
	case name == "lifecycle" && b.incomplete.Load():
		return skipItemError("not applied until all objects are imported")
	case name == "policy":
		return b.checkPolicyIsInEffect(ctx)
	}
	return nil
}

func (b *bucketImport) settingRequest(name, text string) client.Request {
	request := settingRequest(b.name, name, text)
	if size := b.settings.want[transitionSize]; name == "lifecycle" && text != "" && size != "" {
		request.Header[transitionSize] = size
	}
	return request
}

// writeSetting changes a setting in ringbin together with the record. So whenever a run is killed, the next one can tell
// the import's setting from a client's.
func (b *bucketImport) writeSetting(ctx context.Context, name, text string) error {
	parsed, err := s3api.ParseSetting(name, text)
	if err != nil {
		return itemError{error: err}
	}
	next := b.record
	next.Settings = maps.Clone(next.Settings)
	next.Settings[name] = importedSetting{Source: settingDigest(text), Stored: settingDigest(parsed.Stored)}
	if b.writes() {
		request := b.settingRequest(name, parsed.Stored) // it has the ids that ringbin would otherwise invent for rules
		request.Header[s3api.RecordHeader] = base64.StdEncoding.EncodeToString(next.encode())
		_, _, err = b.to.call(ctx, request)
	}
	if isItemError(err) { // a refusal may answer the retry of a request that took effect
		if unknown := b.readRecord(ctx); unknown != nil {
			return errors.New(unknown.Error()) // it ends the run, which must not save an outdated record
		}
		if b.record.Settings[name] == next.Settings[name] {
			err = nil
		}
	}
	if err == nil {
		b.record, b.has[name] = next, parsed.Stored
	}
	return err
}
