package cli

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/oldnodes"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// PrintErrorLine prints an error as one line, after the program's name.
func PrintErrorLine(w io.Writer, err error) {
	_, _ = fmt.Fprintln(w, "ringbin: "+ErrorLineFor(w, err)) // an error here can't be reported anywhere
}

// ErrorLine returns an error as one line. If the error has a text for users, it returns
// that text.
func ErrorLine(err error) string {
	text := err.Error()
	if e, ok := errors.AsType[*storage.Error](err); ok {
		switch {
		case e.Text != "" && e.Err != nil:
			text = e.Text + ": " + RootCauseMessage(e.Err)
		case e.Text != "":
			text = e.Text
		case e.Field != "" && e.Details[e.Field] != nil:
			text = fmt.Sprintf("%s: %v", e.Field, e.Details[e.Field])
		}
	}

	line := ""
	for part := range strings.Lines(text) {
		part = strings.Join(strings.Fields(part), " ")
		switch {
		case part == "":
		case line == "":
			line = part
		case strings.HasSuffix(line, "?"):
			line += " " + part
		default:
			line += "; " + part
		}
	}
	return line
}

// RootCauseMessage returns the message of the innermost error.
func RootCauseMessage(err error) string {
	for {
		next := errors.Unwrap(err)
		if next == nil {
			return err.Error()
		}
		err = next
	}
}

// ExplainError adds the cause and the next step to the error of a command that was run with the given arguments.
func ExplainError(cmd *cobra.Command, args []string, err error) error {
	isOfWrongServer := mayBeWrongServer(err)
	err = explainSecretMismatch(cmd, err)
	err = AddAdviceToError(err)
	if isOfWrongServer && variableOverridesConfigURL(cmd) {
		err = fmt.Errorf("%w. The URL is from %s, which overrides --config: unset it to reach the node of that file", err, EnvName("url"))
	}
	err = adviseForContainer(cmd, err)
	err = explainFileError(err)
	err = explainRootInContainer(cmd, args, err)
	return nameContainerUser(cmd, err)
}

// mayBeWrongServer reports whether a server was not reached, has refused the credential, or lacks the route.
func mayBeWrongServer(err error) bool {
	_, isUnreached := errors.AsType[*url.Error](err)
	e, responded := errors.AsType[*client.Error](err)
	return isUnreached || responded && (e.Status == http.StatusUnauthorized || e.NoRoute())
}

// variableOverridesConfigURL reports whether a command uses the URL of the environment, although --config has one.
func variableOverridesConfigURL(cmd *cobra.Command) bool {
	config, _ := GivenConfig(cmd)
	namesNode := config.Options["data-dir"] != nil || config.Options["url"] != nil
	variable := os.Getenv(EnvName("url"))
	return namesNode && !config.isURLTyped && variable != "" && strings.Join(listOption(cmd, "url"), ",") == variable
}

// explainSecretMismatch explains an HTTP 401. If the rejected token was derived from a cluster secret, it
// returns an error that says that the secret is wrong. It returns other errors unchanged.
func explainSecretMismatch(cmd *cobra.Command, err error) error {
	value := func(flag string) string {
		s, _ := cmd.Flags().GetString(flag) // "" for a command without the option
		return s
	}

	source := value("cluster-secret-file")
	if value("cluster-secret") != "" {
		source = EnvName("cluster-secret")
	}
	hasToken := value("admin-token")+value("admin-token-file") != ""
	usedSecret := source != "" && !hasToken

	e, responded := errors.AsType[*client.Error](err)
	isRejected := responded && e.Status == http.StatusUnauthorized && strings.HasPrefix(e.Path, "/api/admin/")
	if !isRejected || !usedSecret {
		return err
	}
	return exitcode.Attach(exitcode.Denied, fmt.Errorf("the secret in %s is not that of the cluster at %s (401): "+
		"give --cluster-secret-file with the file that its nodes use, or --url of the cluster that has this secret", source, e.Node))
}

// sitePath matches the APIs of accounts, operators and pastes, which an S3 port takes for buckets.
var sitePath = regexp.MustCompile(`^/(api/|[pu]($|[/?]))`)

// AddAdviceToError adds the cause and the next step to an error about TLS, the wrong port, an old node or
// the balance. It returns other errors unchanged.
func AddAdviceToError(err error) error {
	var at string // the URL of the node without the path
	if e, ok := errors.AsType[*url.Error](err); ok {
		if u, parseErr := url.Parse(e.URL); parseErr == nil {
			at = u.Scheme + "://" + u.Host
		}
	}

	e, responded := errors.AsType[*client.Error](err)
	switch {
	case responded && e.Code() == errcode.HTTPSOnly:
		return exitcode.Usagef("%s requires HTTPS, but the URL is plain HTTP: give --url %s", e.Node, strings.Replace(e.Node, "http:", "https:", 1))
	case responded && e.NoRoute() && !strings.HasPrefix(e.Path, "/api/admin/"):
		return fmt.Errorf(`%w. %s may be an admin port: give the node's public port with --url or "ringbin login"`, err, e.Node)
	case responded && e.FromS3() && sitePath.MatchString(e.Path):
		return fmt.Errorf(`%w. %s is an S3 port: give the port of the node's site, such as 8080, or 9001 in the MinIO image`, err, e.Node)
	case responded && oldnodes.AdviceFor(e) != "":
		return fmt.Errorf("%w. %s", err, oldnodes.AdviceFor(e))
	case responded && e.Code() == errcode.InsufficientBalance && e.Detail("payment_url") != nil: // the message includes the details
		return fmt.Errorf("%w. Add funds at that URL", err)
	case responded && e.Code() == errcode.InsufficientBalance:
		return fmt.Errorf(`%w. Ask the operator to add credit with "ringbin account deposit"`, err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return exitcode.Usagef("%s serves plain HTTP, but the URL is HTTPS: give --url %s", at, strings.Replace(at, "https:", "http:", 1))
	}

	if distrusted, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		next := ""
		if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
			next = ". If this is your node, give its certificate, or that of the authority that signed it, with --ca-file FILE"
		}
		if other, ok := errors.AsType[x509.HostnameError](err); ok && len(other.Certificate.DNSNames) > 0 {
			name := strings.Replace(other.Certificate.DNSNames[0], "*", "HOST", 1)
			if u, parseErr := url.Parse(at); parseErr == nil && u.Port() != "" {
				name += ":" + u.Port()
			}
			next = ". Give a URL with a name of the certificate, such as --url https://" + name
		}
		return exitcode.Attach(exitcode.Denied, fmt.Errorf("%s: %w%s", at, distrusted, next))
	}
	return err
}

// HasStatus reports whether err is a response with the given HTTP status.
func HasStatus(err error, status int) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Status == status
}
