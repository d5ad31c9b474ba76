package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net/http"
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
	"ringbin/node/standby"
)

// PastSource has the options with which a command reads from a backup instead of from a server.
type PastSource struct {
	backup.PastOptions

	Connection *ClientOptions
	As, Prefix string
	ownFlags   []string // those that need --from-backup
}

// AddPastFlags is [AddFromBackupFlags] with --at.
func AddPastFlags(o *ClientOptions) *PastSource {
	s := AddFromBackupFlags(o)
	s.AddFlag(&s.At, "at", AtUsage+"; default: latest")
	return s
}

// AddFromBackupFlags adds --from-backup and the options for accessing that backup.
func AddFromBackupFlags(o *ClientOptions) *PastSource {
	s := &PastSource{Connection: o}
	f := o.Cmd.Flags()
	f.StringVar(&s.Dir, "from-backup", "", "read from the backup in this directory or at s3:https://HOST/BUCKET/PREFIX, or from the former state in a standby's data directory")
	IgnoreEnvironment(f, "from-backup")
	AddBackupAccessFlags(f, &s.Access)
	o.Cmd.Flags().BoolVar(&s.AllowLostHistory, LostHistoryFlag, false, "with --from-backup: "+LostHistoryUsage)
	s.ownFlags = append(s.ownFlags, LostHistoryFlag)
	return s
}

// AddFlag adds an option that needs --from-backup.
func (s *PastSource) AddFlag(value *string, name, usage string) {
	s.Connection.Cmd.Flags().StringVar(value, name, "", "with --from-backup: "+usage)
	IgnoreEnvironment(s.Connection.Cmd.Flags(), name)
	s.ownFlags = append(s.ownFlags, name)
}

// IsChosen reports whether the command reads from a backup, and refuses the options that would otherwise be ignored.
func (s *PastSource) IsChosen() (bool, error) {
	f := s.Connection.Cmd.Flags()
	for _, name := range s.ownFlags {
		if f.Changed(name) && !f.Changed("from-backup") {
			return false, exitcode.Usagef("%s: needs --from-backup", name)
		}
	}
	return f.Changed("from-backup"), RefuseEmptyAt(s.Connection.Cmd)
}

// PastNode is a temporary node, with a new key of the account that is read.
type PastNode struct {
	backup.Point

	Service    *node.Service
	Client     *client.Client // without a key
	Account    string
	keyID      string
	Secret     string
	References map[string]string // of the account's payments, by ledger entry
}

// Source returns the node as the S3 source of an import.
func (n PastNode) Source() transfer.Source {
	return transfer.Source{Client: n.Client, AccessKey: n.keyID, Secret: n.Secret}
}

// WithNode serves the chosen moment during the call of `use`.
func (s *PastSource) WithNode(key accounts.NewKey, use func(context.Context, PastNode) error) error {
	cmd := s.Connection.Cmd
	s.At = cmp.Or(s.At, backup.Latest)
	s.Secret = []byte(s.Connection.Secret)
	s.SecretFile = s.Connection.SecretFile
	s.Logger = OfflineLogger(cmd)

	cfg := node.Config{Secret: s.Secret, SecretFile: s.SecretFile}
	if s.Connection.Secret+s.Connection.SecretFile == "" {
		cfg.Secret = []byte(cluster.NewSecret())
	}

	withPast := backup.WithPast
	if datadir.PeekIdentity(s.Dir).Format == datadir.FormatStandby {
		withPast = standby.WithFormer
	}

	return withPast(ExitIfFull(cmd.Context()), s.PastOptions, func(ctx context.Context, past *backup.Past) (err error) {
		s.announce(past)

		pass := privatePass(rand.Text())
		n, err := node.OpenPast(ctx, cfg, past, func(s *node.Service) node.Handlers {
			return node.Handlers{Public: pass.guard(api.New(s).Public)}
		})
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

		c, err := client.New([]string{"http://" + n.Addresses().HTTP}, "", s.Connection.Timeout)
		if err != nil {
			return err
		}
		c = c.Through(func(next http.RoundTripper) http.RoundTripper {
			return pastTransport{next: next, pass: pass, lostSecret: s.AllowLostSecret}
		})

		return use(ctx, PastNode{
			Point:      past.Point,
			Service:    n.Service(),
			Client:     c,
			Account:    past.Account,
			keyID:      made.ID,
			Secret:     secret,
			References: past.PaymentReferences,
		})
	})
}

// announce tells the user which state the command reads.
func (s *PastSource) announce(past *backup.Past) {
	cmd := s.Connection.Cmd
	when := past.Time.Format(time.RFC3339)
	if cmd.Flags().Lookup("at") == nil {
		PrintNotice(cmd, "reading the backup's state of %s", when)
	} else {
		if !IsFlagTrue(cmd, "quiet") {
			const form = "reading the state of %s (--at %s), without what was burned or taken down until %s\n"
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), form, when, past.Name, past.ProtectedUntil.Format(time.RFC3339))
		}
		if !past.Asked.IsZero() {
			PrintNotice(cmd, "that is the last state up to %s", past.Asked.Format(time.RFC3339Nano))
		}
	}

	for _, c := range past.Corrections {
		if s.Bucket != "" && c.Bucket == s.Bucket {
			PrintNotice(cmd, "stays restricted: %s", DescribeCorrection(c))
		}
	}
	for _, text := range past.Warnings {
		Warn(cmd, "%s", SanitizeForTerminal(text))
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
