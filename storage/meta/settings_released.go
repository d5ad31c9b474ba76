package meta

// These are the defaults of 0.1.0. Its clusters stored no settings, or only some, and the log of every cluster begins
// without any. Apply decides those entries by these values, so nothing here may ever change.

// ReleasedSettings returns the settings of a cluster that stores none. New defaults go into [NewClusterSettings].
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
