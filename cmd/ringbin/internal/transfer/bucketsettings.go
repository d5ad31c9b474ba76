package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringbin/api/client"
)

const versionsEnabled = `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`

// unfinishedKey is a tag that a bucket has while an import fills it. It tells a resumed import that the objects in
// the bucket are its own, so that it may still apply the settings.
const (
	unfinishedKey = "ringbin-import-unfinished"
	unfinishedTag = `<Tagging><TagSet><Tag><Key>` + unfinishedKey + `</Key><Value>true</Value></Tag></TagSet></Tagging>`
)

// destination is a bucket that an import fills.
type destination struct {
	name      string
	want, has map[string]string // the exported settings, and the bucket's own
	marked    bool              // it has the tag unfinishedKey
	// configurable is false if the bucket had objects before the import. Its settings then stay as they are, even
	// missing ones, because they decide who can read those objects and when they expire.
	configurable bool
	// denies is set if the exported policy has a Deny. Public ACLs are then left out: they would open what it protects
	// until the policy is set, and permanently if this cluster refuses it.
	denies bool
}

// ignoresACLs reports whether a bucket's settings include a public access block that suspends public ACLs.
func ignoresACLs(all map[string]string) bool {
	return strings.Contains(all["publicAccessBlock"], "<IgnorePublicAcls>true<")
}

// restrictsPolicy reports whether a bucket's settings include a public access block that suspends a public policy.
func restrictsPolicy(all map[string]string) bool {
	return strings.Contains(all["publicAccessBlock"], "<RestrictPublicBuckets>true<")
}

// hasDeny reports whether a policy has a statement that is not plainly an Allow.
func hasDeny(text string) bool {
	var policy jsonObject
	_ = json.Unmarshal([]byte(text), &policy) // else it has no statements
	statements, err := oneOrMany[jsonObject](policy["Statement"])
	return text != "" && (err != nil || slices.ContainsFunc(statements, func(s jsonObject) bool { return string(s["Effect"]) != `"Allow"` }))
}

// interimBlock returns the public access block that a bucket has while an import fills it. That is the exported one,
// except that it accepts the public ACLs and the public policy that were in effect at the source.
func interimBlock(all map[string]string) string {
	block := all["publicAccessBlock"]
	if !ignoresACLs(all) {
		block = strings.Replace(block, "<BlockPublicAcls>true<", "<BlockPublicAcls>false<", 1)
	}
	if !restrictsPolicy(all) {
		block = strings.Replace(block, "<BlockPublicPolicy>true<", "<BlockPublicPolicy>false<", 1)
	}
	return block
}

// hasPassedDate reports whether a lifecycle configuration has an enabled rule whose date is not in the future.
func hasPassedDate(lifecycle string) bool {
	type rule struct {
		Status string
		Date   time.Time `xml:"Expiration>Date"`
	}
	var all struct{ Rule []rule }
	_ = xml.Unmarshal([]byte(lifecycle), &all) // the server rejects a malformed document
	return slices.ContainsFunc(all.Rule, func(r rule) bool { return r.Status == "Enabled" && !r.Date.IsZero() && r.Date.Before(time.Now()) })
}

// readExistingBucketSettings reads the settings of the existing bucket that the entry b is imported into.
func (im *importer) readExistingBucketSettings(ctx context.Context, s3 *client.Client, b entry) (d destination, err error) {
	d = destination{name: b.ID, want: b.Settings, denies: hasDeny(b.Settings["policy"])}
	if d.has, err = readBucketSettings(ctx, s3, b.ID); err != nil {
		return d, err
	}
	if d.marked = strings.Contains(d.has["tagging"], unfinishedKey); d.marked {
		delete(d.has, "tagging")
	}
	d.configurable = d.marked || im.listed[b.ID] == 0
	for _, name := range []string{"lifecycle", "policy"} {
		if d.has[name] != "" && d.has[name] != d.want[name] {
			im.addRemark("bucket %s keeps its own %s configuration, which also applies to the imported objects", b.ID, name)
		}
	}
	return d, nil
}

// prepareBucket creates the bucket b if necessary, with the settings that must precede its objects: the interim
// public access block, object lock and versioning.
func (im *importer) prepareBucket(ctx context.Context, s3 *client.Client, b entry, exists bool) (destination, error) {
	if !exists {
		create := client.Request{Method: http.MethodPut, Path: "/" + url.PathEscape(b.ID)}
		if b.Settings["object-lock"] != "" {
			create.Header = map[string]string{"X-Amz-Bucket-Object-Lock-Enabled": "true"}
		}
		if _, _, err := call(ctx, s3, create); err != nil {
			return destination{}, err
		}
	}
	d, err := im.readExistingBucketSettings(ctx, s3, b)
	if err != nil || im.listed[b.ID] > 0 { // an earlier run has prepared it, or its settings must stay
		return d, err
	}
	var first [][2]string
	if d.has["tagging"] == "" {
		first, d.marked = append(first, [2]string{"tagging", unfinishedTag}), true
	}
	if block := interimBlock(d.want); block != "" && d.has["publicAccessBlock"] == "" {
		first, d.has["publicAccessBlock"] = append(first, [2]string{"publicAccessBlock", block}), block
	}
	if d.want["versioning"] != "" {
		first, d.has["versioning"] = append(first, [2]string{"versioning", versionsEnabled}), versionsEnabled
	}
	for _, setting := range first {
		if err := d.putSetting(ctx, s3, setting[0], setting[1]); err != nil {
			return d, err
		}
	}
	return d, nil
}

// applySettings copies the exported settings that the bucket lacks, and then removes the tag unfinishedKey.
func (d destination) applySettings(ctx context.Context, s3 *client.Client) error {
	refused := d.forEachSetting(func(name, text string) error {
		d.marked = d.marked && name != "tagging" // the exported tags replace it
		return d.putSetting(ctx, s3, name, text)
	})
	if _, err := addEncryption(ctx, s3, d.name, parseEncryption(d.want[encryptionResource]), true); err != nil {
		if !isItemError(err) {
			return err
		}
		refused = cmp.Or(refused, skipItemError("only its setting %s: %w", encryptionResource, err))
	}
	if d.marked && (refused == nil || isItemError(refused)) {
		if _, _, err := call(ctx, s3, client.Request{Method: http.MethodDelete, Path: "/" + url.PathEscape(d.name) + "?tagging"}); err != nil {
			return err
		}
	}
	return refused
}

// forEachSetting calls put for each exported setting that the import may apply. It returns an error that names the
// others.
func (d destination) forEachSetting(put func(name, text string) error) error {
	var refused []string
	for _, name := range settings {
		var err error
		prepared := name == "versioning" || name == "object-lock" && !strings.Contains(d.has[name], "<Rule>") ||
			name == "publicAccessBlock" && d.has[name] == interimBlock(d.want)
		switch text := d.want[name]; {
		case text == "" || text == d.has[name]:
		case d.has[name] != "" && !prepared:
			err = skipItemError("the bucket already has a different one, which was kept")
		case !d.configurable:
			err = skipItemError("not applied, because it would also affect the objects that the bucket already had")
		case name == "acl" && ignoresACLs(d.want), name == "policy" && restrictsPolicy(d.want) && !restrictsPolicy(d.has):
			err = skipItemError("not applied, because the exported bucket blocks public access")
		case name == "acl" && d.denies:
			err = skipItemError("not applied, because a Deny restricts it: check the imported policy, and then make the bucket public")
		case name == "lifecycle" && hasPassedDate(text):
			err = skipItemError("not applied, because a rule's date has passed, so it would delete the imported objects immediately")
		default:
			err = put(name, text)
		}
		if err != nil && !isItemError(err) {
			return err
		}
		if err != nil {
			refused = append(refused, fmt.Sprintf("only its setting %s: %v", name, err))
		}
	}
	if refused != nil {
		return skipItemError("%s", strings.Join(refused, "; "))
	}
	return nil
}
