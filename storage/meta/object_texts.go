package meta

import (
	"bytes"
	"strings"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// BucketText is a bucket configuration, such as CORS rules or a policy, as its owner wrote it. It
// is stored separately, because the bucket's record is rewritten with every write of an object.
type BucketText struct {
	Number int64  `cbor:"1,keyasint"` // of the bucket
	Kind   string `cbor:"2,keyasint"`
	Text   []byte `cbor:"3,keyasint"`
}

// Kinds of [BucketText].
const (
	TextCORS   = "cors"
	TextPolicy = "policy"
	TextTags   = "tags"
	TextEvents = "events"
	TextImport = "import" // what an import from another S3 server remembers between its runs; from Level5 on
)

var textKinds = []string{TextCORS, TextPolicy, TextTags, TextEvents, TextImport}

// bucketTextMax is the longest BucketText in bytes.
const bucketTextMax = 20 << 10

// SetBucketText writes a configuration of a bucket, or removes it if the text is empty. It is refused
// for API keys that may only read or add objects. Applying it returns nothing.
type SetBucketText struct {
	Bucket string `cbor:"1,keyasint"`
	Kind   string `cbor:"2,keyasint"`
	Text   []byte `cbor:"3,keyasint,omitempty"`
	// Grants is the parsed form of Text, if that is a bucket policy. Apply stores it in the bucket's record.
	Grants []Grant `cbor:"4,keyasint,omitempty"`
	// Events is the parsed form of Text, if that is an event configuration. Apply stores it in the bucket's record.
	Events []EventRule `cbor:"40,keyasint,omitempty"`
	// IfText is the text that the bucket must have, empty if it must have none. If it is nil, any text is replaced.
	IfText *[]byte       `cbor:"5,keyasint,omitempty"`
	Policy access.Policy `cbor:"6,keyasint,omitempty"` // stored with Grants

	ImportRecord []byte `cbor:"50,keyasint,omitempty"` // replaces the bucket's TextImport, unless it is empty
}

func (c BucketText) id() string { return string(encodeBucketNumber(c.Number)) + c.Kind }

var bucketTexts = declareTable(records[BucketText]{
	Table: table.Table[BucketText]{
		Name: "configuration of a bucket", Letter: tableBucketTexts, ID: BucketText.id,
		Key:  func(id string) []byte { return key(tableBucketTexts).str(id) },
		Rows: func(BucketText) []table.Row { return nil },
	},
	extraCheck: func(c *check, v BucketText) {
		b := c.objects.buckets[v.Number]
		if b == nil {
			c.reportProblem("the configuration %s belongs to bucket number %d, which is not there", v.Kind, v.Number)
		} else if v.Kind == TextPolicy && !b.HasPolicy() {
			c.reportProblem("bucket %s has a policy, and no grants", b.Name)
		} else if v.Kind == TextEvents && len(b.Events) == 0 {
			c.reportProblem("bucket %s has a configuration of events, and no rules", b.Name)
		}
	},
})

func (t *tx) setBucketText(h Header, c SetBucketText) none {
	b := t.requireManagedBucket(h, c.Bucket, c.Needs()...)
	refuseInvalidIf(c.Kind == "" || len(c.Kind) > 20 || strings.IndexByte(c.Kind, 0) >= 0, "kind", "1 to 20 bytes without NUL")
	if c.IfText != nil {
		old, _ := bucketTexts.Get(t, BucketText{Number: b.Number, Kind: c.Kind}.id())
		refuseIf(!bytes.Equal(*c.IfText, old.Text), storage.KindConflict, errcode.ConfigurationChanged)
	}
	refuseInvalidIf((c.Kind == TextPolicy && len(c.Text) > 0) != (len(c.Grants)+len(c.Policy) > 0), "grants", "those of a policy")
	if c.Kind == TextPolicy {
		t.checkGrants(b, c.Grants)
		t.checkBucketPolicy(b, c.Policy)
		b.Grants, b.Policy = c.Grants, c.Policy
		if b.letsOthers(access.DeleteObject | access.PutObject) { // an upload can replace the version null
			requireNotDenied(t.client(h).DecideErasure(Bucket{Name: b.Name}))
		}
		b.admitForeignWriters()
		b.GuestsIndexed = t.level() >= Level6 && len(b.Guests()) > 0
	}
	refuseInvalidIf((c.Kind == TextEvents && len(c.Text) > 0) != (len(c.Events) > 0), "events", "those of a configuration of events")
	if c.Kind == TextEvents {
		t.checkEventRules(c.Events)
		b.Events = c.Events
	}
	growth := len(c.Text) - t.bucketTextSize(b, c.Kind)
	t.putBucketText(BucketText{Number: b.Number, Kind: c.Kind, Text: c.Text})
	t.chargeBucketConfigQuota(&b, growth)
	t.putImportRecord(&b, c.ImportRecord)
	buckets.put(t, b)
	return none{}
}

func (t *tx) bucketTextSize(b Bucket, kind string) int {
	v, _ := bucketTexts.Get(t, BucketText{Number: b.Number, Kind: kind}.id())
	return len(v.Text)
}

func lifecycleRulesSize(rules []ExpiryRule) (n int) {
	const numberBytes = 32 // about what the other fields of a rule take
	for _, r := range rules {
		n += r.textBytes() + numberBytes
	}
	return n
}

// chargeBucketConfigQuota counts a bucket's texts and lifecycle rules toward its account's quota, after a change that
// made them `growth` bytes longer. The first KiB is free. Only growth can be refused, so that a full account can still
// remove a policy. The caller must store b.
func (t *tx) chargeBucketConfigQuota(b *Bucket, growth int) {
	if t.level() < Level4 {
		return
	}
	size := lifecycleRulesSize(b.Rules)
	for _, kind := range textKinds {
		size += t.bucketTextSize(*b, kind)
	}
	more := quotaCostOfText(size) - 1 - b.References
	if more > 0 && growth > 0 {
		t.requireWithinQuotas(t.mustGetOwner(b.Account), 0, more, true)
	}
	t.chargeMetadataQuota(b.Account, more)
	b.References += more
}

// putBucketText writes a configuration, or removes it if its text is empty.
func (t *tx) putBucketText(v BucketText) {
	refuseInvalidIf(len(v.Text) > bucketTextMax, "text", "at most 20480 bytes")
	if len(v.Text) > 0 {
		bucketTexts.put(t, v)
	} else if _, ok := bucketTexts.Get(t, v.id()); ok {
		bucketTexts.remove(t, v.id())
	}
}

// removeBucketTexts removes all configurations of a deleted bucket, and frees their quota.
func (t *tx) removeBucketTexts(b Bucket) {
	t.chargeMetadataQuota(b.Account, -b.References)
	for _, kind := range textKinds {
		t.putBucketText(BucketText{Number: b.Number, Kind: kind})
	}
}

// BucketText returns a configuration of a bucket, or nil if it has none of this kind.
func (f *FSM) BucketText(b Bucket, kind string) (text []byte, err error) {
	id := BucketText{Number: b.Number, Kind: kind}.id()
	_, none, drops := f.records.noText.Get(id)
	if none {
		return nil, nil
	}
	err = f.view("BucketText", func(r table.Reader) {
		v, found := bucketTexts.Get(r, id)
		if text = v.Text; !found {
			f.records.noText.Put(id, struct{}{}, drops)
		}
	})
	return text, err
}
