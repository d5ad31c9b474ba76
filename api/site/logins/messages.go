package logins

import (
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/openid"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// codePlainHTTP is the error code for a site on plain HTTP, where browsers reject the login cookie.
const codePlainHTTP = "plain_http"

// messages maps login error codes to the texts that users see. The placeholder PROVIDER is replaced
// by the identity provider's name, and OTHERWISE by a sentence on how to log in without the provider.
var messages = map[string]string{
	openid.CodeDown:     "PROVIDER cannot be reached. Try again later. OTHERWISE",
	openid.CodeUnusable: "The response from PROVIDER is not valid. The operator can find the cause in the node's log. OTHERWISE",
	openid.CodeDenied:   "The login was cancelled, or PROVIDER denied it",
	openid.CodeStale:    "This login attempt has expired, was already used, or was started in another browser or tab. Please log in again",

	accounts.CodeNoProvider:  "Single sign-on is not configured for this login. OTHERWISE",
	accounts.CodeRoleMissing: "Your identity at PROVIDER does not have the required role. Contact its administrator",
	meta.CodeIdentityUnknown: "No account is connected to your identity at PROVIDER. Log in with a full-access key and connect it on the Account page, or ask the operator. Accounts are matched by email address only if PROVIDER has verified the address",
	meta.CodeIdentityRevoked: "Your identity at PROVIDER was disconnected from its account. Log in with a full-access key and connect it on the Account page",
	meta.CodeGroupFull:       "A group that follows one of your roles is full. Contact the operator",
	meta.CodeIdentityOther:   "The account with your email address is connected to another identity at PROVIDER. If the account is yours, log in with a full-access key and connect this identity on the Account page",
	meta.CodeIdentityTaken:   "Your identity at PROVIDER is connected to another account. Revoke it there first, on the Keys page",

	meta.CodeLinkInvalid:     "This link has expired, was already used, or was replaced by a newer one. Request another on the login page, or ask the operator for one",
	meta.CodeEmailLoginOff:   "Login by email is off on this server. Log in with a key, or ask the operator for a login link",
	meta.CodeSignUpOff:       "No account has this email address, and sign-up is off on this server. Try another address, or ask the operator for an invitation",
	meta.CodeAccountUsesSSO:  "This account is managed by single sign-on, so a link cannot open it. Log in through the provider, or contact the operator",
	meta.CodeEmailUnverified: "This account was created under an unverified address, so a link cannot open it. Contact the operator",
	meta.CodeEmailAmbiguous:  "An account has a similar address that differs in a non-ASCII letter. Enter the address exactly as it was registered, or contact the operator",
	errcode.MailFailed:       "The email could not be sent. Check the address, and try again later",

	"account_disabled": "This account is disabled. Contact the operator",
	"session_limit":    "You have reached the session limit. Log out of another session first",
	"scope_missing":    "To connect PROVIDER, log in with a full-access key, or ask the operator for one",
	codePlainHTTP:      site.NeedsHTTPS,
}

// explainLoginError returns the status and the message for an error of a login.
func explainLoginError(err error, purpose accounts.Purpose, provider string) (status int, message string) {
	status, message = forms.ExplainError(err)
	own, known := messages[storage.CodeOf(err)]
	if !known {
		return status, message
	}
	otherwise := "You can still log in with an API key"
	if purpose == accounts.AsOperator {
		otherwise = "You can still log in with the admin token"
	}
	return status, strings.NewReplacer("PROVIDER", provider, "OTHERWISE", otherwise).Replace(own)
}
