package accounts

import (
	"fmt"
	"regexp"
	"strings"

	"ringbin/cluster"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Kinds of secrets that belong to no account.
const (
	KindAdminToken  KeyKind = "admin_token"
	KindBackupToken KeyKind = "backup_token"
)

// s3KeyForm matches a generated S3 access key id, a generated secret, or both as "ringbin key create" prints them.
var s3KeyForm = regexp.MustCompile(fmt.Sprintf(`^(?:%s[A-Z2-7]{%d}(?:[ :]\S+)?|[A-Za-z0-9]{%d})$`, s3IDPrefix, s3IDSymbols, s3SecretSymbols))

// KindOfSecret returns the kind of key that a secret looks like, or "". It does no lookup, so the result does not
// reveal whether the key exists. Both kinds of JSONBin key have the same form, and are reported as KindMasterKey.
func KindOfSecret(secret string) KeyKind {
	for prefix, kind := range map[string]KeyKind{
		secretForms[APIHashBin].prefix: KindHashBinKey, secretForms[APIPaste69].prefix: KindPaste69Key,
		secretForms[APIPasteWizard].prefix: KindToken, binKeyPrefix: KindMasterKey, secretForms[meta.APIUpload].prefix: KindUploadKey,
		cluster.AdminTokenPrefix: KindAdminToken, cluster.BackupTokenPrefix: KindBackupToken, paymentTokenForm.prefix: KindPaymentToken,
	} {
		if strings.HasPrefix(secret, prefix) {
			return kind
		}
	}
	if s3KeyForm.MatchString(secret) {
		return KindS3Key
	}
	return ""
}

// LooksLikeSecret reports whether a text has the form of a generated secret, rather than that of a key's id.
func LooksLikeSecret(text string) bool {
	kind := KindOfSecret(text)
	isBareID := kind == KindS3Key && len(text) == len(s3IDPrefix)+s3IDSymbols
	return kind != "" && !isBareID
}

// IsFullAccessKey reports whether a secret looks like a key of the kind [KindHashBinKey].
func IsFullAccessKey(secret string) bool {
	return strings.HasPrefix(secret, secretForms[APIHashBin].prefix)
}

// kindHelp has the name of each kind of secret in messages, and the command that creates it.
var kindHelp = map[KeyKind]struct{ name, command string }{
	KindHashBinKey:   {"a full-access (HashBin) key", "ringbin key create --api hashbin --name NAME"},
	KindUploadKey:    {"an upload-only key", "ringbin key create --api " + meta.APIUpload + " --name NAME"},
	KindPaste69Key:   {"a Paste69 key", "ringbin key create --api paste69 --name NAME"},
	KindMasterKey:    {"a JSONBin key", "ringbin key create --api jsonbin"},
	KindAccessKey:    {"a JSONBin access key", "ringbin key create --api " + APIJSONBinAccess + " --name NAME"},
	KindToken:        {"a PasteWizard token", "ringbin key create --api pastewizard"},
	KindS3Key:        {"an S3 access key", "ringbin key create --api s3 --name NAME"},
	KindAdminToken:   {"the admin token", "ringbin admin token --cluster-secret-file FILE"},
	KindPaymentToken: {"a payment token", "ringbin admin payment-token create NAME"},
	KindBackupToken:  {"the backup token", "ringbin backup token --cluster-secret-file FILE"},
}

// WrongKindAdvice tells the sender of a secret that looks like another kind than `want` how to get the right one. It
// returns "" if the secret has the right form, or no known form.
func WrongKindAdvice(want KeyKind, secret string) string {
	got := KindOfSecret(secret)
	switch {
	case got == "", got == want, got == KindMasterKey && want == KindAccessKey, got == KindHashBinKey && want == KindMasterKey:
		return ""
	case got == KindHashBinKey && (want == KindPaste69Key || want == KindToken):
		return fmt.Sprintf(`send %s as "Authorization: Bearer KEY", never in a URL. Elsewhere, %s is required. %s`,
			kindHelp[got].name, kindHelp[want].name, howToGet(want, got))
	}
	return fmt.Sprintf("this looks like %s, but %s is required. %s", kindHelp[got].name, kindHelp[want].name, howToGet(want, got))
}

// howToGet returns a way to a secret of the kind `want` that is open to a caller who has only one of the kind `got`.
func howToGet(want, got KeyKind) string {
	const forAccount = " --account EMAIL"
	command := kindHelp[want].command
	caution := ""
	if want == KindMasterKey {
		caution = "A new master key replaces the account's current one, which stops working. "
	}

	_, belongsToAccount := grants[want]
	switch {
	case !belongsToAccount:
		return "The operator gets it with: " + command
	case got == KindHashBinKey:
		return "Get it with: " + command
	case want == KindAccessKey: // the operator cannot create one
		return "A JSONBin master key also works, in X-Master-Key. " + howToGet(KindMasterKey, got)
	case got == KindAdminToken:
		return caution + "Get it with: " + command + forAccount
	case want == KindToken && got == KindPaste69Key:
		return "Log in with this key at /login and create one at /api_keys.php, or ask the operator to run: " + command + forAccount
	}
	return "This key cannot create one. " + caution + "Use the dashboard if /login offers you a login with full access, such as by email, or ask the operator to run: " +
		command + forAccount
}

// ExplainWrongKind adds [WrongKindAdvice] to the error with which a secret was refused. The message begins with
// `refusal`, the API's usual text for an invalid key. Other errors are returned unchanged.
func ExplainWrongKind(err error, refusal string, want KeyKind, secret string) error {
	if err == nil || storage.KindOf(err) != storage.KindUnauthenticated {
		return err
	}
	advice := WrongKindAdvice(want, secret)
	if advice == "" {
		return err
	}
	return &storage.Error{Op: "accounts.ExplainWrongKind", Kind: storage.KindUnauthenticated, Code: storage.CodeOf(err), Text: refusal + ": " + advice}
}
