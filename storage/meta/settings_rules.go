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
	secret           bool                   // the event log omits its values; frozen like the range
	text             string                 // what it does
	counts           string                 // what a number without a unit counts, for messages
	expected         string                 // describes the valid values in messages, if the fields above do not say enough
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
	{name: "max_upload_bytes", unit: unitBytes, maximum: storage.ContentMax, text: "Maximum size of a HashBin upload, an S3 PutObject or a part of a multipart upload. A multipart object can be larger."},
	{name: "price_cents_per_gib_month", maximum: priceMax, counts: "cents", text: "Price of storing 1 GiB for a month through HashBin, in cents. Each upload costs at least 1 cent. 0: billing is off."},
	{name: "rate_limit_key_per_minute", maximum: rateMax, counts: "requests per minute", text: "HashBin and S3 requests per minute for each key, on each node. 0: no limit."},
	{name: "rate_limit_ip_per_minute", maximum: rateMax, counts: "requests per minute", text: "Requests per minute from each client address without a valid key, on each node. Paste69 has its own limits. 0: no limit."},
	{name: "quota_bytes", unit: unitBytes, maximum: quotaMax, text: "Storage quota of each account that has no quota of its own. 0: no quota."},
	{name: "anonymous_quota_bytes", unit: unitBytes, maximum: quotaMax, text: "Storage quota of all anonymous uploads combined. 0: no quota."},
	{name: "free_quota_bytes", unit: unitBytes, maximum: quotaMax, level: Level2, text: "Quota for the unpaid content of each account, such as S3 objects, pastes and bins, unless it has a quota of its own. 0: no quota."},
	{name: "anonymous_daily_bytes", unit: unitBytes, maximum: quotaMax, level: Level2, text: "Volume of anonymous uploads per day from each client address, on each node. 0: no limit."},
	{name: "copies", minimum: 1, maximum: storage.OwnersMax, counts: "replicas", text: "Replication factor: the number of nodes that store each blob that is not erasure-coded."},
	{name: "voter_target", maximum: storage.OwnersMax, counts: "voters", text: "Number of Raft voters. 0: chosen automatically from the number of nodes."},
	{name: "cors_origins", maximum: originsMax, text: "Origins that may send cross-origin requests (CORS) to HashBin and S3. * allows all."},
	{name: "deletion_grace_seconds", unit: unitSeconds, minimum: 1, maximum: graceMax, text: "Grace period before deleted content is erased from disk. A takedown or the deletion of an account can be undone during this period."},
	{name: "clock_proof_seconds", unit: unitSeconds, maximum: graceMax, level: Level3, text: "How long the nodes' clocks must agree before expired content is erased. A clock error that lasts for less time cannot cause data loss. 0: 3 days."},
	{name: "concurrent_requests_key", maximum: rateMax, level: Level2, counts: "requests", text: "Concurrent requests of each account, on each node. 0: no limit."},
	{name: "concurrent_requests_ip", maximum: rateMax, level: Level2, counts: "requests", text: "Concurrent anonymous requests from each client address except loopback, on each node. 0: no limit."},
	{name: "hide_after_reports", maximum: ReportersMax, level: Level2, expected: "0, or a number of reports from 2 to 10", text: "Number of abuse reports after which an item is hidden until the operator reviews it. 0: never hide."},
	{name: "contact", maximum: urlMaxBytes, level: Level2, expected: "an email address, an http or https URL without a query, or empty", text: "The operator's email address or URL, shown on every page."},
	{name: "admin_api", text: "Serve the admin API and the admin pages on the public port. The admin port always serves the API, and payment tokens always work on both ports."},
	{name: "unlimited_ok", level: Level2, text: "Suppress the health warning about missing quotas and rate limits."},
	{name: "hide_after_reports", wrong: func(s *Settings) string {
		return requirementIfViolated(s.HideAfterReports != 1, "0, or 2 to 10: one person alone must not hide anything")
	}},

	{name: "hashbin.plain_uploads", level: Level2, text: "Accept uploads that have neither X-Content-Hash nor X-Retention-Days, and keep them for a month."},

	{name: "jsonbin.access_keys_max", maximum: AccessKeysMax, counts: "keys", text: "Maximum number of access keys per account. 0: the built-in maximum."},
	{name: "jsonbin.name_max", minimum: 1, maximum: nameCharsMax, counts: "characters", text: "Maximum length of the name of a key, collection or schema doc, in characters."},
	{name: "jsonbin.bin_name_max", minimum: 1, maximum: nameCharsMax, counts: "characters", text: "Maximum length of a bin's name, in characters."},
	{name: "jsonbin.versions_max", maximum: binVersionsMax, counts: "versions", text: "Maximum number of versions per bin, not counting the original record."},
	{name: "jsonbin.record_max_bytes", unit: unitBytes, minimum: 1, maximum: recordBytesMax, text: "Maximum size of a bin's record."},
	{name: "jsonbin.xl_max_bytes", unit: unitBytes, minimum: 1, maximum: storage.ContentMax, text: "Maximum size of an XL bin's record."},
	{name: "jsonbin.schema_max_bytes", unit: unitBytes, minimum: 1, maximum: schemaBytesMax, text: "Maximum size of a schema doc."},
	{name: "jsonbin.page_size", minimum: 1, maximum: pageSizeMax, counts: "entries", text: "Number of entries per page in listings."},
	{name: "jsonbin.requests_per_month", maximum: BalanceMax, counts: "requests per month", text: "Requests per month for each account. 0: no limit."},
	{name: "jsonbin.requests_per_minute", maximum: rateMax, counts: "requests per minute", text: "Requests per minute for each account. 0: no limit."},
	{name: "jsonbin.pricing_url", maximum: urlMaxBytes, text: "URL of the pricing page that error messages about limits link to."},
	{name: "jsonbin.upgrade_url", maximum: urlMaxBytes, text: "URL of the upgrade page that error messages about limits link to."},
	{name: "jsonbin.log_retention_days", unit: unitDays, minimum: 1, maximum: daysAheadMax, text: "Retention period of usage logs."},
	{name: "jsonbin.versioning", text: "Keep the previous record as a version when a bin is updated: by default for public bins, and on request for private ones."},
	{name: "jsonbin.public_update", text: "Allow updates to public bins without a key."},
	{name: "jsonbin.allow_blank", text: "Accept empty records."},

	{name: "pastewizard.content_max_bytes", unit: unitBytes, minimum: 1, maximum: noteBytesMax, text: "Maximum size of a paste."},
	{name: "pastewizard.rate_limit_default", maximum: TokenRateMax, counts: "requests per minute", text: "Rate limit of new tokens that do not specify one, in requests per minute. 0: no limit."},
	{name: "pastewizard.expired_keep_days", unit: unitDays, maximum: daysAheadMax, text: "How long an expired paste is reported as expired instead of not found."},
	{name: "pastewizard.log_retention_days", unit: unitDays, minimum: 1, maximum: daysAheadMax, text: "Retention period of the API log."},
	{name: "pastewizard.base_url", maximum: urlMaxBytes, expected: "an http or https URL without a query, or empty", text: "Base URL of the links in responses. Empty: the host of the request."},
	{name: "pastewizard.cors", text: "Allow cross-origin requests (CORS)."},

	{name: "s3.lock_days", unit: unitDays, maximum: daysAheadMax, level: Level3, text: "Maximum retention period of an object lock. 0: 3650 days."},
	{name: "s3.upload_days", unit: unitDays, maximum: daysAheadMax, level: Level2, text: "Time after which an incomplete multipart or resumable upload expires. 0: 7 days."},
	{name: "s3.encrypted_volumes", level: Level3, text: "Declare that the volumes of all nodes are encrypted. While s3.encryption is off, responses then report server-side encryption (AES256), and clients can request it."},
	{name: "s3.require_signature_v4", level: Level4, text: "Reject requests, presigned URLs and forms that use AWS Signature Version 2."},
	{name: "s3.confine_public_objects", level: Level5, text: "Serve public objects only on the S3 port and at the S3 domain, so a node with neither serves none. On the public port, presigned URLs still work, but browsers show only images and media, and save other objects."},

	{name: "paste69.max_upload", unit: unitBytes, minimum: 1, maximum: storage.ContentMax, text: "Maximum size of an anonymous paste."},
	{name: "paste69.max_upload_key", unit: unitBytes, minimum: 1, maximum: storage.ContentMax, text: "Maximum size of a paste that is uploaded with a key."},
	{name: "paste69.anonymous_min_days", unit: unitDays, minimum: 1, maximum: daysAheadMax, text: "Retention period of large anonymous pastes."},
	{name: "paste69.anonymous_max_days", unit: unitDays, maximum: daysAheadMax, floor: func(s *Settings) int64 { return s.Paste69.AnonymousMinDays }, text: "Retention period of the smallest anonymous pastes."},
	{name: "paste69.key_min_days", unit: unitDays, minimum: 1, maximum: daysAheadMax, text: "Retention period of large pastes that are uploaded with a key."},
	{name: "paste69.key_max_days", unit: unitDays, maximum: daysAheadMax, floor: func(s *Settings) int64 { return s.Paste69.KeyMinDays }, text: "Retention period of the smallest pastes that are uploaded with a key."},
	{name: "paste69.retention_reference", unit: unitBytes, minimum: 1, maximum: storage.ContentMax, text: "Size at which a paste gets the minimum retention period. Smaller pastes are kept longer."},
	{name: "paste69.fetch_ports", maximum: fetchPortsMax, expected: "a list of at most 100 ports from 1 to 65535", text: "Ports that nodes may connect to when they fetch a URL."},
	{name: "paste69.fetch_deny", maximum: fetchDenyMax, expected: "a list of at most 1000 networks, such as 192.0.2.0/24", text: "Networks that nodes must not fetch URLs from. Private networks are always denied."},
	{name: "paste69.cors_origins", maximum: originsMax, text: "Origins that may send cross-origin requests (CORS) to Paste69. * allows all."},
	{name: "paste69.flush_millis", unit: unitMillis, minimum: 1, maximum: flushMillisMax, text: "How long view and click counts are buffered in memory. A crash loses the buffered counts."},
	{name: "paste69.flush_count", minimum: 1, maximum: flushCountMax, counts: "views and clicks", text: "Number of buffered views and clicks that triggers a write."},
	{name: "paste69.fetch_ports", wrong: func(s *Settings) string {
		for _, port := range s.Paste69.FetchPorts {
			if want := checkRange(port, 1, 65535); want != "" {
				return want
			}
		}
		return ""
	}},
	{name: "paste69.rates.key_requests_per_hour", maximum: rateMax, counts: "requests per hour", text: "Requests for a new key or a login link per hour from each client address. 0: no limit."},
	{name: "paste69.rates.key_requests_per_day_email", maximum: rateMax, counts: "requests per day", text: "Requests for a new key per day for each email address, and as many for a login link. 0: no limit."},
	{name: "paste69.rates.wrong_secrets_per_minute", maximum: rateMax, counts: "attempts per minute", text: "Failed attempts with passwords, delete keys and short codes per minute from each client address. 0: no limit."},
	{name: "paste69.rates.write_addr.per_second", maximum: rateMax, counts: "requests per second", text: "Writes per second from each client address without a key. 0: no limit."},
	{name: "paste69.rates.write_addr.burst", maximum: rateMax, floor: func(s *Settings) int64 { return s.Paste69.Rates.WriteAddr.burstMin() }, counts: "requests", text: "Maximum burst of writes from each client address without a key."},
	{name: "paste69.rates.write_key.per_second", maximum: rateMax, counts: "requests per second", text: "Writes per second for each key. 0: no limit."},
	{name: "paste69.rates.write_key.burst", maximum: rateMax, floor: func(s *Settings) int64 { return s.Paste69.Rates.WriteKey.burstMin() }, counts: "requests", text: "Maximum burst of writes for each key."},
	{name: "paste69.rates.read_addr.per_second", maximum: rateMax, counts: "requests per second", text: "Reads per second from each client address without a key. 0: no limit."},
	{name: "paste69.rates.read_addr.burst", maximum: rateMax, floor: func(s *Settings) int64 { return s.Paste69.Rates.ReadAddr.burstMin() }, counts: "requests", text: "Maximum burst of reads from each client address without a key."},
	{name: "paste69.rates.read_key.per_second", maximum: rateMax, counts: "requests per second", text: "Reads per second for each key. 0: no limit."},
	{name: "paste69.rates.read_key.burst", maximum: rateMax, floor: func(s *Settings) int64 { return s.Paste69.Rates.ReadKey.burstMin() }, counts: "requests", text: "Maximum burst of reads for each key."},
	{name: "paste69.retention_never", choices: []string{"key", "nobody", "anyone"}, text: "Who may create pastes that never expire: clients with a key, nobody, or anyone."},
	{name: "paste69.keys_mode", choices: keysModeChoices, wrong: checkKeysMode, text: "How a visitor gets a Paste69 key from POST /keys/request: closed refuses, mail sends a link to the visitor's address, log writes that link to the node's log, and open returns the key of a new account. mail needs a mail server."},
	{name: "paste69.fetch_deny", wrong: func(s *Settings) string {
		// Check only the length. The proposing node has parsed the IP prefixes; Apply must not depend on a
		// library's parser.
		bad := slices.ContainsFunc(s.Paste69.FetchDeny, func(p string) bool { return p == "" || len(p) > prefixMax })
		return requirementIfViolated(!bad, "prefixes of addresses, as 192.0.2.0/24")
	}},
	{name: "paste69.enabled", text: "Serve the Paste69 API and its pages."},
	{name: "paste69.anonymous_uploads", text: "Allow uploads without a key."},
	{name: "paste69.fetch_uploads", text: "Allow creating a paste from a URL, which the node then fetches."},
	{name: "paste69.fetch_titles", text: "Fetch the page title for new short links."},
	{name: "paste69.serve_html", text: "Render HTML pastes as web pages. Their scripts do not run."},
	{name: "paste69.plain_links", level: Level2, text: "Respond to a form upload to POST / with only the link, as 0x0.st does. The expires field is then in hours."},

	{
		name: "erasure_coding", choices: codingChoices, level: Level5,
		wrong: func(s *Settings) string {
			return requirementIfViolated(s.ErasureCoding == "" || s.ErasureCoding.IsValid(), formatAlternatives(codingChoices))
		},
		text: "Store content of 2 MiB and more as six shards instead of replicas, once it is a deletion grace period old. 4+2 takes 1.5 times its size and survives the loss of two shards; 3+3 takes twice its size and survives the loss of three.",
	},
	{
		name: "s3.encryption", choices: encryptionChoices, level: Level5,
		wrong: func(s *Settings) string {
			return requirementIfViolated(s.S3.Encryption == "" || s.S3.Encryption.IsOn(), formatAlternatives(encryptionChoices))
		},
		text: "Encrypt new S3 objects (SSE-S3): if requested by a header or by the bucket's default, or always. The cluster secret is then the key to these objects: without it, neither the nodes nor a backup can return them.",
	},
	{name: "keys_max", maximum: keysCeiling, level: Level6, counts: "keys", text: "Maximum number of valid keys per account in each API except JSONBin. The operator can create or import up to 5000 S3 keys regardless. 0: 25."},
	{name: "expiry_digest", level: Level7, text: "Email users about expiring uploads and keys, and about renewals that their balance will not cover. At least one node needs a mail server."},
	{name: "single_node_ok", level: Level6, text: "Suppress the health warning about a single replica while the cluster has only one member."},
	{name: "payment_url", maximum: urlMaxBytes, level: Level7, expected: "an http or https URL with no placeholder other than {account}, or empty", text: "The operator's payment page, to which the billing page and errors about a low balance link. The paying account's ID replaces {account}, or else is added as the parameter account."},
	{name: "terms_url", maximum: urlMaxBytes, level: Level7, expected: "an http or https URL, or empty", text: "The operator's terms of service, to which the sign-up form and the footer of the pages link."},
	{name: "email_login", choices: emailLoginChoices, level: Level7, wrong: checkEmailLogin, text: "Let visitors request a login link by email, which gives full access to the account with that address: login opens existing accounts, and signup also creates new ones. Needs a mail server. Invitations work regardless."},
	{name: "medium_blobs_on_drives", level: Level7, text: "On nodes with drives, move blobs above 64 KiB there in the background. Otherwise, those below 512 KiB stay in the data directory. Turning it off moves nothing back."},
	{name: "undo", level: Level7, text: "Let users undo deletions and overwrites for as long as deletion_grace_seconds keeps the bytes. It stores no additional content."},
	{name: "undo_records_max", maximum: undoRecordsCeiling, level: Level7, counts: "records", text: "Maximum number of deleted and overwritten items that undo remembers per account. Above it, the oldest are forgotten. A small quota lowers it. 0: 1000000, or enough for all that the account has owned."},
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

// SetSettings changes settings; applying it returns the new [Settings].
type SetSettings struct {
	Patch SettingsPatch `cbor:"1,keyasint"`
}

func (t *tx) setSettings(_ Header, c SetSettings) Settings {
	s := t.cache.settings.patched(c.Patch)
	if isKeysModeOfOtherLevel(s.Paste69.KeysMode, t.level()) {
		s.Paste69.KeysMode = "" // refused like any invalid value
	}
	table.AbortOnError(checkSettings(&s))
	if s.DeletionGraceSeconds != t.cache.settings.DeletionGraceSeconds {
		table.Put(t, singletonKey(singleReceiptsSince), t.now.Running)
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
		level = Level2 // logs below that level have neither field, not even an empty one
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
