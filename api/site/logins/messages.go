package logins

import (
	"errors"
	"fmt"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// codePlainHTTP is the error code for a site on plain HTTP, where browsers reject the login cookie.
const codePlainHTTP = "plain_http"

// messages maps login error codes to the texts that users see. The placeholder PROVIDER is replaced
// by the identity provider's name, and OTHERWISE by a sentence on how to log in without the provider.
var messages = map[string]string{
	errcode.ProviderDown:     "PROVIDER cannot be reached. Try again later. OTHERWISE",
	errcode.ProviderUnusable: "The response from PROVIDER is not valid. The operator can find the cause in the node's log. OTHERWISE",
	errcode.ProviderDenied:   "The login was cancelled, or PROVIDER denied it",
	errcode.LoginStale:       "This login attempt has expired, was already used, or was started in another browser or tab. Please log in again",

	errcode.NoProvider:      "Single sign-on is not configured for this login. OTHERWISE",
	errcode.RoleMissing:     "Your identity at PROVIDER does not have the required role. Contact its administrator",
	errcode.IdentityUnknown: "No account is connected to your identity at PROVIDER. Log in with a full-access key and connect it on the Account page, or ask the operator. Accounts are matched by email address only if PROVIDER has verified the address",
	errcode.IdentityRevoked: "Your identity at PROVIDER was disconnected from its account. Log in with a full-access key and connect it on the Account page",
	errcode.GroupFull:       "A group that follows one of your roles is full. Contact the operator",
	errcode.IdentityOther:   "The account with your email address is connected to another identity at PROVIDER. If the account is yours, log in with a full-access key and connect this identity on the Account page",
	errcode.IdentityTaken:   "Your identity at PROVIDER is connected to another account. Revoke it there first, on the Keys page",

	errcode.LoginLinkInvalid: "This link has expired, was already used, or was replaced by a newer one. Request another on the login page, or ask the operator for one",
	errcode.EmailLoginOff:    "Login by email is off on this server. Log in with a key, or ask the operator for a login link",
	errcode.SignupOff:        "No account has this email address, and sign-up is off on this server. Try another address, or ask the operator for an invitation",
	errcode.AccountUsesSSO:   "This account is managed by single sign-on, so a link cannot open it. Log in through the provider, or contact the operator",
	errcode.EmailUnverified:  "This account was created under an unverified address, so a link cannot open it. Contact the operator",
	errcode.EmailAmbiguous:   "An account has a similar address that differs in a non-ASCII letter. Enter the address exactly as it was registered, or contact the operator",
	errcode.MailFailed:       "The email could not be sent. Check the address, and try again later",

	errcode.AccountDisabled: "This account is disabled. Contact the operator",
	errcode.ScopeMissing:    "To connect PROVIDER, log in with a full-access key, or ask the operator for one",
	codePlainHTTP:           site.NeedsHTTPS,
}

// linkAllowances words the limits on requests for links, by the detail "scope" of their refusals.
var linkAllowances = map[string]string{"email": "per day for each email address", "ip": "per hour for each IP address"}

// explainLinkAllowance returns the message for a visitor who has requested too many links, or "" for other errors.
func explainLinkAllowance(err error) string {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || e.Code != errcode.RateLimited {
		return ""
	}

	scope, _ := e.Details["scope"].(string)
	period, isAllowance := linkAllowances[scope]
	if !isAllowance {
		return ""
	}
	return fmt.Sprintf("Too many links were requested: the limit is %v %s. Use the newest link in your mailbox, or try again later", e.Details["limit"], period)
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
