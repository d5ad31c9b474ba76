package node

import (
	"context"
	"errors"
	"fmt"
	iofs "io/fs"
	"slices"

	"ringbin/node/datadir"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// autoBucket is the bucket of a generated key if the options name none.
const autoBucket = "files"

// keysFormat is the content of [datadir.KeysFile], which suits a shell and Docker's --env-file.
const keysFormat = "RINGBIN_KEY=%s\nAWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n"

// errNoRing postpones the generation of keys: without a ring, the metadata may only seem new.
var errNoRing = errors.New("the cluster has not formed yet")

func (c InitConfig) generatesKeys() bool { return c.Auto && c.AccessKey == "" && c.Secret == "" }

// applyInitOptions makes one attempt to create the first account.
func (n *Node) applyInitOptions(ctx context.Context) (operations.Initialized, error) {
	operator, first := accounts.Caller{Operator: true}, n.cfg.Init.account()
	if !n.cfg.Init.generatesKeys() {
		return n.service.Operations.Init(ctx, operator, first)
	}

	if ring, _ := n.fsm.Ring(); ring == nil {
		return operations.Initialized{}, errNoRing
	}
	known, err := n.fsm.InitState()
	if err != nil {
		return operations.Initialized{}, err
	}

	lacksBucket := slices.ContainsFunc(n.cfg.Init.Buckets, func(name string) bool { return !n.service.Objects.Knows(name) })
	if known.Account != "" && !lacksBucket {
		return operations.Initialized{InitResult: meta.InitResult{Account: known.Account, Repeated: true}}, nil
	}
	if !known.New {
		return operations.Initialized{}, &storage.Error{Op: "node.applyInitOptions", Kind: storage.KindConflict, Code: errcode.AlreadyInitialized}
	}

	first, err = n.withSavedKeys(first)
	if err != nil {
		n.faults.RecordFatal("can't prepare the keys of the first account", err)
		return operations.Initialized{}, err
	}
	return n.service.Operations.Init(ctx, operator, first)
}

// withSavedKeys adds the keys of the keys file, which it creates if necessary. The file is durable before the account
// exists, and is never replaced, because the log may hold a command with its keys from before a crash.
func (n *Node) withSavedKeys(first accounts.FirstAccount) (accounts.FirstAccount, error) {
	saved, err := n.dir.ReadFile(datadir.KeysFile)
	if errors.Is(err, iofs.ErrNotExist) {
		first = first.WithRandomKeys()
		return first, n.dir.WriteKeys(fmt.Appendf(nil, keysFormat, first.Key, first.AccessKey, first.Secret))
	}
	if err != nil {
		return first, err
	}

	_, err = fmt.Sscanf(string(saved), keysFormat, &first.Key, &first.AccessKey, &first.Secret)
	if err != nil || first.Validate() != nil {
		return first, &storage.Error{
			Op: "node.withSavedKeys", Kind: storage.KindInvalid, Field: "auto-init",
			Text: "auto-init: " + n.dir.Path(datadir.KeysFile) + " does not contain generated keys: move it elsewhere, and start the node again",
		}
	}
	return first, nil
}
