package logins

import (
	"strings"

	"ringbin/api/site/forms"
	"ringbin/node/openid"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// codePlainHTTP is the error code for a site on plain HTTP, where browsers reject the login cookie.
const codePlainHTTP = "plain_http"

// messages maps login error codes to the texts that users see. The placeholder PROVIDER is replaced
// by the identity provider's name, and OTHERWISE by a sentence on how to log in without the provider.
var messages = map[string]string{
	openid.CodeDown:     "PROVIDER can't be reached. Try again later. OTHERWISE",
	openid.CodeUnusable: "The response from PROVIDER is not valid. The operator can find the cause in the node's log. OTHERWISE",
	openid.CodeDenied:   "PROVIDER has declined the login, or you have cancelled it",
	openid.CodeStale:    "This login was used already, took too long, or began in another browser or tab. Begin it again",

	accounts.CodeNoProvider:  "This login is not set up here. OTHERWISE",
	accounts.CodeRoleMissing: "PROVIDER does not give you the role that this login needs. Ask the people who manage PROVIDER",
	meta.CodeIdentityUnknown: "No account is connected with your login at PROVIDER. Log in with a key for full access and connect it on the page Account, or ask the operator. A mail address counts only if PROVIDER has verified it",
	meta.CodeIdentityRevoked: "Your login at PROVIDER was disconnected from its account. Log in with a key for full access and connect it on the page Account",
	meta.CodeIdentityOther:   "The account with your mail address belongs to another login at PROVIDER. If the account is yours, log in with a key for full access and connect this login on the page Account",
	meta.CodeIdentityTaken:   "Your login at PROVIDER is connected with another account. Revoke it there first, on the page Keys",

	"account_disabled": "This account is disabled. Ask the operator",
	"session_limit":    "You have as many logins as you may have: log out of one first",
	"scope_missing":    "Only a login with a key for full access can connect PROVIDER",
	codePlainHTTP:      "Browsers keep no login by plain HTTP. Open this site by HTTPS, or on the machine that it runs on",
}

// explainLoginError returns the status and the message for an error of a login.
func explainLoginError(err error, purpose accounts.Purpose, provider string) (status int, message string) {
	status, message = forms.ExplainError(err)
	own, known := messages[storage.CodeOf(err)]
	if !known {
		return status, message
	}
	otherwise := "Keys work as usual, also to log in"
	if purpose == accounts.AsOperator {
		otherwise = "The admin token works as usual"
	}
	return status, strings.NewReplacer("PROVIDER", provider, "OTHERWISE", otherwise).Replace(own)
}
