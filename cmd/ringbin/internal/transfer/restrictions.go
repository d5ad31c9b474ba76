package transfer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/api/web/policy"
	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// Objects from a backup stay as restricted as they were, and as the running cluster has restricted them since.

// PastBucket is what a backup knows about the access to a bucket.
type PastBucket struct {
	Time    time.Time // of the backup's state
	Created time.Time
	Policy  []byte
}

// deniesOf returns the Deny statements in the text of a bucket's policy, rewritten for the bucket `to`.
func deniesOf(text []byte, from, to string) (access.Document, error) {
	if len(text) == 0 {
		return access.Document{}, nil
	}
	p, err := policy.ForBucket(text, from)
	if err != nil {
		return access.Document{}, fmt.Errorf("the policy of bucket %s: %w", from, policy.Describe(err))
	}
	return access.Document{Text: p.Text, Statements: p.Statements}.DeniesFor(from, to)
}

func policyOf(statements []jsonObject) string {
	return string(encodeJSON(jsonObject{"Version": []byte(`"2012-10-17"`), "Statement": encodeJSON(statements)}))
}

// policyResponse is the policy of a bucket or a key, as the API returns it.
type policyResponse struct {
	Policy    string `json:"policy"`
	Inherited string `json:"parent_policy"`
}

// readLivePolicy returns the policy that a bucket has today, or nil. No Deny keeps a full-access key from reading it.
// The bucket of another account needs the admin token.
func (im *importRun) readLivePolicy(ctx context.Context, bucket string, isOwn bool) ([]byte, error) {
	c, path := im.rateLimitedClient(im.Client, nil), "/api/buckets/"
	if !isOwn && im.OperatorToken == "" {
		return nil, nil
	}
	if !isOwn {
		c = c.Clone()
		c.Key, path = im.OperatorToken, "/api/admin/buckets/"
	}

	response, err := getJSON[policyResponse](ctx, c, path+url.PathEscape(bucket)+"/policy")
	if err != nil && httpStatusOf(err) != http.StatusNotFound {
		return nil, fmt.Errorf("reading today's policy of bucket %s: %w", bucket, err)
	}
	return []byte(response.Policy), nil
}

// checkKeysFollow refuses a copy in which one of the account's keys would escape its own Deny.
func (im *importRun) checkKeysFollow(ctx context.Context, from, to string) error {
	if from == to {
		return nil
	}
	c := im.rateLimitedClient(im.Client, nil)
	all, err := listAllPages[struct {
		ID        string
		Buckets   []string
		HasPolicy bool `json:"has_policy"`
	}](ctx, c, "/api/auth/credentials")
	if err != nil {
		return fmt.Errorf("listing the account's keys: %w", err)
	}

	for _, listed := range all {
		if !listed.HasPolicy {
			continue
		}
		k, err := readKeyPolicies(ctx, c, listed.ID)
		if err != nil {
			return fmt.Errorf("reading the policy of key %s: %w", listed.ID, err)
		}
		k.Buckets = listed.Buckets
		if err := k.CheckDeniesFollow(from, to); err != nil {
			return exitcode.Attach(exitcode.Refused, err)
		}
	}
	return nil
}

// readKeyPolicies returns a key that has only its id and its policies.
func readKeyPolicies(ctx context.Context, c *client.Client, id string) (meta.Key, error) {
	k := meta.Key{ID: id, Imported: &meta.ImportedKey{}}
	response, err := getJSON[policyResponse](ctx, c, "/api/auth/s3keys/"+url.PathEscape(id)+"/policy")
	if err != nil {
		return k, err
	}

	// ${aws:username} in an inherited policy stands for the parent, whose id is unknown. Any one id shows what a Deny misses.
	parse := func(text string) (*meta.KeyPolicy, error) {
		if text == "" {
			return nil, nil
		}
		p, err := policy.ForKey([]byte(text))
		p.Statements = p.Statements.ForKey(id)
		return p, err
	}
	if k.Policy, err = parse(response.Policy); err != nil {
		return k, err
	}
	k.Imported.Inherited, err = parse(response.Inherited)
	return k, err
}

// planRestrictions gives the copy the restrictions that its source has in the backup or in the running cluster.
func (b *bucketImport) planRestrictions(ctx context.Context, source string) error {
	if err := b.checkKeysFollow(ctx, source, b.name); err != nil {
		return err
	}

	deleted, err := b.readDeletedBuckets(ctx, source, b.Backup.Created)
	if err != nil {
		return err
	}
	for _, had := range deleted {
		b.addRecordedSettings(had)
	}
	policies := append([][]byte{b.Backup.Policy}, policiesOf(deleted)...)

	if source != b.name { // else the only bucket of that name is the copy
		livePolicy, err := b.readLiveRestrictions(ctx, source)
		if err != nil {
			return err
		}
		policies = append(policies, livePolicy)
	}

	denies, err := mergeDenies(policies, source, b.name)
	if err != nil {
		return err
	}
	if err := b.planPolicy(ctx, denies); err != nil {
		return skipItemError("the Deny statements of %s cannot be applied to it: %w", source, err)
	}
	b.remarkRestrictions()
	if slices.ContainsFunc(deleted, lacksDenies) {
		b.addRemark("bucket %s was deleted below cluster level 8, so Deny statements that the backup lacks are unknown", source)
	}
	return nil
}

// readLiveRestrictions returns today's policy of a bucket. If it is the account's own, the copy gets its other restrictions.
func (b *bucketImport) readLiveRestrictions(ctx context.Context, source string) ([]byte, error) {
	own, err := listOwnBuckets(ctx, b.rateLimitedClient(b.Client, nil))
	if err != nil {
		return nil, err
	}

	isOwn := findOwnBucket(own, source).Name != ""
	text, err := b.readLivePolicy(ctx, source, isOwn)
	if err != nil || !isOwn {
		return text, err
	}

	if err := b.addLiveSettings(ctx, source); err != nil {
		return nil, fmt.Errorf("reading today's settings of bucket %s: %w", source, err)
	}
	return text, nil
}

// addLiveSettings adds the public access block, the ownership control and the encryption that a bucket has today.
func (b *bucketImport) addLiveSettings(ctx context.Context, source string) error {
	live := map[string]string{}
	err := b.to.retry(ctx, func(c *client.Client) (err error) {
		for _, name := range []string{"publicAccessBlock", "ownershipControls", encryptionResource} {
			if live[name], _, err = readBucketSetting(ctx, c, source, name); err != nil {
				return err
			}
		}
		return nil
	})
	if httpStatusOf(err) == http.StatusForbidden { // a Deny hides them, so the copy gets those that lock no client out
		err = nil
		live["publicAccessBlock"] = s3api.PublicBlockDocument(meta.BlockPublicACLs | meta.IgnorePublicACLs | meta.BlockPublicPolicy | meta.RestrictPublicBuckets)
		live[encryptionResource] = encryptionDocument(meta.BucketEncryption{ByDefault: true})
	}
	if err != nil {
		return err
	}

	b.addSettings(live)
	return nil
}

// addSettings adds the restrictions in the documents of some settings to those of the copy.
func (b *bucketImport) addSettings(live map[string]string) {
	s := &b.settings
	had := parsedSetting(s.want, "publicAccessBlock").Block
	if both := had | parsedSetting(live, "publicAccessBlock").Block; both != had {
		s.want["publicAccessBlock"] = s3api.PublicBlockDocument(both)
	}
	if disablesACLs(live) {
		s.want["ownershipControls"] = live["ownershipControls"]
	}
	encryption := parsedSetting(live, encryptionResource).Encryption
	s.encryption.ByDefault = s.encryption.ByDefault || encryption.ByDefault && b.cluster.Encryption.IsOn()
	s.encryption.BlocksClientKeys = s.encryption.BlocksClientKeys || encryption.BlocksClientKeys
}

// mergeDenies returns the Deny statements of several policies of the bucket `from`, rewritten for the bucket `to`. It
// omits those that an earlier policy covers.
func mergeDenies(policies [][]byte, from, to string) (all []jsonObject, err error) {
	var earlier access.Policy
	for _, text := range policies {
		denies, err := deniesOf(text, from, to)
		if err != nil {
			return nil, err
		}
		for i, written := range access.StatementTexts(denies.Text) {
			if denies.Statements[i:i+1].FirstUncovered(to, earlier, to) == 0 {
				continue
			}
			var statement jsonObject
			if err := json.Unmarshal(written, &statement); err != nil {
				return nil, err
			}
			all = append(all, statement)
		}
		earlier = append(earlier, denies.Statements...)
	}
	return all, nil
}

// planPolicy sets the copy's final policy, and the one that it has while the import fills it. In that one, a Deny that
// would hinder the import keeps the bucket's own account only from reading.
func (b *bucketImport) planPolicy(ctx context.Context, denies []jsonObject) error {
	if len(denies) == 0 {
		return nil
	}
	finder := importer{token: b.OperatorToken, limits: Limits{Account: b.account}}
	b.accounts = finder.findAccounts(ctx, b.rateLimitedClient(b.Client, nil), principalsOf(policyOf(denies), b.name))

	r := policyReducer{bucketImport: b}
	var final, interim []jsonObject
	for _, deny := range denies {
		if deny = r.reducePrincipals(deny); deny == nil { // no client of this cluster can match it
			continue
		}
		final = append(final, deny)
		interim = append(interim, r.whileImporting(deny)...)
	}
	if len(final) == 0 {
		return nil
	}

	s := &b.settings
	s.finalPolicy, s.interimPolicy = policyOf(final), policyOf(interim)
	s.want["policy"] = s.interimPolicy
	hasFinished := b.isUnchangedAtSource("policy", s.finalPolicy)
	if ownerDecided := !b.isImported("policy"); hasFinished && (ownerDecided || !b.plan.changes) {
		s.want["policy"] = s.finalPolicy
	}

	_, err := s3api.ParsePolicy([]byte(s.interimPolicy), b.name)
	return err
}

// whileImporting returns the statements that take the place of a Deny until the import has finished.
func (r *policyReducer) whileImporting(deny jsonObject) []jsonObject {
	if !r.binds(deny, access.OnObjects|access.OnBuckets) {
		return []jsonObject{deny}
	}
	interim := []jsonObject{r.exemptOwner(deny)}

	parsed, _ := r.parse(deny) // deniesOf has checked it
	action := "s3:GetObjectVersion"
	if parsed.Policy[0].Actions&access.GetObject != 0 {
		action = "s3:GetObject"
	}
	reading := deny.with("Sid", nil).with("Action", encodeJSON([]string{action}))
	if parsed.Policy[0].Versions&access.GetObject != 0 && r.check(reading) == nil {
		interim = append(interim, reading)
	}
	return interim
}

// remarkRestrictions lists what stays restricted, so that the owner can lift it.
func (b *bucketImport) remarkRestrictions() {
	s := &b.settings
	if s.finalPolicy != "" {
		b.addRemark(`bucket %s keeps these Deny statements, which "ringbin bucket policy %[1]s" can change: %s`, b.name, s.finalPolicy)
	}

	var kept []string
	if parsedSetting(s.want, "publicAccessBlock").Block != 0 {
		kept = append(kept, "its public access block")
	}
	if disablesACLs(s.want) {
		kept = append(kept, "its disabled ACLs")
	}
	if s.encryption != (meta.BucketEncryption{}) {
		kept = append(kept, "its encryption settings")
	}
	if len(kept) > 0 {
		b.addRemark("bucket %s keeps %s", b.name, english.OxfordWordSeries(kept, "and"))
	}
}

// restrictCopy gives the copy of a bucket in a backup its interim policy, which must precede its objects.
func (b *bucketImport) restrictCopy(ctx context.Context) error {
	if b.settings.finalPolicy == "" || !b.isImported("policy") {
		return nil
	}
	if err := b.mergeSetting(ctx, "policy", b.settings.want["policy"]); err != nil {
		return fmt.Errorf("its Deny statements: %w", err)
	}
	return nil
}

// executeAndRestrict is [bucketImport.execute], and then gives the copy of a bucket in a backup its final policy. That
// comes last, because it can refuse any request of the import.
func (b *bucketImport) executeAndRestrict(ctx context.Context) error {
	if err := b.execute(ctx); err != nil {
		return err
	}
	if b.settings.finalPolicy == "" || !b.writes() || !b.isImported("policy") || b.hasSetting("policy", b.settings.finalPolicy) {
		return nil
	}
	if err := b.writeSetting(ctx, "policy", b.settings.finalPolicy); err != nil {
		return fmt.Errorf("its Deny statements: %w", err)
	}
	return nil
}

// checkDeniesStay refuses an undo into a bucket that was created after the one in the backup, and lacks a Deny that its
// predecessor had there or when it was deleted. In the same bucket, the removal of a Deny is the owner's later decision.
func (u *bucketUndo) checkDeniesStay(ctx context.Context, s3 *client.Client) error {
	name := u.o.Bucket
	deleted, err := u.copier.readDeletedBuckets(ctx, name, u.o.Past.Created)
	if err != nil {
		return err
	}
	statements, err := mergeDenies(append([][]byte{u.o.Past.Policy}, policiesOf(deleted)...), name, name)
	if err != nil || len(statements) == 0 {
		return err
	}
	past, err := deniesOf([]byte(policyOf(statements)), name, name)
	if err != nil {
		return err
	}

	listing, err := callXML[struct {
		Buckets []listedBucket `xml:"Buckets>Bucket"`
	}](ctx, s3, client.Request{Path: "/"})
	if err != nil {
		return err
	}
	isSameBucket := func(b listedBucket) bool { return b.Name == name && !b.CreationDate.After(u.o.Past.Created) }
	if slices.ContainsFunc(listing.Buckets, isSameBucket) {
		return nil
	}

	text, err := u.copier.readLivePolicy(ctx, name, true)
	if err != nil {
		return err
	}
	live, err := deniesOf(text, name, name)
	if err != nil || past.Statements.FirstUncovered(name, live.Statements, name) == 0 {
		return err
	}
	const form = `bucket %s was created again, and lacks a Deny that protected these objects. Import them with their Deny into a new bucket, ` +
		`with "ringbin bucket import %[1]s --at TIME --as NAME", or first add these statements with "ringbin bucket policy %[1]s": %s`
	return exitcode.Attach(exitcode.Refused, fmt.Errorf(form, name, past.Text))
}

// ListTakedowns returns the content that a cluster has taken down. The client needs the admin token.
func ListTakedowns(ctx context.Context, operator *client.Client) (map[storage.CID]bool, error) {
	history, err := listAllPages[struct {
		CID     *storage.CID
		Blocked bool
	}](ctx, operator, "/api/admin/takedowns")

	blocked := map[storage.CID]bool{}
	for _, entry := range history { // the oldest first
		switch {
		case entry.CID == nil: // the destination of links
		case entry.Blocked:
			blocked[*entry.CID] = true
		default:
			delete(blocked, *entry.CID)
		}
	}
	return blocked, err
}
