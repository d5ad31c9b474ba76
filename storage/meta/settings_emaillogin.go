package meta

// EmailLogin is a value of the setting email_login. In [Settings], "off" is stored as the empty value, which is also
// what settings from before it existed have.
type EmailLogin string

// The values of the setting email_login.
const (
	EmailLoginOff    EmailLogin = "off"
	EmailLoginOnly   EmailLogin = "login"
	EmailLoginSignUp EmailLogin = "signup" // login and sign-up
)

var emailLoginChoices = []string{string(EmailLoginOff), string(EmailLoginOnly), string(EmailLoginSignUp)}

// IsOn reports whether visitors can request a login link.
func (e EmailLogin) IsOn() bool { return e == EmailLoginOnly || e == EmailLoginSignUp }

// String returns the value as operators see it.
func (e EmailLogin) String() string {
	if e == "" {
		return string(EmailLoginOff)
	}
	return string(e)
}

// MarshalText returns the same text as [EmailLogin.String]. The stored form does not use it.
func (e EmailLogin) MarshalText() ([]byte, error) { return []byte(e.String()), nil }

func checkEmailLogin(s *Settings) string {
	return requirementIfViolated(s.EmailLogin == "" || s.EmailLogin.IsOn(), formatAlternatives(emailLoginChoices))
}
