package meta

import (
	"errors"

	"ringbin/storage"
	"ringbin/storage/table"
)

// ReleasedSettings returns the settings of a cluster that stores none: the
// defaults of the first released version. Nodes of that version have their own
// copy of these values, so nothing here may ever change. New defaults go into
// [NewClusterSettings].
func ReleasedSettings() Settings {
	return Settings{
		MaxUploadBytes:   5 << 30,
		PriceCentsPerGiB: 3,
		RateIPPerMinute:  6000,
		AdminAPI:         true,
		Copies:           3,

		DeletionGraceSeconds: 24 * 60 * 60,

		Paste69: ReleasedPaste69(),

		JSONBin: ReleasedJSONBin(),

		PasteWizard: ReleasedPasteWizard(),
	}
}

// ReleasedPaste69 returns the first release's defaults for the Paste69 API. They apply if no settings are stored.
func ReleasedPaste69() Paste69Settings {
	return Paste69Settings{
		Enabled:          true,
		AnonymousUploads: true,

		MaxUpload:    64 << 20,
		MaxUploadKey: 256 << 20,

		AnonymousMinDays:   7,
		AnonymousMaxDays:   128,
		KeyMinDays:         30,
		KeyMaxDays:         730,
		RetentionReference: 64 << 20,
		RetentionNever:     "key",

		KeysMode: "closed",

		FetchPorts: []int64{80, 443},
		FetchDeny:  []string{},

		CORSOrigins: []string{"*"},

		FlushMillis: 1000,
		FlushCount:  1000,

		Rates: Paste69Rates{
			WriteAddr: Rate{PerSecond: 10, Burst: 50},
			WriteKey:  Rate{PerSecond: 50, Burst: 200},
			ReadAddr:  Rate{PerSecond: 100, Burst: 400},
			ReadKey:   Rate{PerSecond: 200, Burst: 800},

			KeyRequestsPerHour:     20,
			KeyRequestsPerDayEmail: 5,
			WrongSecretsPerMinute:  60,
		},
	}
}

// ReleasedJSONBin returns the first release's defaults for the JSONBin API. They apply if no settings are stored.
func ReleasedJSONBin() JSONBinSettings {
	return JSONBinSettings{
		AccessKeysMax: 3,

		NameMax:    32,
		BinNameMax: 128,

		VersionsMax:    1000,
		RecordMaxBytes: 10 << 20,
		XLMaxBytes:     10 << 20,
		SchemaMaxBytes: 256 << 10,
		PageSize:       10,

		Versioning:   true,
		PublicUpdate: true,

		PricingURL: "https://jsonbin.io/pricing",
		UpgradeURL: "http://api.jsonbin.io/pricing",

		LogRetentionDays: 30,
	}
}

// ReleasedPasteWizard returns the first release's defaults for the PasteWizard API. They apply
// if no settings are stored.
func ReleasedPasteWizard() PasteWizardSettings {
	return PasteWizardSettings{ContentMaxBytes: 10 << 20, RateLimitDefault: 60, ExpiredKeepDays: 30, LogRetentionDays: 30, CORS: true}
}

// Default quotas of a new cluster. They limit unpaid content, so that most disk space is left for paid
// content.
const (
	unpaidShare     = 10        // 1/unpaidShare of the disk: quota of all anonymous uploads together, and of each account's unpaid content
	freeQuotaMax    = 10 << 30  // bytes
	dailyShare      = 100       // 1/dailyShare of the disk: quota of one client address in a day
	dailyMax        = 1 << 30   // bytes
	volumeIfUnknown = 100 << 30 // bytes
)

// NewClusterSettings returns the settings of a new cluster that starts at a given
// feature level. The leader stores them before the first ring. To change a default,
// change it here; existing clusters keep theirs. Settings that were introduced at a
// higher level are not set.
//
// volumeBytes is the size of the smallest disk volume among the members; 0: unknown.
// With up to three members each of them has a copy of everything, so the smallest
// volume limits the whole cluster.
func NewClusterSettings(at Level, volumeBytes int64) Settings {
	s := ReleasedSettings()
	if at < Level2 {
		return s
	}
	if volumeBytes <= 0 {
		volumeBytes = volumeIfUnknown
	}
	s.AnonymousQuotaBytes = volumeBytes / unpaidShare
	s.FreeQuotaBytes = min(volumeBytes/unpaidShare, freeQuotaMax)
	s.AnonymousDailyBytes = min(volumeBytes/dailyShare, dailyMax)
	s.ConcurrentKey, s.ConcurrentIP = 256, 64
	s.S3.UploadDays = uploadDaysDefault
	if at >= Level3 {
		s.ClockProofSeconds = clockProofDefault
	}
	s.Undo = at >= Level7
	s.MediumBlobsOnDrives = at >= Level7
	return s
}

// Patch converts s to a patch, so that a SetSettings command can store s. Settings that were added after the first
// release are left out if they are zero.
func (s Settings) Patch() (p SettingsPatch) {
	copyViaCBOR(s, &p)
	return p
}

// patched returns a copy of the settings with a patch applied. The copy shares no memory with s.
func (s Settings) patched(p SettingsPatch) (changed Settings) {
	copyViaCBOR(s, &changed)
	copyViaCBOR(p, &changed)
	if changed.ErasureCoding.String() == storage.Replicated.String() {
		changed.ErasureCoding = ""
	}
	if changed.EmailLogin == EmailLoginOff {
		changed.EmailLogin = ""
	}
	if changed.S3.Encryption == EncryptionOff {
		changed.S3.Encryption = ""
	}
	return changed
}

// copyViaCBOR copies the fields that are set in `from` into `to`, through CBOR. This works because
// [Settings] and [SettingsPatch] have the same fields under the same CBOR numbers.
func copyViaCBOR(from, to any) {
	b, err := table.Marshal(from)
	if err = errors.Join(err, table.Unmarshal(b, to)); err != nil {
		panic(err) // cannot happen: a test covers all fields
	}
}

// withDefaults fills the settings that are missing in s with the defaults of the first release. It
// reports whether s was complete already. `stored` is false if the state has no settings.
func withDefaults(s Settings, stored bool) (Settings, bool) {
	released := ReleasedSettings()
	if !stored {
		return released, false
	}
	whole := true
	if s.DeletionGraceSeconds == 0 {
		s.DeletionGraceSeconds, whole = released.DeletionGraceSeconds, false
	}
	if s.Paste69.FlushCount == 0 {
		s.Paste69, whole = released.Paste69, false
	}
	if s.JSONBin.PageSize == 0 {
		s.JSONBin, whole = released.JSONBin, false
	}
	if s.PasteWizard.ContentMaxBytes == 0 {
		s.PasteWizard, whole = released.PasteWizard, false
	}
	return s, whole
}
