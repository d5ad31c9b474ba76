package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringbin/api"
	"ringbin/api/client"
	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/node/standby"
	"ringbin/storage/meta"
)

// pastSource has the options with which a command reads from a backup instead of from a server.
type pastSource struct {
	backup.PastOptions

	o          *clientOptions
	as, prefix string
	ownFlags   []string // those that need --from-backup
}

func addPastFlags(o *clientOptions) *pastSource {
	s := addFromBackupFlags(o)
	s.addFlag(&s.At, "at", atUsage+"; default: latest")
	return s
}

func addFromBackupFlags(o *clientOptions) *pastSource {
	s, f := &pastSource{o: o}, o.cmd.Flags()
	f.StringVar(&s.Dir, "from-backup", "", "read from the backup in this directory or at s3:https://HOST/BUCKET/PREFIX, or from the former state in a standby's data directory")
	ignoreEnvironment(f, "from-backup")
	addBackupAccessFlags(f, &s.Access)
	addDecisionFlag(o.cmd, &s.AllowLostHistory, lostHistoryFlag, "with --from-backup: "+lostHistoryUsage)
	s.ownFlags = append(s.ownFlags, lostHistoryFlag)
	return s
}

func (s *pastSource) addFlag(value *string, name, usage string) {
	s.o.cmd.Flags().StringVar(value, name, "", "with --from-backup: "+usage)
	ignoreEnvironment(s.o.cmd.Flags(), name)
	s.ownFlags = append(s.ownFlags, name)
}

// isChosen reports whether the command reads from a backup, and refuses the options that would otherwise be ignored.
func (s *pastSource) isChosen() (bool, error) {
	f := s.o.cmd.Flags()
	for _, name := range s.ownFlags {
		if f.Changed(name) && !f.Changed("from-backup") {
			return false, exitcode.Usagef("%s: needs --from-backup", name)
		}
	}
	return f.Changed("from-backup"), refuseEmptyAt(s.o.cmd)
}

// pastNode is a temporary node, with a new key of the account that is read.
type pastNode struct {
	backup.Point

	service       *node.Service
	client        *client.Client // without a key
	account       string
	keyID, secret string
	references    map[string]string // of the account's payments, by ledger entry
}

func (n pastNode) source() transfer.Source {
	return transfer.Source{Client: n.client, AccessKey: n.keyID, Secret: n.secret}
}

// describeOmitted returns a line for each member of a bucket, its policy, and each rule that this node has disabled.
func describeOmitted(ctx context.Context, n pastNode, bucket string) (lines []string, err error) {
	operator := accounts.Caller{Operator: true}
	people, err := n.service.Objects.People(ctx, operator, bucket)
	if err != nil {
		return nil, err
	}
	for _, p := range people {
		if p.Role != objects.RoleOwner && p.Role != objects.RolePolicy {
			lines = append(lines, fmt.Sprintf("the member %s (%s)", p.Who(), p.Role))
		}
	}
	_, policy, err := n.service.Objects.PolicyOf(ctx, operator, bucket)
	var compact bytes.Buffer
	if json.Compact(&compact, policy) == nil {
		lines = append(lines, "the policy "+compact.String())
	}
	for _, c := range n.Corrections {
		if c.DisablesRule && c.ID == bucket {
			const form = "the lifecycle rule %q enabled; it is shown as Disabled below, because it could expire the recovered objects"
			lines = append(lines, fmt.Sprintf(form, c.RuleID))
		}
	}
	return lines, err
}

// withNode serves the chosen moment during the call of `use`.
func (s *pastSource) withNode(key accounts.NewKey, use func(context.Context, pastNode) error) error {
	cmd := s.o.cmd
	s.At, s.Secret, s.SecretFile, s.Logger = cmp.Or(s.At, backup.Latest), []byte(s.o.secret), s.o.secretFile, offlineLogger(cmd)
	cfg := node.Config{Secret: s.Secret, SecretFile: s.SecretFile}
	if s.o.secret+s.o.secretFile == "" {
		cfg.Secret = []byte(cluster.NewSecret())
	}
	withPast := backup.WithPast
	if datadir.PeekIdentity(s.Dir).Format == datadir.FormatStandby {
		withPast = standby.WithFormer
	}
	return withPast(exitIfFull(cmd.Context()), s.PastOptions, func(ctx context.Context, past *backup.Past) (err error) {
		s.announce(past)
		pass := privatePass(rand.Text())
		n, err := node.OpenPast(ctx, cfg, past, func(s *node.Service) node.Handlers { return node.Handlers{Public: pass.guard(api.New(s).Public)} })
		if err != nil {
			return err
		}
		defer func() {
			ended, cancel := context.WithCancel(ctx)
			cancel()
			_ = n.Close(ended) // its directory is deleted next
		}()
		if err := n.WaitReady(ctx); err != nil {
			return err
		}
		key.Name = "Reading a backup"
		made, secret, err := n.Service().Accounts.CreateKey(ctx, accounts.Caller{Operator: true}, past.Account, key)
		if err != nil {
			return err
		}
		c, err := client.New([]string{"http://" + n.Addresses().HTTP}, "", s.o.timeout)
		if err != nil {
			return err
		}
		c = c.Through(func(next http.RoundTripper) http.RoundTripper { return pastTransport{next, pass, s.AllowLostSecret} })
		return use(ctx, pastNode{past.Point, n.Service(), c, past.Account, made.ID, secret, past.PaymentReferences})
	})
}

// announce tells the user which state the command reads.
func (s *pastSource) announce(past *backup.Past) {
	cmd, when := s.o.cmd, past.Time.Format(time.RFC3339)
	if cmd.Flags().Lookup("at") == nil {
		printNotice(cmd, "reading the backup's state of %s", when)
	} else {
		if !isFlagTrue(cmd, "quiet") {
			const form = "reading the state of %s (--at %s), without what was burned or taken down until %s\n"
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), form, when, past.Name, past.ProtectedUntil.Format(time.RFC3339))
		}
		if !past.Asked.IsZero() {
			printNotice(cmd, "that is the last state up to %s", past.Asked.Format(time.RFC3339Nano))
		}
	}

	for _, c := range past.Corrections {
		if s.Bucket != "" && c.Bucket == s.Bucket {
			printNotice(cmd, "stays restricted: %s", describeCorrection(c))
		}
	}
	for _, text := range past.Warnings {
		warn(cmd, "%s", sanitizeForTerminal(text))
	}
}

// privatePass keeps the other users of this machine from a temporary node, which would serve them deleted content.
type privatePass string

const passHeader = "X-Ringbin-Temporary-Node" //nolint:gosec // the name of a header

func (p privatePass) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get(passHeader)), []byte(p)) != 1 {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// pastTransport leads to a temporary node.
type pastTransport struct {
	next       http.RoundTripper
	pass       privatePass
	lostSecret bool
}

// RoundTrip implements http.RoundTripper.
func (t pastTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set(passHeader, string(t.pass))
	resp, err := t.next.RoundTrip(r)
	if err == nil && t.lostSecret && resp.StatusCode == http.StatusServiceUnavailable { // this node will never get the secret
		resp.StatusCode = http.StatusBadRequest
	}
	return resp, err
}

// importBucketFromBackup copies one bucket of the backup into a new one.
func importBucketFromBackup(s *pastSource, in transfer.ServerOptions) error {
	switch {
	case s.o.cmd.Flags().Changed("from"):
		return exitcode.Usagef("from-backup: cannot be combined with --from")
	case in.Delete:
		return exitcode.Usagef("delete: cannot be combined with --from-backup, which changes nothing that exists")
	case len(in.Buckets) != 1:
		return exitcode.Usagef("BUCKET: --from-backup needs the name of exactly one bucket")
	case s.as != "" && !meta.IsBucketName(s.as):
		return exitcode.Usagef("as: expected 3 to 63 lowercase letters, digits, dots and hyphens, but got %q", s.as)
	}
	if _, err := transfer.ReadLimits(s.o.cmd.Context(), in.Client); err != nil { // a wrong key must not cost the time to load a backup
		return err
	}
	s.Bucket = in.Buckets[0]
	return s.withNode(accounts.NewKey{API: meta.APIS3, Scopes: []string{meta.S3Read}}, func(ctx context.Context, n pastNode) error {
		in.From = n.source()
		in.Backup = &transfer.BackupSource{Point: n.Name, StateHash: n.StateHash, As: cmp.Or(s.as, s.Bucket), Prefix: s.prefix}
		var err error
		if in.Backup.Omitted, err = describeOmitted(ctx, n, s.Bucket); err != nil {
			return err
		}
		in.Backup.IsRestricted = slices.ContainsFunc(n.Corrections, func(c meta.Correction) bool { return c.Kind == "bucket" && c.Bucket == s.Bucket })
		if in.Backup.PastBucket, err = n.bucket(ctx, s.Bucket); err != nil {
			return err
		}
		if err := s.keepTakedowns(ctx, n, in.Client); err != nil {
			return err
		}

		report, err := transfer.ImportFromServer(ctx, in)
		if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusUnauthorized && len(report.Plan) == 0 && s.o.adminToken+s.o.adminTokenFile == "" {
			return exitcode.Attach(exitcode.Denied, errors.New("the cluster does not accept this cluster secret. If it was rotated since the backup, also give today's token with --admin-token-file"))
		}
		return printImportResult(s.o.cmd, in, report, err)
	})
}

func exportAccountFromBackup(s *pastSource, o transfer.Options) error {
	if s.Account == "" {
		return exitcode.Usagef("account: required with --from-backup: the id or email address of the account, or %q", meta.AnonymousOwner)
	}
	return s.withNode(accounts.NewKey{API: accounts.APIHashBin}, func(ctx context.Context, n pastNode) error {
		o.Client, n.client.Key = n.client, n.secret
		report, err := transfer.ExportFromBackup(ctx, o, n.Name, n.references)
		for _, c := range n.Corrections {
			switch {
			case c.Account == n.account:
				report.Remarks = append(report.Remarks, "stays restricted: "+describeCorrection(c))
			case c.Account == "" && slices.Contains([]string{"note", "content", "destination"}, c.Kind):
				report.Remarks = append(report.Remarks, fmt.Sprintf("not exported, if the account had it: %s %s was %s later", c.Kind, c.ID, c.Text))
			case c.Kind == "paste":
				report.Remarks = append(report.Remarks, fmt.Sprintf("not exported: paste %s is %s", c.ID, c.Text))
			}
		}
		return printTransferResult(s.o.cmd, report, err)
	})
}
