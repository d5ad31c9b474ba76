package site

import (
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// KeyDeliveryMode returns how a visitor who requests an API key receives it: "email", "log", "open", or "closed" if
// the server takes no requests.
func KeyDeliveryMode(cfg node.Config, settings meta.Settings) string {
	if settings.Paste69.KeysMode == meta.KeysModeOff {
		return "closed"
	}
	if cfg.SMTP.Host != "" {
		return "email"
	}
	return settings.Paste69.KeysMode
}

// DescribeKeyKind returns what a kind of key is for, in plain words, and the name of the API that takes it.
func DescribeKeyKind(kind accounts.KeyKind) (use, api string) {
	words := map[accounts.KeyKind][2]string{
		accounts.KindHashBinKey: {"full access", "HashBin"}, accounts.KindPaste69Key: {"pastes and links", "Paste69"},
		accounts.KindMasterKey: {"JSON master key", "JSONBin"}, accounts.KindAccessKey: {"JSON access key", "JSONBin"},
		accounts.KindToken: {"secret pastes", "PasteWizard"}, accounts.KindS3Key: {"buckets", "S3"}, accounts.KindLogin: {"login", ""},
		accounts.KindIdentity: {"login with full access", "OpenID Connect"}, accounts.KindLoginLink: {"login with full access", "one-time link"},
	}[kind]
	return words[0], words[1]
}
