package site

import "ringbin/node/service/accounts"

// DescribeKeyKind returns what a kind of key is for, in plain words, and the name of the API that takes it.
func DescribeKeyKind(kind accounts.KeyKind) (use, api string) {
	words := map[accounts.KeyKind][2]string{
		accounts.KindHashBinKey: {"full access", "HashBin"}, accounts.KindPaste69Key: {"pastes and links", "Paste69"},
		accounts.KindMasterKey: {"JSON master key", "JSONBin"}, accounts.KindAccessKey: {"JSON access key", "JSONBin"},
		accounts.KindToken: {"secret pastes", "PasteWizard"}, accounts.KindS3Key: {"buckets", "S3"}, accounts.KindLogin: {"login", ""},
		accounts.KindIdentity: {"login with full access", "OpenID Connect"}, accounts.KindLoginLink: {"login with full access", "one-time link"},
		accounts.KindUploadKey: {"upload only", "HashBin"},
	}[kind]
	return words[0], words[1]
}
