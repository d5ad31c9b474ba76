package jsonbin

import (
	"slices"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

type permissions struct {
	Bins struct {
		Update bool `json:"update"`
		Delete bool `json:"delete"`
		Create bool `json:"create"`
		Read   bool `json:"read"`
	} `json:"bins"`
	CollectionID string `json:"collectionId,omitempty"`
}

func permissionsOf(k accounts.AccessKey) (p permissions) {
	p.CollectionID = k.Collection
	p.Bins.Update = slices.Contains(k.Rights, meta.ScopeUpdate)
	p.Bins.Delete = slices.Contains(k.Rights, meta.ScopeDelete)
	p.Bins.Create = slices.Contains(k.Rights, meta.ScopeCreate)
	p.Bins.Read = slices.Contains(k.Rights, meta.ScopeRead)
	return p
}

type accessKeyItem struct {
	KeyPermissions permissions `json:"keyPermissions"`
	AccessKeyID    string      `json:"accessKeyId"`
	AccessKey      string      `json:"accessKey"`
	Metadata       onlyName    `json:"metadata"`
}

type accessKeyMade struct {
	AccessKey      string      `json:"accessKey"`
	KeyPermissions permissions `json:"keyPermissions"`
	AccessKeyID    string      `json:"accessKeyId"`
	Metadata       onlyName    `json:"metadata"`
}

func renderNewAccessKey(k accounts.AccessKey) accessKeyMade {
	return accessKeyMade{k.Key, permissionsOf(k), k.ID, onlyName{k.Name}}
}

func (c *call) listAccessKeys() error {
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	keys, err := c.s.Accounts.AccessKeys(c.r.Context(), c.caller)
	items := make([]accessKeyItem, len(keys))
	for i, k := range keys {
		items[i] = accessKeyItem{permissionsOf(k), k.ID, k.Key, onlyName{k.Name}}
	}
	return c.respond(items, err)
}

// parseKeyName checks the name of an access key.
func (c *call) parseKeyName(name string) error { return c.checkName(name, blankKeyName, "Key name") }

// readPermissions reads the rights of an access key, and its collection or "", from the body.
func (c *call) readPermissions() (rights []string, collection string, err error) {
	if err := c.requireJSONContentType(); err != nil {
		return nil, "", err
	}
	body, release, err := c.readBody("Payload", web.JSONMax)
	defer release()
	if err != nil {
		return nil, "", badRequestError(invalidPayload)
	}
	rights, collection, ok := parsePermissions(body)
	if !ok {
		return nil, "", badRequestError(invalidPayload)
	}

	// A node of 1.4.0 refuses the member, but would ignore the header and create a key for all bins.
	if collection == "" && c.header("X-Collection-Id") != "" {
		return nil, "", badRequestError("X-Collection-Id does not restrict an access key: send collectionId in the body, or remove the header")
	}
	return rights, collection, nil
}

func (c *call) createAccessKey() error {
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	name, _ := c.nameFromHeader("X-Key-Name")
	if err := c.parseKeyName(name); err != nil {
		return err
	}
	rights, collection, err := c.readPermissions()
	if err != nil {
		return err
	}
	if collection == "" {
		k, err := c.s.Accounts.CreateAccessKey(c.r.Context(), c.caller, name, rights)
		return c.respond(renderNewAccessKey(k), err)
	}

	k, err := c.s.Accounts.CreateCollectionKey(c.r.Context(), c.caller, name, rights, collection)
	switch storage.CodeOf(err) {
	case errcode.CollectionNotFound:
		return badRequestError(noCollectionForBin)
	case errcode.UpgradeUnfinished: // this API's 503 gives no reason
		return badRequestError("An access key cannot have a collectionId until all members of the cluster are upgraded")
	}
	return c.respond(renderNewAccessKey(k), err)
}

// findOwnAccessKey returns the access key whose id is in the URL path. The request must carry the owner's master key.
func (c *call) findOwnAccessKey() (accounts.AccessKey, error) {
	return findOwnedByPathID(c, invalidAccessID, c.s.Accounts.AccessKey)
}

func (c *call) updateAccessKey() error {
	k, err := c.findOwnAccessKey()
	if err != nil {
		return err
	}
	var rename *string
	if name, sent := c.nameFromHeader("X-Key-Name"); sent {
		if err := c.parseKeyName(name); err != nil {
			return err
		}
		rename = &name
	}
	rights, collection, err := c.readPermissions()
	if err != nil {
		return err
	}
	if collection != "" && collection != k.Collection {
		return badRequestError("The collectionId of an access key cannot be changed: create another key")
	}
	k, err = c.s.Accounts.UpdateAccessKey(c.r.Context(), c.caller, k.ID, rights, rename)
	return c.respond(renderNewAccessKey(k), err)
}

func (c *call) deleteAccessKey() error {
	k, err := c.findOwnAccessKey()
	if err != nil {
		return err
	}
	k, err = c.s.Accounts.DeleteAccessKey(c.r.Context(), c.caller, k.ID)
	return c.respond(gone{idAndName{k.ID, k.Name}, accessKeyDeleted}, err)
}

type masterKey struct {
	MasterKey string `json:"masterKey"`
}

func (c *call) rotateMasterKey() error {
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	if accounts.IsFullAccessKey(c.header("X-Master-Key")) { // its sender would believe that it no longer works
		return badRequestError(`This request replaces the key that it carries, which must be the master key. ` +
			`To replace the master key with a full-access key, run "ringbin key create --api jsonbin --replace"`)
	}

	secret, err := c.s.Accounts.RotateMasterKey(c.r.Context(), c.caller, "")
	return c.respond(masterKey{secret}, err)
}
