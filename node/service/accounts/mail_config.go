package accounts

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	netmail "net/mail"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// How the connection to the mail server is protected.
const (
	tlsStart    = "starttls"
	tlsImplicit = "tls"
	tlsNone     = "none"
)

// The ports of SMTP (RFC 8314).
const (
	portRelay       = 25
	portImplicitTLS = 465
	portSubmission  = 587
	smtpPortMax     = 65535
)

var defaultPorts = map[string]int{tlsStart: portSubmission, tlsImplicit: portImplicitTLS, tlsNone: portRelay}

// SMTPConfig is the mail server through which users get one-time links and warnings. If Host is
// empty, the node sends no mail.
type SMTPConfig struct {
	Host           string // it may end in ":PORT"
	Port           int    // 0: the default for the TLS mode: 587 (starttls), 465 (tls) or 25 (none)
	User, Password string
	PasswordFile   string // the file that Password came from; the node checks who can read it
	From           string // sender address
	TLS            string // starttls, tls or none; empty: tls on port 465, and otherwise starttls
}

// Fault returns the name of the first invalid option and a description of valid values,
// or two empty strings.
func (c SMTPConfig) Fault() (field, want string) {
	_, err := netmail.ParseAddress(c.From)
	switch {
	case c.Host == "":
		return "", ""
	case err != nil:
		return "smtp-from", `the sender's address, such as bin@example.org or "Example, Inc." <bin@example.org>`
	case c.Port < 0 || c.Port > smtpPortMax:
		return "smtp-port", "0 to 65535"
	case !slices.Contains([]string{"", tlsStart, tlsImplicit, tlsNone}, c.TLS):
		return "smtp-tls", "starttls, tls or none"
	}
	return "", ""
}

// CheckCombination returns an error if valid options do not work together. Unlike a [SMTPConfig.Fault], that keeps no
// node from starting, because its data must not become unavailable over a mistake in its mail.
func (c SMTPConfig) CheckCombination() error {
	if c.Host == "" {
		return nil
	}

	host, port := c.splitHost()
	_, _, err := net.SplitHostPort(host + ":25")
	if err != nil || strings.ContainsAny(host, "/@ ") {
		return errors.New("smtp-host: expected HOST, HOST:PORT or [IPV6]:PORT")
	}
	if port != 0 && c.Port != 0 && port != c.Port {
		return fmt.Errorf("smtp-host has the port %d, but smtp-port is %d: remove one of them", port, c.Port)
	}

	c = c.withDefaults()
	beginsInPlainText := c.Port == portRelay || c.Port == portSubmission
	hasPassword := c.Password != "" || c.PasswordFile != ""
	switch {
	case c.Port == portImplicitTLS && c.TLS != tlsImplicit:
		return fmt.Errorf(`smtp-tls: port %d expects TLS from the first byte: set smtp-tls to "tls", or choose another smtp-port`, c.Port)
	case beginsInPlainText && c.TLS == tlsImplicit:
		return fmt.Errorf(`smtp-tls: port %d does not begin with TLS: set smtp-tls to "starttls", or choose another smtp-port`, c.Port)
	case c.User == "" && hasPassword:
		return errors.New("smtp-user: required with an SMTP password")
	case c.User != "" && c.Password == "":
		return errors.New("smtp-user: needs a password: put it into smtp-password-file or RINGBIN_SMTP_PASSWORD, or remove smtp-user")
	case c.User != "" && !c.protectsPassword():
		return errors.New(`smtp-tls: "none" would expose the password to the network: set smtp-tls to "starttls" or "tls", or remove smtp-user and its password`)
	}
	return nil
}

// splitHost returns Host without its port, and that port or 0. An IPv6 address keeps its brackets.
func (c SMTPConfig) splitHost() (host string, port int) {
	_, digits, err := net.SplitHostPort(c.Host)
	if err != nil {
		return c.Host, 0
	}
	number, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return c.Host, 0
	}
	return strings.TrimSuffix(c.Host, ":"+digits), int(number)
}

// withDefaults returns a copy with a port and a TLS mode, whose Host is only a name or an IP address.
func (c SMTPConfig) withDefaults() SMTPConfig {
	host, port := c.splitHost()
	c.Host = strings.Trim(host, "[]")
	c.Port = cmp.Or(c.Port, port)

	if c.Port == portImplicitTLS {
		c.TLS = cmp.Or(c.TLS, tlsImplicit)
	}
	c.TLS = cmp.Or(c.TLS, tlsStart)
	c.Port = cmp.Or(c.Port, defaultPorts[c.TLS])
	return c
}

// protectsPassword reports whether the connection is encrypted or stays on this machine. It needs [SMTPConfig.withDefaults].
func (c SMTPConfig) protectsPassword() bool {
	addr, err := netip.ParseAddr(c.Host)
	isLoopback := strings.EqualFold(c.Host, "localhost") || err == nil && addr.IsLoopback()
	return c.TLS != tlsNone || isLoopback
}
