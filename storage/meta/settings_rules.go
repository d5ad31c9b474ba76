package meta

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// settingRule describes one setting: its unit, its valid values and its help text. The API, the command line and
// the operator's page all take them from here, see [SettingInfo]. The defaults are in settings_defaults.go.
type settingRule struct {
	name string // as in "ringbin settings set NAME=VALUE"
	unit settingUnit
	// minimum and maximum bound a number, or the length of a text or list. If maximum is 0, no range is checked.
	minimum, maximum int64
	floor            func(*Settings) int64  // replaces minimum if the lower bound depends on another setting
	choices          []string               // the valid values of a text; nil: any
	level            Level                  // the setting is stored from this feature level on
	wrong            func(*Settings) string // if the setting is invalid, describes valid values; nil: check the range
	text             string                 // what it does
}

// lowerBound returns the smallest valid value of the setting, given the other settings in s.
func (r settingRule) lowerBound(s *Settings) int64 {
	if r.floor != nil {
		return r.floor(s)
	}
	return r.minimum
}

// settingRules are checked in this order. The refusal names the first invalid setting, and all
// members must store the same refusal. So new rules are only added at the end.
var settingRules = []settingRule{
	{name: "max_upload_bytes", unit: unitBytes, maximum: storage.ContentMax, text: "Largest content that HashBin accepts."},
	{name: "price_cents_per_gib_month", maximum: priceMax, text: "What an account pays for 1 GiB kept for a month, in cents. Each upload costs at least 1 cent; with 0 everything is free."},
	{name: "rate_limit_key_per_minute", maximum: rateMax, text: "HashBin and S3 requests per minute with one key. 0: no limit."},
	{name: "rate_limit_ip_per_minute", maximum: rateMax, text: "HashBin and S3 requests per minute from one address without a valid key. 0: no limit."},
	{name: "quota_bytes", unit: unitBytes, maximum: quotaMax, text: "Storage quota of an account, unless it has its own. 0: no quota."},
	{name: "anonymous_quota_bytes", unit: unitBytes, maximum: quotaMax, text: "Total storage quota of anonymous uploads. 0: no quota."},
	{name: "free_quota_bytes", unit: unitBytes, maximum: quotaMax, level: Level2, text: "Quota for the content that an account stores without paying. 0: no quota."},
	{name: "anonymous_daily_bytes", unit: unitBytes, maximum: quotaMax, level: Level2, text: "Bytes that one client address may store anonymously per day and node. 0: no limit."},
	{name: "copies", minimum: 1, maximum: storage.OwnersMax, text: "Replication factor: the number of nodes that store each blob."},
	{name: "voter_target", maximum: storage.OwnersMax, text: "Number of Raft voters. 0: chosen automatically from the number of nodes."},
	{name: "cors_origins", maximum: originsMax, text: "CORS origins that may call HashBin or S3; * allows all."},
	{name: "deletion_grace_seconds", unit: unitSeconds, minimum: 1, maximum: graceMax, text: "Grace period for which deleted content stays on disk, so that a takedown can be undone."},
	{name: "clock_proof_seconds", unit: unitSeconds, maximum: graceMax, level: Level3, text: "How long the clocks must agree on a date before anything that has expired by it is removed, so a clock that is wrong for less time loses no content. 0: 3 days."},
	{name: "concurrent_requests_key", maximum: rateMax, level: Level2, text: "Concurrent requests per account on one node. 0: no limit."},
	{name: "concurrent_requests_ip", maximum: rateMax, level: Level2, text: "Concurrent anonymous requests per client address on one node. 0: no limit."},
	{name: "hide_after_reports", maximum: ReportersMax, level: Level2, text: "Number of abuse reports that hides an item until the operator has reviewed it. 0: never."},
	{name: "contact", maximum: urlMaxBytes, level: Level2, text: "The operator's email address or URL, shown on every page."},
	{name: "admin_api", text: "Whether the public port serves the admin API. The admin port always does."},
	{name: "unlimited_ok", level: Level2, text: "Whether to suppress the health warning about missing limits."},
	{name: "hide_after_reports", wrong: func(s *Settings) string {
		return requirementIfViolated(s.HideAfterReports != 1, "0, or 2 to 10: one person alone must not hide anything")
	}},

	{name: "hashbin.plain_uploads", level: Level2, text: "Whether uploads with neither X-Content-Hash nor X-Retention-Days are accepted, and kept for a month."},

	{name: "jsonbin.access_keys_max", maximum: AccessKeysMax, text: "Access keys of an account. 0: the built-in maximum."},
	{name: "jsonbin.name_max", minimum: 1, maximum: nameCharsMax, text: "Characters in the name of a key, a collection or a schema doc."},
	{name: "jsonbin.bin_name_max", minimum: 1, maximum: nameCharsMax, text: "Characters in the name of a bin."},
	{name: "jsonbin.versions_max", maximum: binVersionsMax, text: "Versions of a bin, in addition to its first content."},
	{name: "jsonbin.record_max_bytes", unit: unitBytes, minimum: 1, maximum: recordBytesMax, text: "Largest record of a bin."},
	{name: "jsonbin.xl_max_bytes", unit: unitBytes, minimum: 1, maximum: storage.ContentMax, text: "Largest record of an XL bin."},
	{name: "jsonbin.schema_max_bytes", unit: unitBytes, minimum: 1, maximum: schemaBytesMax, text: "Largest schema doc."},
	{name: "jsonbin.page_size", minimum: 1, maximum: pageSizeMax, text: "Entries in a page of a list."},
	{name: "jsonbin.requests_per_month", maximum: balanceMax, text: "Requests of an account in a month. 0: no limit."},
	{name: "jsonbin.requests_per_minute", maximum: rateMax, text: "Requests of an account in a minute. 0: no limit."},
	{name: "jsonbin.pricing_url", maximum: urlMaxBytes, text: "Link to prices in messages about limits."},
	{name: "jsonbin.upgrade_url", maximum: urlMaxBytes, text: "Link to a larger plan in messages about limits."},
	{name: "jsonbin.log_retention_days", unit: unitDays, minimum: 1, maximum: daysAheadMax, text: "How long usage logs are kept."},
	{name: "jsonbin.versioning", text: "Whether updates keep former records as versions: for public bins by default, for private ones if the request asks for it."},
	{name: "jsonbin.public_update", text: "Whether public bins can be updated without a key."},
	{name: "jsonbin.allow_blank", text: "Whether empty records are accepted."},

	{name: "pastewizard.content_max_bytes", unit: unitBytes, minimum: 1, maximum: noteBytesMax, text: "Largest text of a paste."},
	{name: "pastewizard.rate_limit_default", maximum: TokenRateMax, text: "Requests per minute for a token that was created without a limit. 0: no limit."},
	{name: "pastewizard.expired_keep_days", unit: unitDays, maximum: daysAheadMax, text: "How long an expired paste is reported as expired, and not as unknown."},
	{name: "pastewizard.log_retention_days", unit: unitDays, minimum: 1, maximum: daysAheadMax, text: "How long the API log is kept."},
	{name: "pastewizard.base_url", maximum: urlMaxBytes, text: "Base URL of the links in responses; empty: the host of the request."},
	{name: "pastewizard.cors", text: "Whether PasteWizard allows cross-origin requests (CORS)."},

	{name: "s3.lock_days", unit: unitDays, maximum: daysAheadMax, level: Level3, text: "Longest retention period of an object lock, in days. 0: 3650 days."},
	{name: "s3.upload_days", unit: unitDays, maximum: daysAheadMax, level: Level2, text: "Days after which an incomplete multipart upload expires. 0: 7 days."},
	{name: "s3.encrypted_volumes", level: Level3, text: "Declares that the volumes of all nodes are encrypted. Responses then report server-side encryption (AES256), and clients can request it."},
	{name: "s3.require_signature_v4", level: Level4, text: "Whether S3 rejects requests, presigned URLs and forms that use AWS Signature Version 2."},

	{name: "paste69.max_upload", unit: unitBytes, minimum: 1, maximum: storage.ContentMax, text: "Largest paste without a key."},
	{name: "paste69.max_upload_key", unit: unitBytes, minimum: 1, maximum: storage.ContentMax, text: "Largest paste with a key."},
	{name: "paste69.anonymous_min_days", unit: unitDays, minimum: 1, maximum: daysAheadMax, text: "How long a large paste without a key is kept."},
	{name: "paste69.anonymous_max_days", unit: unitDays, maximum: daysAheadMax, floor: func(s *Settings) int64 { return s.Paste69.AnonymousMinDays }, text: "How long a small paste without a key is kept."},
	{name: "paste69.key_min_days", unit: unitDays, minimum: 1, maximum: daysAheadMax, text: "How long a large paste with a key is kept."},
	{name: "paste69.key_max_days", unit: unitDays, maximum: daysAheadMax, floor: func(s *Settings) int64 { return s.Paste69.KeyMinDays }, text: "How long a small paste with a key is kept."},
	{name: "paste69.retention_reference", unit: unitBytes, minimum: 1, maximum: storage.ContentMax, text: "Size from which a paste counts as large. Pastes in between are kept for a time in between."},
	{name: "paste69.fetch_ports", maximum: fetchPortsMax, text: "Ports that nodes may fetch from."},
	{name: "paste69.fetch_deny", maximum: fetchDenyMax, text: "Networks that nodes must not fetch from, in addition to private ones."},
	{name: "paste69.cors_origins", maximum: originsMax, text: "CORS origins that may call Paste69; * allows all."},
	{name: "paste69.flush_millis", unit: unitMillis, minimum: 1, maximum: flushMillisMax, text: "How long views and clicks are counted in memory before they are written. A crash loses them."},
	{name: "paste69.flush_count", minimum: 1, maximum: flushCountMax, text: "Number of buffered views and clicks that triggers a write."},
	{name: "paste69.fetch_ports", wrong: func(s *Settings) string {
		for _, port := range s.Paste69.FetchPorts {
			if want := checkRange(port, 1, 65535); want != "" {
				return want
			}
		}
		return ""
	}},
	{name: "paste69.rates.key_requests_per_hour", maximum: rateMax, text: "Key requests per hour from one client address. 0: no limit."},
	{name: "paste69.rates.key_requests_per_day_email", maximum: rateMax, text: "Key requests per day for one email address. 0: no limit."},
	{name: "paste69.rates.wrong_secrets_per_minute", maximum: rateMax, text: "Wrong passwords, delete keys and short codes that one address may try in a minute. 0: no limit."},
	{name: "paste69.rates.write_addr.per_second", maximum: rateMax, text: "Writes per second from one address, without a key. 0: no limit."},
	{name: "paste69.rates.write_addr.burst", maximum: rateMax, floor: func(s *Settings) int64 { return s.Paste69.Rates.WriteAddr.burstMin() }, text: "Burst size of this write limit."},
	{name: "paste69.rates.write_key.per_second", maximum: rateMax, text: "Writes per second with one key. 0: no limit."},
	{name: "paste69.rates.write_key.burst", maximum: rateMax, floor: func(s *Settings) int64 { return s.Paste69.Rates.WriteKey.burstMin() }, text: "Burst size of this write limit."},
	{name: "paste69.rates.read_addr.per_second", maximum: rateMax, text: "Reads per second from one address, without a key. 0: no limit."},
	{name: "paste69.rates.read_addr.burst", maximum: rateMax, floor: func(s *Settings) int64 { return s.Paste69.Rates.ReadAddr.burstMin() }, text: "Burst size of this read limit."},
	{name: "paste69.rates.read_key.per_second", maximum: rateMax, text: "Reads per second with one key. 0: no limit."},
	{name: "paste69.rates.read_key.burst", maximum: rateMax, floor: func(s *Settings) int64 { return s.Paste69.Rates.ReadKey.burstMin() }, text: "Burst size of this read limit."},
	{name: "paste69.retention_never", choices: []string{"key", "nobody", "anyone"}, text: "Who may create pastes that never expire."},
	{name: "paste69.keys_mode", choices: []string{"closed", "log", "open"}, text: "What POST /keys/request does without a mail server: closed rejects it, log writes the link to the key to the node's log, and open returns the key."},
	{name: "paste69.fetch_deny", wrong: func(s *Settings) string {
		// Check only the length. The proposing node has parsed the IP prefixes; Apply must not depend on a
		// library's parser.
		bad := slices.ContainsFunc(s.Paste69.FetchDeny, func(p string) bool { return p == "" || len(p) > prefixMax })
		return requirementIfViolated(!bad, "prefixes of addresses, as 192.0.2.0/24")
	}},
	{name: "paste69.enabled", text: "Whether the Paste69 API and its pages are served."},
	{name: "paste69.anonymous_uploads", text: "Whether pastes can be created without a key."},
	{name: "paste69.fetch_uploads", text: "Whether a node can create a paste by fetching a URL."},
	{name: "paste69.fetch_titles", text: "Whether a node fetches the title of a page for a short link."},
	{name: "paste69.serve_html", text: "Whether HTML pastes are shown as pages. They run no scripts."},
	{name: "paste69.plain_links", level: Level2, text: "Whether POST / with a form returns the link as text, as 0x0.st does. Its expires field is then in hours."},
}

// Limits of settings.
const (
	priceMax   = 1_000_000_000 // cents for each GiB and month
	rateMax    = 1_000_000_000
	quotaMax   = 1<<62 - 1
	originsMax = 100
	graceMax   = 10 * 365 * 24 * 60 * 60 // seconds
)

// Limits of the settings of JSONBin.
const (
	nameCharsMax   = 1024 // characters; more would not fit into a command
	binVersionsMax = 1_000_000
	recordBytesMax = 64 << 20 // a record is processed in memory
	schemaBytesMax = 4 << 20
	pageSizeMax    = 1000
	urlMaxBytes    = 2048
)

// Limits of the settings of Paste69.
const (
	flushMillisMax = 60_000 // a crash loses what was counted since the last write
	flushCountMax  = 100_000
	fetchPortsMax  = 100
	fetchDenyMax   = 1000
)

// noteBytesMax is the highest value of content_max_bytes. It is low because nodes
// process notes in memory.
const noteBytesMax = 64 << 20

func requirementIfViolated(ok bool, want string) string {
	if ok {
		return ""
	}
	return want
}

func checkRange(v, minimum, maximum int64) string {
	return requirementIfViolated(minimum <= v && v <= maximum, fmt.Sprintf("%d to %d", minimum, maximum))
}

func formatAlternatives(all []string) string {
	last := len(all) - 1
	return strings.Join(all[:last], ", ") + " or " + all[last]
}

// burstMin returns the smallest valid burst. While the limit is on, a burst of 0 would let no request through.
func (r Rate) burstMin() int64 { return min(r.PerSecond, 1) }

// forEachSetting calls `each` with the name and value of every setting in a [Settings], or of every
// setting that a [SettingsPatch] sets.
func forEachSetting(prefix string, v reflect.Value, each func(name string, v reflect.Value)) {
	for i := range v.NumField() {
		name, f := jsonName(v.Type().Field(i)), v.Field(i)
		if f.Kind() == reflect.Pointer {
			if f.IsNil() {
				continue
			}
			f = f.Elem()
		}
		if f.Kind() == reflect.Struct {
			forEachSetting(prefix+name+".", f, each)
		} else {
			each(prefix+name, f)
		}
	}
}

func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

func (t *tx) setSettings(_ Header, c SetSettings) Settings {
	s := t.cache.settings.patched(c.Patch)
	table.AbortOnError(checkSettings(&s))
	if s.DeletionGraceSeconds != t.cache.settings.DeletionGraceSeconds {
		table.Put(t, singletonKey(singleGraceSince), t.now.Running)
	}
	if t.cache.whole { // a new cluster's first settings are not logged as a change
		t.logSettingsChange(&t.cache.settings, &s)
	}
	table.Put(t, singletonKey(singleSettings), s)
	t.reloadCache()
	return s
}

// checkSettings returns an error for the first setting that is wrong.
func checkSettings(s *Settings) error {
	values := map[string]reflect.Value{}
	forEachSetting("", reflect.ValueOf(s).Elem(), func(name string, v reflect.Value) { values[name] = v })
	for _, r := range settingRules {
		want := ""
		switch v := values[r.name]; {
		case r.wrong != nil:
			want = r.wrong(s)
		case r.choices != nil:
			want = requirementIfViolated(slices.Contains(r.choices, v.String()), formatAlternatives(r.choices))
		case r.maximum == 0:
		case v.CanInt():
			want = checkRange(v.Int(), r.lowerBound(s), r.maximum)
		default:
			want = checkRange(int64(v.Len()), r.minimum, r.maximum)
		}
		if want != "" {
			return invalidParameterError(r.name, want)
		}
	}
	return nil
}

// requiredLevel returns the lowest feature level of the cluster at which the settings of a
// patch can be stored.
func (p SettingsPatch) requiredLevel() (level Level) {
	if p.HashBin != nil || p.S3 != nil {
		level = Level2 // older versions lack the fields HashBin and S3, even if they are empty
	}
	set := map[string]bool{}
	forEachSetting("", reflect.ValueOf(p), func(name string, _ reflect.Value) { set[name] = true })
	for _, r := range settingRules {
		if set[r.name] {
			level = max(level, r.level)
		}
	}
	return level
}

func (c SetSettings) requiredLevel() Level { return c.Patch.requiredLevel() }
