package meta

// Paste69Settings are the settings of the Paste69 API.
type Paste69Settings struct {
	Enabled          bool `cbor:"1,keyasint" json:"enabled"`
	AnonymousUploads bool `cbor:"2,keyasint" json:"anonymous_uploads"`

	MaxUpload    int64 `cbor:"3,keyasint" json:"max_upload"`     // bytes of an anonymous paste
	MaxUploadKey int64 `cbor:"4,keyasint" json:"max_upload_key"` // bytes of a paste made with a key

	AnonymousMinDays   int64  `cbor:"5,keyasint" json:"anonymous_min_days"`
	AnonymousMaxDays   int64  `cbor:"6,keyasint" json:"anonymous_max_days"`
	KeyMinDays         int64  `cbor:"7,keyasint" json:"key_min_days"`
	KeyMaxDays         int64  `cbor:"8,keyasint" json:"key_max_days"`
	RetentionReference int64  `cbor:"9,keyasint" json:"retention_reference"` // content of this many bytes or more is kept for only the minimum number of days
	RetentionNever     string `cbor:"10,keyasint" json:"retention_never"`    // who may ask for no expiry: key, nobody, anyone

	KeysMode string `cbor:"11,keyasint" json:"keys_mode"` // how visitors get a key, such as [KeysModeMail]

	FetchUploads bool     `cbor:"12,keyasint" json:"fetch_uploads"`
	FetchTitles  bool     `cbor:"13,keyasint" json:"fetch_titles"`
	FetchPorts   []int64  `cbor:"14,keyasint" json:"fetch_ports"`
	FetchDeny    []string `cbor:"15,keyasint" json:"fetch_deny"` // IP prefixes from which a node never fetches a URL

	ServeHTML   bool     `cbor:"16,keyasint" json:"serve_html"`
	CORSOrigins []string `cbor:"17,keyasint" json:"cors_origins"`

	// Views and clicks are counted in memory. A node writes them after FlushMillis, or
	// as soon as there are FlushCount.
	FlushMillis int64 `cbor:"18,keyasint" json:"flush_millis"`
	FlushCount  int64 `cbor:"19,keyasint" json:"flush_count"`

	Rates Paste69Rates `cbor:"20,keyasint" json:"rates"`

	// PlainLinks makes the endpoint "POST /" reply to a multipart form upload with only the paste's URL,
	// as 0x0.st does. It is stored from the feature level Level2 on.
	PlainLinks bool `cbor:"21,keyasint,omitempty" json:"plain_links"`
}

// Paste69Rates are the rate limits of the Paste69 API. Each node counts separately.
type Paste69Rates struct {
	WriteAddr Rate `cbor:"1,keyasint" json:"write_addr"`
	WriteKey  Rate `cbor:"2,keyasint" json:"write_key"`
	ReadAddr  Rate `cbor:"3,keyasint" json:"read_addr"`
	ReadKey   Rate `cbor:"4,keyasint" json:"read_key"`

	KeyRequestsPerHour     int64 `cbor:"5,keyasint" json:"key_requests_per_hour"`      // limit for one client address; 0: no limit
	KeyRequestsPerDayEmail int64 `cbor:"6,keyasint" json:"key_requests_per_day_email"` // limit for one e-mail address; 0: no limit
	WrongSecretsPerMinute  int64 `cbor:"7,keyasint" json:"wrong_secrets_per_minute"`   // limit for one client address; 0: no limit
}

// Rate is a token bucket.
type Rate struct {
	PerSecond int64 `cbor:"1,keyasint" json:"per_second"` // 0: off
	Burst     int64 `cbor:"2,keyasint" json:"burst"`
}

// prefixMax is the maximum length, in bytes, of an IP prefix in CIDR notation.
const prefixMax = 64

// Paste69Patch changes the settings whose fields are not nil.
type Paste69Patch struct {
	Enabled          *bool `cbor:"1,keyasint,omitempty" json:"enabled,omitempty"`
	AnonymousUploads *bool `cbor:"2,keyasint,omitempty" json:"anonymous_uploads,omitempty"`

	MaxUpload    *int64 `cbor:"3,keyasint,omitempty" json:"max_upload,omitempty"`
	MaxUploadKey *int64 `cbor:"4,keyasint,omitempty" json:"max_upload_key,omitempty"`

	AnonymousMinDays   *int64  `cbor:"5,keyasint,omitempty" json:"anonymous_min_days,omitempty"`
	AnonymousMaxDays   *int64  `cbor:"6,keyasint,omitempty" json:"anonymous_max_days,omitempty"`
	KeyMinDays         *int64  `cbor:"7,keyasint,omitempty" json:"key_min_days,omitempty"`
	KeyMaxDays         *int64  `cbor:"8,keyasint,omitempty" json:"key_max_days,omitempty"`
	RetentionReference *int64  `cbor:"9,keyasint,omitempty" json:"retention_reference,omitempty"`
	RetentionNever     *string `cbor:"10,keyasint,omitempty" json:"retention_never,omitempty"`

	KeysMode *string `cbor:"11,keyasint,omitempty" json:"keys_mode,omitempty"`

	FetchUploads *bool     `cbor:"12,keyasint,omitempty" json:"fetch_uploads,omitempty"`
	FetchTitles  *bool     `cbor:"13,keyasint,omitempty" json:"fetch_titles,omitempty"`
	FetchPorts   *[]int64  `cbor:"14,keyasint,omitempty" json:"fetch_ports,omitempty"`
	FetchDeny    *[]string `cbor:"15,keyasint,omitempty" json:"fetch_deny,omitempty"`

	ServeHTML   *bool     `cbor:"16,keyasint,omitempty" json:"serve_html,omitempty"`
	CORSOrigins *[]string `cbor:"17,keyasint,omitempty" json:"cors_origins,omitempty"`

	FlushMillis *int64 `cbor:"18,keyasint,omitempty" json:"flush_millis,omitempty"`
	FlushCount  *int64 `cbor:"19,keyasint,omitempty" json:"flush_count,omitempty"`

	Rates *Paste69RatesPatch `cbor:"20,keyasint,omitempty" json:"rates,omitempty"`

	PlainLinks *bool `cbor:"21,keyasint,omitempty" json:"plain_links,omitempty"`
}

// Paste69RatesPatch changes the rates whose fields are not nil.
type Paste69RatesPatch struct {
	WriteAddr *Rate `cbor:"1,keyasint,omitempty" json:"write_addr,omitempty"`
	WriteKey  *Rate `cbor:"2,keyasint,omitempty" json:"write_key,omitempty"`
	ReadAddr  *Rate `cbor:"3,keyasint,omitempty" json:"read_addr,omitempty"`
	ReadKey   *Rate `cbor:"4,keyasint,omitempty" json:"read_key,omitempty"`

	KeyRequestsPerHour     *int64 `cbor:"5,keyasint,omitempty" json:"key_requests_per_hour,omitempty"`
	KeyRequestsPerDayEmail *int64 `cbor:"6,keyasint,omitempty" json:"key_requests_per_day_email,omitempty"`
	WrongSecretsPerMinute  *int64 `cbor:"7,keyasint,omitempty" json:"wrong_secrets_per_minute,omitempty"`
}
