package operate

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node/health"
	"ringbin/storage/errcode"
)

// Limits of the checks of "ringbin doctor".
const (
	examineWithin   = 10 * time.Second
	driveTestWithin = 20 * time.Second // lets idle drives spin up
	clockOffMax     = 2 * time.Second  // tolerated clock skew, on top of latency and rounding to seconds
)

// healthQuery is a request for a node's health, with its time limit.
type healthQuery struct {
	path   string
	within time.Duration
}

// examined is the result of "ringbin doctor" for one node or for this machine.
type examined struct {
	Where    string           `json:"where"`
	Status   string           `json:"status"` // ok, degraded, unavailable, unreachable
	Findings []health.Finding `json:"findings"`
}

// withStatusOfFindings corrects the status that a node has reported, because it knows neither of the upgrade nor of this
// machine's checks.
func (e examined) withStatusOfFindings() examined {
	if e.Status == "ok" && len(e.Findings) > 0 {
		e.Status = "degraded"
	}
	return e
}

// DoctorCommand returns the command "doctor".
func DoctorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "doctor", Short: "Diagnose problems and suggest fixes", Args: cobra.NoArgs,
		Long: `Check nodes and report their problems, most severe first, each with its meaning and a
suggested fix. The exit code is 0 if there are no findings.

An admin port provides details, counts and times. A public URL provides only the reason
codes, but also shows whether links work through a proxy. After "ringbin login" at an
admin port, that port is the default. With --data-dir, the command also checks this
machine.

If any content is coded, a check at an admin port first tests the drives of all members,
which spins up idle ones. --cached and --ready skip that test, and so does a public URL.

At the admin port of a node that runs an earlier release, the command also reports what
to do before the upgrade. It needs the cluster secret to check the settings for that.`,
	}

	var admins []string
	var dir, caFile string
	var ready, single bool
	var freeFloor int64
	cmd.Flags().StringSliceVar(&admins, "admin-url", []string{"http://" + cli.DefaultAdmin}, "URLs of nodes' admin ports, or public ports")
	cmd.Flags().StringVar(&caFile, "ca-file", "", cli.CAFileUsage+"; default: the one that \"ringbin login\" stored for the URL")
	cmd.Flags().StringVar(&dir, "data-dir", "", "a local data directory to inspect")
	option.SizeVar(cmd.Flags(), &freeFloor, "free-floor-bytes", 0, "minimum free space for data-dir; default: that of the node's configuration")
	cmd.Flags().BoolVar(&ready, "ready", false, "fail only if a node is not ready; for container health checks")
	cmd.Flags().BoolVar(&single, "single-node", false, "accept that content has only one replica, and do not report single_copy")
	cached := addCachedFlag(cmd)
	cli.SetFlagGroup(cmd.Flags(), cli.GroupConnection, "admin-url", "ca-file")
	operator := &cli.ClientOptions{Cmd: cmd}
	operator.AddSecretFlags("for checking the settings before an upgrade")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !cmd.Flags().Changed("admin-url") && dir == "" {
			if urls := cli.SavedAdminURLs(); urls != nil {
				admins = urls
			}
		}

		query := newHealthQuery(*cached || ready)
		var all []examined
		for _, u := range admins {
			u = strings.TrimRight(u, "/")
			o := &cli.ClientOptions{Cmd: cmd, CAFile: cmp.Or(caFile, cli.SavedCAFile(u)), Timeout: query.within}
			c, err := o.ClientWithKey([]string{u}, "")
			if err != nil {
				return err
			}

			e := diagnoseNode(cmd.Context(), c, query, single)
			if !ready && e.Status != "unreachable" {
				e.Findings = addUpgradeFindings(cmd.Context(), c, operator, e.Findings)
			}
			all = append(all, e.withStatusOfFindings())
		}
		if dir != "" {
			if err := cli.UseOptionsOfDataDir(cmd, dir, "free-floor-bytes"); err != nil {
				return err
			}
			all = append(all, diagnoseDataDir(dir, freeFloor))
		}

		if err := cli.PrintResult(cmd, all, func(w io.Writer) { printDiagnoses(w, all) }); err != nil {
			return err
		}
		return findingsError(all, countFindings(all, ready))
	}
	return cmd
}

func newHealthQuery(isCached bool) healthQuery {
	if isCached {
		return healthQuery{"/healthz", examineWithin}
	}
	return healthQuery{"/healthz?test_drives=true", driveTestWithin} // public ports ignore the parameter
}

// countFindings counts all findings, or only those of the nodes that are not ready.
func countFindings(all []examined, onlyUnready bool) (found int) {
	for _, e := range all {
		if !onlyUnready || e.Status == "unavailable" || e.Status == "unreachable" {
			found += len(e.Findings)
		}
	}
	return found
}

// findingsError returns the error of a run with `found` findings, or nil if there are none.
func findingsError(all []examined, found int) error {
	hasSingleCopy := func(e examined) bool { return slices.ContainsFunc(e.Findings, isSingleCopy) }
	switch {
	case found == 0:
		return nil
	case found == 1 && slices.ContainsFunc(all, hasSingleCopy):
		return errors.New(`1 finding. If one replica is intended, pass --single-node, or on a single node run "ringbin settings set single_node_ok=true"`)
	}
	return errors.New(english.Plural(found, "finding", ""))
}

func isSingleCopy(f health.Finding) bool { return f.Code == health.CodeSingleCopy }

func printDiagnoses(w io.Writer, all []examined) {
	for _, e := range all {
		_, _ = fmt.Fprintf(w, "%s: %s\n", e.Where, e.Status)
		for _, f := range e.Findings {
			printFinding(w, f)
			for _, m := range f.Members {
				printReplacementAdvice(w, m)
			}
		}
	}

	if slices.ContainsFunc(all, func(e examined) bool { return len(e.Findings) > 0 }) {
		_, _ = fmt.Fprintf(w, "\n%s\n", cli.ManualLocationHint())
	}
}

func printFinding(w io.Writer, f health.Finding) {
	_, _ = fmt.Fprintf(w, "\n  %s", f.Code)
	if f.Count > 0 {
		_, _ = fmt.Fprintf(w, " (%d)", f.Count)
	}
	if f.Since != nil {
		_, _ = fmt.Fprintf(w, " since %s", f.Since.UTC().Format(time.RFC3339))
	}
	_, _ = fmt.Fprintf(w, ": %s\n    What it means: %s\n    What to do:    %s\n", f.Text, f.Meaning, f.Do)
}

// printReplacementAdvice prints how to replace a member that does not answer, if that is possible now.
func printReplacementAdvice(w io.Writer, m health.DownMember) {
	if advice := m.ReplacementAdvice(); advice != "" {
		_, _ = fmt.Fprintf(w, "\n%s\n", advice)
	}
}

// diagnoseNode queries the health of one node. If `single` is set, a single replica is not a problem.
func diagnoseNode(ctx context.Context, c *client.Client, query healthQuery, single bool) examined {
	u := c.URL()
	ctx, cancel := context.WithTimeout(ctx, query.within)
	defer cancel()

	found, err := fetchHealth(ctx, c, query.path)
	if err != nil {
		return examined{Where: u, Status: "unreachable", Findings: []health.Finding{connectionFinding(err)}}
	}

	if text := checkLinkOrigin(u, found.link); text != "" {
		found.Reasons = slices.DeleteFunc(found.Reasons, func(r health.Reason) bool { return r.Code == health.CodeLinks }) // this one has details
		found.Reasons = append(found.Reasons, health.Reason{Code: health.CodeLinks, Text: text})
	}

	e := examined{Where: u, Status: found.Status, Findings: health.Diagnose(found.Reasons)}
	if single && slices.ContainsFunc(e.Findings, isSingleCopy) {
		e.Findings = slices.DeleteFunc(e.Findings, isSingleCopy)
		if len(e.Findings) == 0 && e.Status == "degraded" {
			e.Status = "ok"
		}
	}

	if found.off != 0 {
		e.Findings = append(e.Findings, health.ClockFinding(found.off))
		health.SortFindings(e.Findings)
	}
	return e
}

// connectionFinding returns the finding for a node whose health could not be fetched. A node that fails the TLS
// handshake is running, so the advice must not be to start it.
func connectionFinding(err error) health.Finding {
	_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
	refused, responded := errors.AsType[*client.Error](err)
	wrongScheme := errors.Is(err, http.ErrSchemeMismatch) || responded && refused.Code() == errcode.HTTPSOnly

	f := health.UnreachableFinding(err)
	switch {
	case distrusted:
		f.Meaning = "A server responds at this address, but this machine does not trust its TLS certificate."
		f.Do = "Pass a self-signed certificate, or that of its authority, with --ca-file. Use a host name that the certificate lists, and renew it if it has expired."
	case wrongScheme:
		f.Meaning = "A server responds at this address, but the URL has the wrong scheme."
		f.Do = "Correct the scheme in --admin-url. The public port uses https:// if the node has a certificate, and the admin port uses http://."
	}
	return f
}

// checkLinkOrigin compares the scheme and host of a link that a node returned with those of the requested URL.
// It returns a description of the mismatch, or "" if there is none.
func checkLinkOrigin(asked, link string) string {
	site := func(text string) string {
		u, err := url.Parse(text)
		if err != nil || u.Host == "" {
			return ""
		}
		usualPort := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
		return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), usualPort)
	}
	from, to := site(asked), site(link)

	// An https link is fine for an http request: a node with --behind-tls returns https links even when
	// the request bypassed its TLS proxy.
	if to == "" || to == from || to == strings.Replace(from, "http://", "https://", 1) {
		return ""
	}
	return fmt.Sprintf("visitors of %s get links to %s", from, to)
}

// healthResponse is a node's health report, plus two values that are derived from the HTTP response headers.
type healthResponse struct {
	health.Health

	off  time.Duration // by how much the node's clock is ahead of this machine's; small differences count as 0
	link string        // the Content-Location header; empty from admin ports
}

// fetchHealth asks a node for its health, without retrying.
func fetchHealth(ctx context.Context, c *client.Client, path string) (h healthResponse, err error) {
	before := time.Now()
	resp, err := c.Probe(ctx, http.MethodGet, path)
	if err != nil {
		return h, err
	}
	took := time.Since(before)

	b, err := io.ReadAll(io.LimitReader(resp.Body, cli.ResponseMax))
	_ = resp.Body.Close() // it was only read
	if err != nil {
		return h, err
	}

	if h.Health, err = parseHealth(b); err != nil {
		resp.Body = io.NopCloser(bytes.NewReader(b))
		if refused := client.ReadError(resp); refused.Code() == errcode.HTTPSOnly {
			return h, refused
		}
		return h, err
	}

	if at, err := http.ParseTime(resp.Header.Get("Date")); err == nil {
		d := at.Sub(before)
		isAhead := d > clockOffMax+took
		isBehind := d < -(clockOffMax + time.Second)
		if isAhead || isBehind {
			h.off = d.Round(time.Second)
		}
	}

	h.link = resp.Header.Get("Content-Location")
	return h, nil
}

// parseHealth decodes a health report of the admin port or the public port. The public
// port sends only the codes of the reasons.
func parseHealth(b []byte) (health.Health, error) {
	var h health.Health
	if err := json.Unmarshal(b, &h); err == nil && h.Status != "" {
		return h, nil
	}

	var public struct {
		Status  string   `json:"status"`
		Ready   bool     `json:"ready"`
		Reasons []string `json:"reasons"`
	}
	if err := json.Unmarshal(b, &public); err != nil || public.Status == "" {
		return h, errors.New("the response is not a node's health report")
	}

	h = health.Health{Status: public.Status, Ready: public.Ready}
	for _, code := range public.Reasons {
		h.Reasons = append(h.Reasons, health.Reason{Code: code, Text: "the admin port has details"})
	}
	return h, nil
}

func diagnoseDataDir(dir string, freeFloor int64) examined {
	e := examined{Where: "this machine, " + dir, Status: "ok", Findings: []health.Finding{}}
	if found := health.CheckDataDir(dir, freeFloor); len(found) > 0 {
		e.Status = "degraded"
		e.Findings = found
	}
	return e
}
