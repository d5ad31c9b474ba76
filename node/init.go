package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// InitConfig describes the first account, which a node creates if its cluster has never had one. The cluster then
// becomes a private server, as with "ringbin init". The zero value does nothing.
type InitConfig struct {
	AccessKey, Secret string // the account's S3 key
	SecretFile        string // the file that Secret was read from, if any
	Buckets           []string
	// Auto generates keys into the data directory unless an S3 key is given.
	Auto bool
	// AsMinIO makes the S3 key stand for MinIO's root user, whose ACLs publish nothing.
	AsMinIO bool
	// ExtraScopes of the S3 key, and the setting cors_origins, are stored together with the account.
	ExtraScopes, CORSOrigins []string
	// Maintain, if set, runs at every start with the id of the first account, until ctx ends at the latest. Requests
	// wait until it calls ready. It runs again after a temporary error, and any other error stops the node.
	Maintain func(ctx context.Context, s *Service, account string, ready func()) error
}

func (c InitConfig) isSet() bool {
	return c.Auto || c.AccessKey != "" || c.Secret != "" || len(c.Buckets) > 0
}

func (c InitConfig) minioRoot() string {
	if !c.AsMinIO {
		return ""
	}
	return c.AccessKey
}

func (c InitConfig) account() accounts.FirstAccount {
	if c.generatesKeys() && len(c.Buckets) == 0 {
		c.Buckets = []string{autoBucket}
	}
	return accounts.FirstAccount{AccessKey: c.AccessKey, Secret: c.Secret, Buckets: c.Buckets}
}

// invalidOption returns the first option that is not valid and its requirement, or two empty strings.
func (c InitConfig) invalidOption() (field, want string) {
	first := c.account()
	switch {
	case !c.isSet():
		return "", ""
	case c.generatesKeys():
		first = first.WithRandomKeys()
	case c.AccessKey == "":
		return "init-access-key", "required with init-secret, init-secret-file or init-buckets"
	case c.Secret == "":
		return "init-secret-file", "required with init-access-key, unless RINGBIN_INIT_SECRET holds the secret"
	}
	if e, ok := errors.AsType[*storage.Error](first.Validate()); ok {
		return "init-" + strings.ReplaceAll(e.Field, "_", "-"), fmt.Sprint(e.Details[e.Field])
	}
	return "", ""
}

// IsClusterNew reports whether the cluster has never had an account. Call it once the node is ready, because a node
// that is still joining has no metadata.
func (n *Node) IsClusterNew() (bool, error) {
	s, err := n.fsm.InitState()
	return s.New, err
}

// initWait is how long a request waits for Config.Init.
const initWait = 10 * time.Second

// AwaitInit delays a request while Config.Init is about to initialize a new cluster. Until then, the first key would be
// unknown. The error is KindUnavailable.
func (s *Service) AwaitInit(ctx context.Context) error {
	for began := time.Now(); s.n.logCheck.AwaitsInit(); time.Sleep(initRetryPause / 4) {
		isNew, err := s.n.IsClusterNew()
		keysMayChange := isNew || s.n.cfg.Init.Maintain != nil
		if err != nil || !keysMayChange {
			return err
		}
		if ctx.Err() != nil || time.Since(began) > initWait {
			return state.NoLeaderError("node.AwaitInit", errors.New("the init options are not applied yet"))
		}
	}
	return nil
}

// initRetryPause is the time between two attempts to apply Config.Init.
const initRetryPause = 200 * time.Millisecond

// initFromOptions applies Config.Init, and retries until the cluster has accepted or refused it. Until then the node is
// not ready, so a client that waits for readiness can use the key and the buckets immediately.
func (n *Node) initFromOptions(ctx context.Context) {
	ready := func() {
		if ctx.Err() == nil { // requests that wait while the node stops must not reach a new cluster
			n.logCheck.SetAwaitsInit(false)
		}
	}

	n.createFirstAccount(ctx)
	if n.cfg.Init.Maintain == nil {
		ready()
		return
	}

	for ctx.Err() == nil {
		err := n.maintainFirstAccount(ctx, ready)
		if err == nil || ctx.Err() != nil {
			return
		}
		if kind := storage.KindOf(err); kind != storage.KindUnavailable && kind != storage.KindUnknown {
			n.faults.RecordFatal("can't update the first account", err)
			return
		}
		time.Sleep(initRetryPause)
	}
}

func (n *Node) maintainFirstAccount(ctx context.Context, ready func()) error {
	if err := n.CatchUp(ctx); err != nil {
		return err
	}
	first, err := n.fsm.InitState()
	if err != nil {
		return err
	}
	if first.Account == "" {
		return errors.New(`the cluster was not set up by "ringbin init" or the init options: start it with "ringbin serve"`)
	}
	return n.cfg.Init.Maintain(ctx, n.service, first.Account, ready)
}

func (n *Node) createFirstAccount(ctx context.Context) {
	for {
		done, err := n.applyInitOptions(ctx)
		switch code := storage.CodeOf(err); {
		case err == nil && done.Repeated:
			n.logger.Info("the init options were already applied")
			return
		case err == nil:
			n.logger.Info("initialized a private server from the init options", "account", done.Account, "email", accounts.FirstEmail, "buckets", n.cfg.Init.account().Buckets)
			for _, warning := range done.Warnings {
				n.logger.Warn("the server is not completely private", "why", warning)
			}
			return
		case code == errcode.AlreadyInitialized && n.cfg.Init.Maintain != nil:
			return
		case code == errcode.AlreadyInitialized:
			n.logger.Warn("the init options are ignored, because the cluster was initialized with other values or has had accounts: " +
				`use "ringbin key create" and "ringbin bucket create" instead`)
			return
		case code == errcode.KeyRevoked:
			n.faults.RecordFatal("can't apply the init options", err)
			return
		default:
			n.logger.Debug("the init options are not applied yet", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(initRetryPause):
		}
	}
}
