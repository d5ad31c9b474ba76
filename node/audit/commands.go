package audit

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// AddCommand records what a command changed, or failed to change. Every API and page changes data through commands,
// so none of them needs to report its own changes.
func (t *Trail) AddCommand(cmd meta.Command, res meta.Result, err error) {
	if err == nil {
		t.remember(command{cmd, res})
	}
	if !t.WantsTargets() {
		return
	}
	if c, ok := cmd.(meta.SetSettings); ok {
		patch, _ := json.Marshal(c.Patch) // it has only numbers, strings and lists
		for _, name := range settingNames(patch) {
			t.Add(Target{Action: Update, Kind: Setting, ID: name, Error: ErrorCode(err)})
		}
	}
	if c, ok := cmd.(meta.DeleteObjects); ok {
		done, _ := res.Value.(meta.ObjectsDeleted)
		for i, o := range c.Objects {
			version := done.Versions[int64(i)]
			t.Add(Target{
				Action: Delete, Kind: Object, Name: Name{c.Bucket, o.Key, cmp.Or(version.ID, o.Version)}, Marker: version.Marker,
				Error: cmp.Or(ErrorCode(err), done.Refused[int64(i)]),
			})
		}
		return
	}
	if c, ok := cmd.(meta.MoveObjects); ok {
		t.addMoves(c, res, err)
		return
	}
	if target := targetOf(cmd, res); target.Kind != "" && (target.Bucket != "" || target.ID != "") {
		target.Error, target.Setting = ErrorCode(err), settingOf(cmd)
		t.addChangesOfAccess(target, changesOfAccess(cmd, res))
	}
}

// addMoves records each move as a copy and a deletion, so that a search for either name finds it.
func (t *Trail) addMoves(c meta.MoveObjects, res meta.Result, err error) {
	done, _ := res.Value.(meta.ObjectsMoved)
	for i, m := range c.Moves {
		if !m.HasObject() || slices.Contains(done.Skipped, int64(i)) {
			continue
		}
		from := Name{Bucket: c.Bucket, Key: m.From}
		t.Add(Target{Action: Copy, Kind: Object, Name: Name{Bucket: c.Bucket, Key: m.To}, Source: from, Error: ErrorCode(err)})
		t.Add(Target{Action: Delete, Kind: Object, Name: from, Error: ErrorCode(err)})
	}
}

func targetOf(cmd meta.Command, res meta.Result) Target {
	target := cmp.Or(bucketTarget(cmd, res), itemTarget(cmd), binTarget(cmd), accountTarget(cmd), paymentTarget(cmd), teamTarget(cmd), clusterTarget(cmd), undoTarget(cmd, res))
	if target.Bucket == "" {
		target.ID = cmp.Or(target.ID, resultID(res))
	}
	return target
}

// settingNames returns the dotted names of the values in a patch. The values themselves may be secret.
func settingNames(patch json.RawMessage) (names []string) {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(patch, &members) // a value has no members
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if members[name][0] != '{' {
			names = append(names, name)
		}
		for _, inner := range settingNames(members[name]) {
			names = append(names, name+"."+inner)
		}
	}
	return names
}

func teamTarget(cmd meta.Command) Target {
	switch c := cmd.(type) {
	case meta.SetMembers:
		return Target{Action: Update, Kind: Bucket, Name: Name{Bucket: c.Bucket}}
	case meta.TransferBucket:
		return Target{Action: Update, Kind: Bucket, Name: Name{Bucket: c.Name}}
	case meta.CreateGroup:
		return Target{Action: Create, Kind: Group, ID: c.Group.Name}
	case meta.ChangeGroup:
		return Target{Action: Update, Kind: Group, ID: c.Name}
	case meta.DeleteGroup:
		return Target{Action: Delete, Kind: Group, ID: c.Name}
	case meta.ImportS3Key:
		return Target{Action: Update, Kind: Key, ID: c.Key.ID}
	case meta.RotateImportedKey:
		return Target{Action: Update, Kind: Key, ID: c.ID}
	}
	return Target{}
}

func paymentTarget(cmd meta.Command) Target {
	switch c := cmd.(type) {
	case meta.Deposit:
		return Target{Action: Update, Kind: Account, ID: c.Account}
	case meta.ReverseDeposit:
		return Target{Action: Update, Kind: Account, ID: c.Account}
	case meta.CreatePaymentToken:
		return Target{Action: Create, Kind: Key, ID: PaymentToken(c.Name)}
	case meta.RevokePaymentToken:
		return Target{Action: Revoke, Kind: Key, ID: PaymentToken(c.Name)}
	}
	return Target{}
}

func clusterTarget(cmd meta.Command) Target {
	switch c := cmd.(type) {
	case meta.DrainNode:
		return Target{Action: Update, Kind: Member, ID: string(c.ID)}
	case meta.BeginHandover:
		return Target{Action: Create, Kind: Handover, ID: c.Name}
	case meta.CompleteHandover:
		return Target{Action: Update, Kind: Handover, ID: c.Successor}
	case meta.CancelHandover:
		return Target{Action: Delete, Kind: Handover}
	case meta.RemoveFollower:
		return Target{Action: Delete, Kind: Follower, ID: c.Name}
	case meta.SetWebhook:
		return Target{Action: Update, Kind: Webhook, ID: c.Name}
	case meta.RemoveWebhook:
		return Target{Action: Delete, Kind: Webhook, ID: c.Name}
	}
	return Target{}
}

// ErrorCode returns the value of Target.Error for an error, which may be nil.
func ErrorCode(err error) string {
	if err == nil {
		return ""
	}
	return cmp.Or(storage.CodeOf(err), storage.KindOf(err).String())
}

func bucketTarget(cmd meta.Command, res meta.Result) Target {
	written, _ := res.Value.(meta.ObjectWritten)
	switch c := cmd.(type) {
	case meta.PutObject:
		return Target{Action: Write, Kind: Object, Name: Name{c.Bucket, c.Key, written.Version}}
	case meta.CopyObject:
		return Target{Action: Copy, Kind: Object, Name: Name{c.Bucket, c.Key, written.Version}, Source: Name{c.FromBucket, c.FromKey, c.FromVersion}}
	case meta.UpdateObject:
		return Target{Action: Update, Kind: Object, Name: Name{c.Bucket, c.Key, cmp.Or(written.Version, c.Version)}}
	case meta.CreateBucket:
		return Target{Action: Create, Kind: Bucket, Name: Name{Bucket: c.Name}}
	case meta.UpdateBucket:
		return Target{Action: Update, Kind: Bucket, Name: Name{Bucket: c.Name}}
	case meta.SetBucketQuota:
		return Target{Action: Update, Kind: Bucket, Name: Name{Bucket: c.Name}}
	case meta.SetBucketText:
		return Target{Action: Update, Kind: Bucket, Name: Name{Bucket: c.Bucket}}
	case meta.DeleteBucket:
		return Target{Action: Delete, Kind: Bucket, Name: Name{Bucket: c.Name}}
	}
	return Target{}
}

func itemTarget(cmd meta.Command) Target {
	switch c := cmd.(type) {
	case meta.CommitUpload:
		return Target{Action: Create, Kind: Content, ID: c.CID.String()}
	case meta.Extend:
		return Target{Action: Update, Kind: Content, ID: c.CID.String()}
	case meta.KeepLostUpload:
		return Target{Action: Update, Kind: Content, ID: c.CID.String()}
	case meta.SetRenewal:
		return Target{Action: Update, Kind: Content, ID: c.CID.String()}
	case meta.BlockContent:
		return Target{Action: Update, Kind: Content, ID: c.CID.String()}
	case meta.DeleteReference:
		return Target{Action: Delete, Kind: Content, ID: c.CID.String()}
	case meta.CreatePaste:
		return Target{Action: Create, Kind: Paste}
	case meta.SetPasteExpiry:
		return Target{Action: Update, Kind: Paste, ID: c.ID}
	case meta.DeletePaste:
		return Target{Action: Delete, Kind: Paste, ID: c.ID}
	case meta.CreateLink:
		return Target{Action: Create, Kind: Link}
	case meta.SetLinkExpiry:
		return Target{Action: Update, Kind: Link, ID: c.ID}
	case meta.UpdateLink:
		return Target{Action: Update, Kind: Link, ID: c.ID}
	case meta.DeleteLink:
		return Target{Action: Delete, Kind: Link, ID: c.ID}
	case meta.CreateNote:
		return Target{Action: Create, Kind: Note}
	case meta.EditNote:
		return Target{Action: Update, Kind: Note, ID: c.Hash}
	case meta.DeleteNote:
		return Target{Action: Delete, Kind: Note, ID: c.Hash}
	}
	return Target{}
}

func binTarget(cmd meta.Command) Target {
	switch c := cmd.(type) {
	case meta.CreateBin:
		return Target{Action: Create, Kind: Bin}
	case meta.UpdateBin:
		return Target{Action: Write, Kind: Bin, ID: c.ID}
	case meta.SetBinPrivacy:
		return Target{Action: Update, Kind: Bin, ID: c.ID}
	case meta.RenameBin:
		return Target{Action: Update, Kind: Bin, ID: c.ID}
	case meta.ClearVersions:
		return Target{Action: Update, Kind: Bin, ID: c.ID}
	case meta.DeleteBin:
		return Target{Action: Delete, Kind: Bin, ID: c.ID}
	case meta.CreateCollection:
		return Target{Action: Create, Kind: Collection}
	case meta.RenameCollection:
		return Target{Action: Update, Kind: Collection, ID: c.ID}
	case meta.AttachSchema:
		return Target{Action: Update, Kind: Collection, ID: c.Collection}
	case meta.DeleteCollection:
		return Target{Action: Delete, Kind: Collection, ID: c.ID}
	case meta.CreateSchemaDoc:
		return Target{Action: Create, Kind: Schema}
	case meta.UpdateSchemaDoc:
		return Target{Action: Update, Kind: Schema, ID: c.ID}
	}
	return Target{}
}

func accountTarget(cmd meta.Command) Target {
	switch c := cmd.(type) {
	case meta.CreateKey, meta.CreateS3Key, meta.CreateToken, meta.CreateAccessKey, meta.SetMasterKey, meta.OpenKey, meta.RedeemToken:
		return Target{Action: Create, Kind: Key}
	case meta.SetKeyPolicy:
		return Target{Action: Update, Kind: Key, ID: c.ID}
	case meta.RenameKey:
		return Target{Action: Update, Kind: Key, ID: c.ID}
	case meta.UpdateAccessKey, meta.UpdateToken, meta.GrantScopes, meta.AdmitIdentity:
		return Target{Action: Update, Kind: Key}
	case meta.RevokeKey, meta.RevokeToken, meta.DeleteAccessKey: // the id comes from the result, since a client may send a secret instead
		return Target{Action: Revoke, Kind: Key}
	case meta.RequestLogin:
		return Target{Action: Update, Kind: Account, ID: c.Account}
	case meta.OpenSession, meta.RedeemLogin:
		return Target{Action: Create, Kind: Login}
	case meta.CloseSession:
		return Target{Action: Revoke, Kind: Login, ID: meta.Session{Hash: c.Hash}.ID()}
	case meta.CreateAccount:
		return Target{Action: Create, Kind: Account}
	case meta.UpdateAccount:
		return Target{Action: Update, Kind: Account, ID: c.ID}
	case meta.InitCluster:
		return Target{Action: Create, Kind: Account, ID: c.Account.ID}
	case meta.DeleteAccount:
		return Target{Action: Delete, Kind: Account, ID: c.ID}
	case meta.RestoreAccount:
		return Target{Action: Update, Kind: Account, ID: c.ID}
	}
	return Target{}
}

// resultID returns the id of the record that a command returned, or "".
func resultID(res meta.Result) string {
	switch v := res.Value.(type) {
	case meta.Paste:
		return v.ID
	case meta.Link:
		return v.ID
	case meta.Note:
		return v.Hash
	case meta.Bin:
		return v.ID
	case meta.Collection:
		return v.ID
	case meta.SchemaDoc:
		return v.ID
	case meta.Key:
		return v.ID
	case meta.Redeemed:
		return v.Key.ID
	case meta.Session:
		return v.ID()
	case meta.Account:
		return v.ID
	}
	return ""
}
