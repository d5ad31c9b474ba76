package minioentry

import (
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"ringbin/node/optionfile"
)

// secretsDir is where container engines mount secrets.
const secretsDir = "/run/secrets"

const (
	noConfigFile = "ringbin cannot read MinIO's configuration, which may ask for protections"
	noInterface  = "ringbin listens on the host in --address, not on a named interface"
	noKMS        = `ringbin has no KMS, and encrypts objects with its own secret after "ringbin settings set s3.encryption=always"`
	noRedundancy = "this image runs one node on one directory, without redundancy (for a cluster, see docs/start/cluster.md)"
	useOwnTLS    = "set RINGBIN_TLS_CERT and RINGBIN_TLS_KEY to files that the node's user can read"
)

// rule describes the variables whose names begin with MINIO_ and one of the prefixes.
type rule struct {
	prefixes string // separated by spaces
	why      string
	harmless func(value string) bool // for protections: the value asks for none; nil: isOff
}

func (r rule) matches(name string) bool {
	return slices.ContainsFunc(strings.Fields(r.prefixes), func(prefix string) bool { return strings.HasPrefix(name, "MINIO_"+prefix) })
}

var protections = []rule{
	{prefixes: "KMS_ SSE_", why: noKMS},
	{prefixes: "IDENTITY_", why: "ringbin's S3 API has no external identities, and its pages use the RINGBIN_OIDC_ options"},
	{prefixes: "POLICY_PLUGIN_ POLICY_OPA_ IAM_OPA_ IAM_JWKS_", why: "ringbin consults no external service, and has policies on keys and buckets"},
	{prefixes: "AUDIT_", why: "ringbin writes its audit log to the file in RINGBIN_AUDIT_LOG"},
	{prefixes: "WORM", why: "ringbin protects objects with the object lock of each bucket"},
	{prefixes: "API_ROOT_ACCESS", why: "the root key always works in this image", harmless: isOn},
	{prefixes: "DISTRIBUTED_ ERASURE_ ENDPOINTS ARGS ETCD_", why: noRedundancy},
	{prefixes: "STORAGE_CLASS_STANDARD STORAGE_CLASS_RRS", why: noRedundancy, harmless: func(v string) bool { return v == "EC:0" }},
	{prefixes: "CERT_PASSWD", why: "ringbin needs an unencrypted key in RINGBIN_TLS_KEY"},
	{prefixes: "INTERFACE", why: noInterface},
	{prefixes: "STS_DURATION BROWSER_SESSION_DURATION", why: "ringbin has its own lifetimes for logins and temporary credentials"},
	{prefixes: "BROWSER_HSTS_ BROWSER_CONTENT_SECURITY_POLICY BROWSER_REFERRER_POLICY", why: "ringbin's pages set their own security headers"},
}

// switches has, for the prefix of a feature's variables, the variable that turns the feature off. MinIO's plugins have none.
var switches = map[string]string{
	"MINIO_AUDIT_KAFKA_":     "MINIO_AUDIT_KAFKA_ENABLE",
	"MINIO_AUDIT_WEBHOOK_":   "MINIO_AUDIT_WEBHOOK_ENABLE",
	"MINIO_DISTRIBUTED_":     "MINIO_DISTRIBUTED_MODE_ENABLED",
	"MINIO_IDENTITY_LDAP_":   "MINIO_IDENTITY_LDAP_ENABLE",
	"MINIO_IDENTITY_OPENID_": "MINIO_IDENTITY_OPENID_ENABLE",
	"MINIO_IDENTITY_TLS_":    "MINIO_IDENTITY_TLS_ENABLE",
}

var hints = []rule{
	{prefixes: "REGION SITE_REGION", why: "it accepts every region"},
	{prefixes: "PROMETHEUS_", why: "its metrics are at /metrics on the address in RINGBIN_ADMIN"},
	{prefixes: "NOTIFY_", why: `it sends events only to webhooks that you register with "ringbin s3 target add"`},
	{prefixes: "SERVER_URL BROWSER_REDIRECT_URL", why: "links use the host of the request. Behind an HTTPS proxy, set RINGBIN_BEHIND_TLS=true"},
	{prefixes: "UID GID GROUPNAME", why: "choose the user with the container's own option"},
	{prefixes: "API_REQUESTS_", why: "use the setting concurrent_requests_key"},
	{prefixes: "FORCE_NEW_KEYS", why: "changed credentials always take effect"},
	{prefixes: "BUCKET DEFAULT_BUCKET", why: "MINIO_DEFAULT_BUCKETS creates buckets"},
}

// replacedOptions are ringbin's variables that a plan would override, and what takes their place.
var replacedOptions = map[string]string{ //nolint:gosec // these are names of variables, not their values
	"RINGBIN_DATA_DIR":         "server DIR",
	"RINGBIN_S3":               "--address",
	"RINGBIN_HTTP":             "--console-address",
	"RINGBIN_INIT_ACCESS_KEY":  "MINIO_ROOT_USER",
	"RINGBIN_INIT_SECRET":      "MINIO_ROOT_PASSWORD",
	"RINGBIN_INIT_SECRET_FILE": "MINIO_ROOT_PASSWORD_FILE",
	"RINGBIN_INIT_BUCKETS":     "MINIO_DEFAULT_BUCKETS",
	"RINGBIN_JOIN":             "ringbin's main image",
}

// ReplacementFor returns what takes the place of one of ringbin's variables, or "" if the variable works.
func ReplacementFor(variable string) string { return replacedOptions[variable] }

func isOn(value string) bool {
	return slices.Contains([]string{"on", "true", "yes", "1", "enabled"}, strings.ToLower(value))
}

func isOff(value string) bool {
	return slices.Contains([]string{"off", "false", "no", "0", "disabled"}, strings.ToLower(value))
}

// loadVariables reads the environment, and then MinIO's file of variables, which overrides it.
func (t *translation) loadVariables() {
	for _, entry := range t.Environ {
		name, value, _ := strings.Cut(entry, "=")
		t.env[name] = value
	}
	t.dropImageDefaults()

	file := t.take("MINIO_CONFIG_ENV_FILE")
	if file.Text == "" && t.exists(imageEnvFile) {
		file.Text = imageEnvFile
	}
	if file.Text == "" {
		return
	}

	for i, line := range strings.Split(t.readFile(file.Source, file.Text), "\n") {
		line = strings.TrimPrefix(strings.TrimSpace(line), "export ")
		name, value, isAssignment := strings.Cut(line, "=")
		name = strings.TrimSpace(name)
		switch {
		case line == "" || line[0] == '#':
		case !isAssignment:
			t.refuse("%s: line %d of %s is not NAME=VALUE", file.Source, i+1, file.Text)
		case strings.HasPrefix(name, "MINIO_"):
			t.env[name] = unquote(strings.TrimSpace(value))
		default:
			t.warn("%s: line %d of %s has no effect, because it sets no MINIO_ variable", file.Source, i+1, file.Text)
		}
	}
}

func unquote(text string) string {
	if len(text) > 1 && strings.ContainsAny(text[:1], `"'`) && strings.HasSuffix(text, text[:1]) {
		return text[1 : len(text)-1]
	}
	return text
}

// take returns a variable, or the content of the file that its _FILE form names, and marks both as understood.
func (t *translation) take(name string) Value {
	fileForm := name + "_FILE"
	t.used[name], t.used[fileForm] = true, true

	file := t.env[fileForm]
	if file == "" {
		return Value{t.env[name], name}
	}
	if !path.IsAbs(file) && !t.exists(file) {
		file = path.Join(secretsDir, file)
	}

	text := strings.TrimSpace(t.readFile(fileForm, file))
	if t.env[name] != "" && t.env[name] != text {
		t.warn("%s has no effect, because %s overrides it", name, fileForm)
	}
	return Value{text, fileForm}
}

func (t *translation) mountedSecret(name string) Value {
	file := path.Join(secretsDir, name)
	if !t.exists(file) {
		return Value{}
	}
	return Value{strings.TrimSpace(t.readFile(name, file)), file}
}

// readFile refuses a missing or empty file, because the default password would otherwise take its place.
func (t *translation) readFile(source, file string) string {
	raw, err := fs.ReadFile(t.Files, t.inFiles(file))
	if err != nil {
		t.refuse("%s: %w. Mount a file that this user can read", source, err)
		return ""
	}

	text, err := optionfile.Decode(raw)
	if err != nil {
		t.refuse("%s: %w", source, err)
	} else if strings.TrimSpace(text) == "" {
		t.refuse("%s: %s is empty", source, file)
	}
	return text
}

// checkOtherVariables only warns of unknown names, because applications often share a file of variables with MinIO.
func (t *translation) checkOtherVariables() {
	if file := path.Join(secretsDir, imageKMSFile); t.exists(file) {
		t.refuse("%s: %s. Remove the secret to start without it", file, noKMS)
	}

	for _, name := range slices.Sorted(maps.Keys(t.env)) {
		switch why := missingProtection(name, t.env[name]); {
		case t.used[name] || t.env[name] == "":
		case replacedOptions[name] != "":
			t.refuse("%s: not available in MinIO's place. Use %s", name, replacedOptions[name])
		case why != "" && !t.isSwitchedOff(name):
			t.refuse("%s: %s. Remove the variable to start without it", name, why)
		case strings.HasPrefix(name, "MINIO_"):
			t.warn("%s has no effect in ringbin%s", name, hintFor(name))
		}
	}
}

// missingProtection returns why ringbin cannot give the protection that a variable asks for, or "" if it asks for none.
func missingProtection(name, value string) string {
	if name == "MINIO_CONFIG" {
		return noConfigFile
	}

	for _, r := range protections {
		if r.harmless == nil {
			r.harmless = isOff
		}
		if r.matches(name) && !r.harmless(value) {
			return r.why
		}
	}
	return ""
}

// isSwitchedOff reports whether a variable belongs to a feature that another one turns off.
func (t *translation) isSwitchedOff(name string) bool {
	// This variable alone turns a provider on, so only the switch with exactly its suffix counts.
	if target, ok := strings.CutPrefix(name, "MINIO_IDENTITY_OPENID_CONFIG_URL"); ok {
		return isOff(t.env["MINIO_IDENTITY_OPENID_ENABLE"+target])
	}

	for prefix, mainSwitch := range switches {
		if setting, ok := strings.CutPrefix(name, prefix); ok {
			return isOff(t.switchValue(mainSwitch, setting))
		}
	}
	return false
}

// switchValue returns the value of the switch for a setting. A feature can have several targets, such as two webhooks,
// and the names of a target's switch and settings end in the same suffix.
func (t *translation) switchValue(mainSwitch, setting string) string {
	for i, letter := range setting {
		if value := t.env[mainSwitch+setting[i:]]; letter == '_' && value != "" {
			return value
		}
	}
	return t.env[mainSwitch]
}

func hintFor(name string) string {
	for _, r := range hints {
		if r.matches(name) {
			return ": " + r.why
		}
	}
	return ""
}
