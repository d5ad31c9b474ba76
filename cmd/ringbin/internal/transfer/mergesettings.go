package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync/atomic"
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
	Source  string `json:"source,omitempty"`
	Stored  string `json:"stored,omitempty"`  // as ringbin returned it
	Pending bool   `json:"pending,omitempty"` // a run was about to change it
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
	return b.readRecord(ctx)
}

func (b *bucketImport) readRecord(ctx context.Context) error {
	text, _, err := b.to.call(ctx, client.Request{Path: b.to.path() + "?" + s3api.ImportResource})
	if isUnset(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading its record of earlier imports: %w", err)
	}
	if json.Unmarshal(text, &b.record) != nil || b.record.Settings == nil {
		return skipItemError("its record of earlier imports is not valid")
	}
	return nil
}

func (b *bucketImport) saveRecord(ctx context.Context) error {
	if !b.writes() {
		return nil
	}
	text, _ := json.Marshal(b.record) // strings never fail
	_, _, err := b.to.call(ctx, client.Request{Method: http.MethodPut, Path: b.to.path() + "?" + s3api.ImportResource, Body: bodyOpener(text)})
	return err
}

// isImported reports whether ringbin's setting is still the one that an import has left, which may be none.
func (b *bucketImport) isImported(name string) bool {
	was := b.record.Settings[name]
	return was.Pending || was.Stored == settingDigest(b.has[name])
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
		if !decided && b.has[name] != "" && settingDigest(b.has[name]) != settingDigest(want) {
			return skipItemError("it exists in ringbin with its own %s, which would apply to the imported objects: remove that, import, and set it again", name)
		}
	}
	return nil
}

// withdrawOutdated removes the public access and the lifecycle rules that the source no longer has or does not enforce, so
// that they never apply to the objects that this run copies.
func (b *bucketImport) withdrawOutdated(ctx context.Context) error {
	for _, name := range exposingSettings {
		if !b.isImported(name) || b.has[name] == "" && !b.record.Settings[name].Pending {
			continue
		}
		outdated := !b.isUnchangedAtSource(name, b.settings.want[name]) || name == "lifecycle" && b.plan.overdueKey != ""
		if !outdated && name == "policy" && b.plan.Versions > 0 {
			err := b.checkPolicyIsInEffect(ctx)
			if outdated = err != nil; outdated && !isItemError(err) {
				return err
			}
		}
		if !outdated {
			continue
		}
		if err := b.mergeSetting(ctx, name, ""); err != nil {
			return fmt.Errorf("removing its outdated %s: %w", name, err)
		}
	}
	return nil
}

// prepare creates the bucket, and applies the settings that must precede objects.
func (b *bucketImport) prepare(ctx context.Context) error {
	if !b.exists && b.writes() {
		_, _, err := b.to.call(ctx, client.Request{Method: http.MethodPut, Path: b.to.path()})
		if e, ok := errors.AsType[*client.Error](err); err != nil && (!ok || e.Code() != "BucketAlreadyOwnedByYou") {
			return err
		}
	}
	pending := b.record.ACLsPending || b.record.Restricted != b.settings.restricted
	if at := b.From.Client.URL(); b.record.Source != b.identity || b.record.URL != at || b.record.ACLsPending != pending {
		b.record.Source, b.record.URL, b.record.ACLsPending = b.identity, at, pending
		if err := b.saveRecord(ctx); err != nil {
			return err
		}
	}
	if err := b.withdrawOutdated(ctx); err != nil {
		return err
	}
	want := b.settings.want
	block := want["publicAccessBlock"]
	if b.plan.Versions > 0 || b.comparesAll || !b.isUnchangedAtSource("policy", want["policy"]) || !b.isUnchangedAtSource("acl", want["acl"]) {
		block = interimBlock(want)
	}
	for _, first := range [][2]string{
		{"versioning", want["versioning"]},
		{"object-lock", want["object-lock"]},
		{"ownershipControls", want["ownershipControls"]},
		{"publicAccessBlock", block},
	} {
		err := b.mergeSetting(ctx, first[0], first[1])
		essential := (first[0] == "versioning" || first[0] == "object-lock") && b.has[first[0]] == ""
		if err != nil && (essential || !isItemError(err)) { // finish reports the others
			return fmt.Errorf("its %s configuration: %w", first[0], err)
		}
	}
	return nil
}

// finish applies the remaining settings, and returns an error that names all that are not carried over.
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
		own := !b.isImported(name)
		err := b.mergeSetting(ctx, name, b.settings.want[name])
		switch {
		case err != nil && !isItemError(err):
			return err
		case err != nil:
			problems[name] = err.Error()
		case !own || b.isImported(name):
		case b.Verify:
			problems[name] = "it was changed in ringbin"
		default: // the owner has chosen a replacement for whatever could not be carried over
			delete(problems, name)
			b.addRemark("bucket %s keeps the %s setting that it got in ringbin", b.name, name)
		}
	}
	b.reportSettings(problems, encrypted)
	return nil
}

// reportSettings counts the bucket in the report, with the problems of its settings. `encrypted` is true if it got more encryption.
func (b *bucketImport) reportSettings(problems map[string]string, encrypted bool) {
	for _, name := range slices.Sorted(maps.Keys(problems)) {
		if b.had[name] != "" && b.has[name] == "" {
			problems[name] += ". The one from an earlier run is removed"
		}
		b.leaveOut(LeftOut{kindBucket, b.name, fmt.Sprintf("only its setting %s: %s", name, problems[name])})
	}
	changed := !b.exists || encrypted || slices.ContainsFunc(settings, func(name string) bool { return settingDigest(b.had[name]) != settingDigest(b.has[name]) })
	b.count(kindBucket, func(c *Count) {
		switch {
		case len(problems) > 0:
			c.LeftOut++
		case !changed:
			c.Unchanged++
		case b.writes():
			c.Copied++
		}
	})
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
	case settingDigest(text) == settingDigest(b.has[name]):
	case b.Verify:
		return skipItemError("it differs")
	case !b.isImported(name):
		return skipItemError("conflict: ringbin has a different one that a client has set, which was kept")
	default:
		if err := b.checkMayApply(ctx, name, text); err != nil {
			return err
		}
		if err := b.writeSetting(ctx, name, text); err != nil {
			return err
		}
	}
	b.record.Settings[name] = importedSetting{Source: settingDigest(text), Stored: settingDigest(b.has[name])}
	return b.saveRecord(ctx)
}

// checkMayApply returns an error if a new setting could expose or delete more in ringbin than it does at the source.
func (b *bucketImport) checkMayApply(ctx context.Context, name, text string) error {
	restricts := (name == "publicAccessBlock" || name == "ownershipControls") && b.has[name] == ""
	switch {
	case text == "":
		return nil
	case b.plan.direct > 0 && (restricts || slices.Contains(exposingSettings, name)):
		return skipItemError("not applied, because it would also affect the objects that clients have written in ringbin, such as %q. Set it yourself if it should", b.plan.directKey)
	case (name == "policy" || name == "acl") && b.outdated.Load() != nil:
		return skipItemError("not applied, because it would publish what the source has deleted or changed, such as %q. Complete the import, with --delete", *b.outdated.Load())
	case name == "lifecycle" && b.plan.overdueKey != "":
		return skipItemError("not applied, because the source does not enforce it: ringbin would immediately delete objects such as %q", b.plan.overdueKey)
	case name == "lifecycle" && b.incomplete.Load():
		return skipItemError("not applied until all objects are imported")
	case name == "policy":
		return b.checkPolicyIsInEffect(ctx)
	}
	return nil
}

// checkPolicyIsInEffect reads from the source without a key. S3 does not show everything that can override a policy, such
// as the public access block of an Amazon account.
func (b *bucketImport) checkPolicyIsInEffect(ctx context.Context) (err error) {
	if b.settings.isRingbin { // it returns only what is in effect
		return nil
	}
	for _, key := range b.plan.publicKeys {
		request := b.from.keyRequest(http.MethodHead, key, nil)
		if _, _, err = b.anonymous.call(ctx, request); err == nil {
			break
		}
		if _, _, signedErr := b.from.call(ctx, request); httpStatusOf(signedErr) != http.StatusNotFound {
			break
		}
		err = nil // it was deleted meanwhile
	}
	if at := slices.IndexFunc(b.settings.grants, func(g meta.Grant) bool { return g.Acts&meta.ActionList != 0 }); at >= 0 && err == nil {
		_, err = b.anonymous.listPage(ctx, url.Values{"prefix": {b.settings.grants[at].Prefix}, "max-keys": {"1"}})
	}
	if err != nil && isItemError(err) {
		return skipItemError("the bucket stays private, because an anonymous request that the policy allows failed %w", err)
	}
	return err
}

// writeSetting changes a setting in ringbin. It first marks the setting as pending, so that the next run still takes the setting for
// the import's if this one is killed.
func (b *bucketImport) writeSetting(ctx context.Context, name, text string) error {
	if !b.writes() {
		b.has[name] = text
		return nil
	}
	was := b.record.Settings[name]
	b.record.Settings[name] = importedSetting{Pending: true}
	if err := b.saveRecord(ctx); err != nil {
		return err
	}
	var sent atomic.Int64
	counted := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Add(1) }})
	err := b.to.retry(ctx, func(c *client.Client) error {
		return destination{name: b.name, want: b.settings.want}.putSetting(counted, c, name, text)
	})
	refused := httpStatusOf(err) >= http.StatusBadRequest && httpStatusOf(err) < http.StatusInternalServerError
	if err != nil && !refused {
		return err
	}
	stored := b.has[name]
	if !refused || sent.Load() != 1 { // a refusal may answer the retry of a request that took effect
		readErr := b.to.retry(ctx, func(c *client.Client) (err error) {
			stored, _, err = readBucketSetting(ctx, c, b.name, name)
			return err
		})
		if readErr != nil {
			return cmp.Or(err, readErr)
		}
	}
	if refused && stored == b.has[name] {
		b.record.Settings[name] = was
		return cmp.Or(b.saveRecord(ctx), err)
	}
	if b.has[name] = stored; settingDigest(stored) == settingDigest(text) {
		return nil
	}
	return err
}
