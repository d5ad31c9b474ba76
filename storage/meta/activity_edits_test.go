package meta

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/table"
)

var olga = Initiator{Credential: "admin_session", Person: "olga@example.org"}

// newestEntries describes the n newest entries of the event log, the oldest first.
func (w *world) newestEntries(n int) (all []string) {
	w.t.Helper()
	page, _, err := w.f.Activities(0, n, w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, a := range slices.Backward(page) {
		all = append(all, fmt.Sprintf("%s %s %s %v", a.By.Person, a.Kind, a.Subject, a.Edits))
	}
	return all
}

func TestEditsAreLoggedWithTheirValues(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: new(int64(3))}})
	w.must(w.raise(Level8))
	w.must(CreateBucket{Name: "photos", Account: "ann"})
	token := valueOf[Key](t, w.must(CreateToken{ID: "key_1", Account: "ann", Name: "ci", Hash: [32]byte{1}, Scopes: []string{TokenRead}}))

	for _, c := range []struct {
		command Command
		want    []string
	}{
		{SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: new(int64(77))}}, []string{"settings  [{price_cents_per_gib_month 3 77 false}]"}},
		{UpdateAccount{ID: "ann", Name: new("Ann"), QuotaBytes: new(int64(5000))}, []string{"account_changed ann [{quota_bytes 0 5000 false}]"}},
		{SetBucketQuota{Name: "photos", Bytes: 9}, []string{"bucket_changed photos [{quota_bytes 0 9 false}]"}},
		{UpdateToken{Number: token.Number, Scopes: &[]string{TokenAdmin}, RatePerMinute: new(int64(7))}, []string{
			"key_changed key_1 [{rate_per_minute 0 7 false} {scopes read admin false}]", "account_changed ann [{administrator false true false}]",
		}},
		{SetWebhook{Name: "hook", URL: "https://example.org/T0K3N", Sealed: []byte("x")}, []string{"event_target_changed hook [{token   true} {url   true}]"}},
		{Deposit{EntryID: "txn_1", Account: "ann", AmountCents: 5, Reference: "INV-3"}, []string{"deposit ann []"}},
	} {
		w.mustAs(Header{Initiator: &olga}, c.command)
		for i := range c.want {
			c.want[i] = olga.Person + " " + c.want[i]
		}
		equal(t, fmt.Sprintf("%T", c.command), w.newestEntries(len(c.want)), c.want)
	}

	before := w.newestEntries(1)
	w.mustAs(Header{Initiator: &olga}, UpdateAccount{ID: "ann", Name: new("Ann")})
	w.refused(Header{Initiator: &olga}, UpdateAccount{ID: "nobody", Name: new("x")}, storage.KindNotFound, "not_found")
	w.must(SetBucketQuota{Name: "photos", Bytes: 10})
	equal(t, "after no change, a refusal, and an owner's change", w.newestEntries(1), before)
}

func TestEditsNeedLevel8(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(SetSettings{})
	w.must(w.raise(Level7))
	w.must(SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: new(int64(77))}})
	equal(t, "entry", w.newestEntries(1), []string{" settings  []"})

	level, err := ValidateCommand(w.encoded(&Header{Initiator: &olga}, Tick{}))
	if err != nil || level != Level8 {
		t.Errorf("a command with an initiator needs level %d, %v", level, err)
	}
}

func TestSecretSettingsAreLoggedWithoutValues(t *testing.T) {
	t.Parallel()
	rules := []settingRule{{name: "contact", secret: true}}
	edits := compareProperties(settingProperties(&Settings{}, rules), settingProperties(&Settings{Contact: "hunter2", TermsURL: "u"}, rules))
	equal(t, "edits", edits, []Edit{{Name: "contact", Secret: true}, {Name: "terms_url", New: "u"}})

	var public []string
	forEachSetting("", reflect.ValueOf(Settings{}), func(name string, v reflect.Value) {
		isExempt := func(r settingRule) bool { return r.name == name && (r.secret || r.choices != nil) }
		if v.Type() == reflect.TypeFor[string]() && !slices.ContainsFunc(settingRules, isExempt) {
			public = append(public, name)
		}
	})
	slices.Sort(public)
	equal(t, "texts in the event log; list a new setting here, or mark it as secret", public, []string{
		"contact", "jsonbin.pricing_url", "jsonbin.upgrade_url", "pastewizard.base_url", "payment_url", "terms_url",
	})
}

func TestLongValuesKeepTheirDifference(t *testing.T) {
	t.Parallel()
	start := strings.Repeat("網", 400)
	was, now := shortenPair(start+"a"+start, start+"b"+start)
	if !strings.Contains(was, "網a網") || !strings.Contains(now, "網b網") || len(was) > activityTextMax || strings.ToValidUTF8(was, "") != was {
		t.Errorf("%q and %q", was, now)
	}
}

func TestGoldenEdits(t *testing.T) {
	t.Parallel()
	by := Initiator{Credential: "key_1", Person: "olga", Account: "acc_1"}
	for name, v := range map[string]any{
		"record-Activity.Edits": Activity{Kind: ActivitySettings, By: by, Edits: []Edit{{Name: "a", Old: "1", New: "2", Secret: true}}},
		"header-Initiator":      Header{Initiator: &by},
	} {
		b, err := table.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		golden(t, name, b)
	}
}
