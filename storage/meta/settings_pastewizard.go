package meta

// PasteWizardSettings are the settings of the PasteWizard API.
type PasteWizardSettings struct {
	ContentMaxBytes  int64 `cbor:"1,keyasint" json:"content_max_bytes"`
	RateLimitDefault int64 `cbor:"2,keyasint" json:"rate_limit_default"` // requests a minute of a token that is made without a limit; 0: no limit
	ExpiredKeepDays  int64 `cbor:"3,keyasint" json:"expired_keep_days"`  // how long an expired paste is reported as expired, and not as unknown
	LogRetentionDays int64 `cbor:"4,keyasint" json:"log_retention_days"`

	BaseURL string `cbor:"5,keyasint" json:"base_url"` // beginning of the URLs in API responses; empty: the host of the request
	CORS    bool   `cbor:"6,keyasint" json:"cors"`
}

// PasteWizardPatch changes the settings whose fields are not nil.
type PasteWizardPatch struct {
	ContentMaxBytes  *int64 `cbor:"1,keyasint,omitempty" json:"content_max_bytes,omitempty"`
	RateLimitDefault *int64 `cbor:"2,keyasint,omitempty" json:"rate_limit_default,omitempty"`
	ExpiredKeepDays  *int64 `cbor:"3,keyasint,omitempty" json:"expired_keep_days,omitempty"`
	LogRetentionDays *int64 `cbor:"4,keyasint,omitempty" json:"log_retention_days,omitempty"`

	BaseURL *string `cbor:"5,keyasint,omitempty" json:"base_url,omitempty"`
	CORS    *bool   `cbor:"6,keyasint,omitempty" json:"cors,omitempty"`
}
