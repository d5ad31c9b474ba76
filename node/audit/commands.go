package audit

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"ringbin/storage"
	"ringbin/storage/audited"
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
			t.Add(audited.Target{Action: audited.Update, Kind: audited.Setting, ID: name, Error: ErrorCode(err)})
		}
	}
	if c, ok := cmd.(meta.DeleteObjects); ok {
		done, _ := res.Value.(meta.ObjectsDeleted)
		for i, o := range c.Objects {
			version := done.Versions[int64(i)]
			t.Add(audited.Target{
				Action: audited.Delete, Kind: audited.Object, Name: audited.Name{c.Bucket, o.Key, cmp.Or(version.ID, o.Version)}, Marker: version.Marker,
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
		from := audited.Name{Bucket: c.Bucket, Key: m.From}
		t.Add(audited.Target{Action: audited.Copy, Kind: audited.Object, Name: audited.Name{Bucket: c.Bucket, Key: m.To}, Source: from, Error: ErrorCode(err)})
		t.Add(audited.Target{Action: audited.Delete, Kind: audited.Object, Name: from, Error: ErrorCode(err)})
	}
}

func targetOf(cmd meta.Command, res meta.Result) audited.Target {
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

func teamTarget(cmd meta.Command) audited.Target {
	switch c := cmd.(type) {
	case meta.SetMembers:
		return audited.Target{Action: audited.Update, Kind: audited.Bucket, Name: audited.Name{Bucket: c.Bucket}}
	case meta.TransferBucket:
		return audited.Target{Action: audited.Update, Kind: audited.Bucket, Name: audited.Name{Bucket: c.Name}}
	case meta.CreateGroup:
		return audited.Target{Action: audited.Create, Kind: audited.Group, ID: c.Group.Name}
	case meta.ChangeGroup:
		return audited.Target{Action: audited.Update, Kind: audited.Group, ID: c.Name}
	case meta.DeleteGroup:
		return audited.Target{Action: audited.Delete, Kind: audited.Group, ID: c.Name}
	case meta.ImportS3Key:
		return audited.Target{Action: audited.Update, Kind: audited.Key, ID: c.Key.ID}
	case meta.RotateImportedKey:
		return audited.Target{Action: audited.Update, Kind: audited.Key, ID: c.ID}
	}
	return audited.Target{}
}

func paymentTarget(cmd meta.Command) audited.Target {
	switch c := cmd.(type) {
	case meta.Deposit:
		return audited.Target{Action: audited.Update, Kind: audited.Account, ID: c.Account}
	case meta.ReverseDeposit:
		return audited.Target{Action: audited.Update, Kind: audited.Account, ID: c.Account}
	case meta.CreatePaymentToken:
		return audited.Target{Action: audited.Create, Kind: audited.Key, ID: audited.PaymentToken(c.Name)}
	case meta.RevokePaymentToken:
		return audited.Target{Action: audited.Revoke, Kind: audited.Key, ID: audited.PaymentToken(c.Name)}
	}
	return audited.Target{}
}

func clusterTarget(cmd meta.Command) audited.Target {
	switch c := cmd.(type) {
	case meta.DrainNode:
		return audited.Target{Action: audited.Update, Kind: audited.Member, ID: string(c.ID)}
	case meta.BeginHandover:
		return audited.Target{Action: audited.Create, Kind: audited.Handover, ID: c.Name}
	case meta.CompleteHandover:
		return audited.Target{Action: audited.Update, Kind: audited.Handover, ID: c.Successor}
	case meta.CancelHandover:
		return audited.Target{Action: audited.Delete, Kind: audited.Handover}
	case meta.RemoveFollower:
		return audited.Target{Action: audited.Delete, Kind: audited.Follower, ID: c.Name}
	case meta.SetWebhook:
		return audited.Target{Action: audited.Update, Kind: audited.Webhook, ID: c.Name}
	case meta.RemoveWebhook:
		return audited.Target{Action: audited.Delete, Kind: audited.Webhook, ID: c.Name}
	}
	return audited.Target{}
}

// ErrorCode returns the value of Target.Error for an error, which may be nil.
func ErrorCode(err error) string {
	if err == nil {
		return ""
	}
	return cmp.Or(storage.CodeOf(err), storage.KindOf(err).String())
}

func bucketTarget(cmd meta.Command, res meta.Result) audited.Target {
	written, _ := res.Value.(meta.ObjectWritten)
	switch c := cmd.(type) {
	case meta.PutObject:
		return audited.Target{Action: audited.Write, Kind: audited.Object, Name: audited.Name{c.Bucket, c.Key, written.Version}}
	case meta.CopyObject:
		return audited.Target{Action: audited.Copy, Kind: audited.Object, Name: audited.Name{c.Bucket, c.Key, written.Version}, Source: audited.Name{c.FromBucket, c.FromKey, c.FromVersion}}
	case meta.UpdateObject:
		return audited.Target{Action: audited.Update, Kind: audited.Object, Name: audited.Name{c.Bucket, c.Key, cmp.Or(written.Version, c.Version)}}
	case meta.CreateBucket:
		return audited.Target{Action: audited.Create, Kind: audited.Bucket, Name: audited.Name{Bucket: c.Name}}
	case meta.UpdateBucket:
		return audited.Target{Action: audited.Update, Kind: audited.Bucket, Name: audited.Name{Bucket: c.Name}}
	case meta.SetBucketQuota:
		return audited.Target{Action: audited.Update, Kind: audited.Bucket, Name: audited.Name{Bucket: c.Name}}
	case meta.SetBucketText:
		return audited.Target{Action: audited.Update, Kind: audited.Bucket, Name: audited.Name{Bucket: c.Bucket}}
	case meta.DeleteBucket:
		return audited.Target{Action: audited.Delete, Kind: audited.Bucket, Name: audited.Name{Bucket: c.Name}}
	}
	return audited.Target{}
}

func itemTarget(cmd meta.Command) audited.Target {
	switch c := cmd.(type) {
	case meta.CommitUpload:
		return audited.Target{Action: audited.Create, Kind: audited.Content, ID: c.CID.String()}
	case meta.Extend:
		return audited.Target{Action: audited.Update, Kind: audited.Content, ID: c.CID.String()}
	case meta.KeepLostUpload:
		return audited.Target{Action: audited.Update, Kind: audited.Content, ID: c.CID.String()}
	case meta.SetRenewal:
		return audited.Target{Action: audited.Update, Kind: audited.Content, ID: c.CID.String()}
	case meta.BlockContent:
		return audited.Target{Action: audited.Update, Kind: audited.Content, ID: c.CID.String()}
	case meta.DeleteReference:
		return audited.Target{Action: audited.Delete, Kind: audited.Content, ID: c.CID.String()}
	case meta.CreatePaste:
		return audited.Target{Action: audited.Create, Kind: audited.Paste}
	case meta.SetPasteExpiry:
		return audited.Target{Action: audited.Update, Kind: audited.Paste, ID: c.ID}
	case meta.DeletePaste:
		return audited.Target{Action: audited.Delete, Kind: audited.Paste, ID: c.ID}
	case meta.CreateLink:
		return audited.Target{Action: audited.Create, Kind: audited.Link}
	case meta.SetLinkExpiry:
		return audited.Target{Action: audited.Update, Kind: audited.Link, ID: c.ID}
	case meta.UpdateLink:
		return audited.Target{Action: audited.Update, Kind: audited.Link, ID: c.ID}
	case meta.DeleteLink:
		return audited.Target{Action: audited.Delete, Kind: audited.Link, ID: c.ID}
	case meta.CreateNote:
		return audited.Target{Action: audited.Create, Kind: audited.Note}
	case meta.EditNote:
		return audited.Target{Action: audited.Update, Kind: audited.Note, ID: c.Hash}
	case meta.DeleteNote:
		return audited.Target{Action: audited.Delete, Kind: audited.Note, ID: c.Hash}
	}
	return audited.Target{}
}

func binTarget(cmd meta.Command) audited.Target {
	switch c := cmd.(type) {
	case meta.CreateBin:
		return audited.Target{Action: audited.Create, Kind: audited.Bin}
	case meta.UpdateBin:
		return audited.Target{Action: audited.Write, Kind: audited.Bin, ID: c.ID}
	case meta.SetBinPrivacy:
		return audited.Target{Action: audited.Update, Kind: audited.Bin, ID: c.ID}
	case meta.RenameBin:
		return audited.Target{Action: audited.Update, Kind: audited.Bin, ID: c.ID}
	case meta.ClearVersions:
		return audited.Target{Action: audited.Update, Kind: audited.Bin, ID: c.ID}
	case meta.DeleteBin:
		return audited.Target{Action: audited.Delete, Kind: audited.Bin, ID: c.ID}
	case meta.CreateCollection:
		return audited.Target{Action: audited.Create, Kind: audited.Collection}
	case meta.RenameCollection:
		return audited.Target{Action: audited.Update, Kind: audited.Collection, ID: c.ID}
	case meta.AttachSchema:
		return audited.Target{Action: audited.Update, Kind: audited.Collection, ID: c.Collection}
	case meta.DeleteCollection:
		return audited.Target{Action: audited.Delete, Kind: audited.Collection, ID: c.ID}
	case meta.CreateSchemaDoc:
		return audited.Target{Action: audited.Create, Kind: audited.Schema}
	case meta.UpdateSchemaDoc:
		return audited.Target{Action: audited.Update, Kind: audited.Schema, ID: c.ID}
	}
	return audited.Target{}
}

func accountTarget(cmd meta.Command) audited.Target {
	switch c := cmd.(type) {
	case meta.CreateKey, meta.CreateS3Key, meta.CreateToken, meta.CreateAccessKey, meta.SetMasterKey, meta.OpenKey, meta.RedeemToken:
		return audited.Target{Action: audited.Create, Kind: audited.Key}
	case meta.SetKeyPolicy:
		return audited.Target{Action: audited.Update, Kind: audited.Key, ID: c.ID}
	case meta.RenameKey:
		return audited.Target{Action: audited.Update, Kind: audited.Key, ID: c.ID}
	case meta.UpdateAccessKey, meta.UpdateToken, meta.GrantScopes, meta.AdmitIdentity:
		return audited.Target{Action: audited.Update, Kind: audited.Key}
	case meta.RevokeKey, meta.RevokeToken, meta.DeleteAccessKey: // the id comes from the result, since a client may send a secret instead
		return audited.Target{Action: audited.Revoke, Kind: audited.Key}
	case meta.RequestLogin:
		return audited.Target{Action: audited.Update, Kind: audited.Account, ID: c.Account}
	case meta.OpenSession, meta.RedeemLogin:
		return audited.Target{Action: audited.Create, Kind: audited.Login}
	case meta.CloseSession:
		return audited.Target{Action: audited.Revoke, Kind: audited.Login, ID: meta.Session{Hash: c.Hash}.ID()}
	case meta.CreateAccount:
		return audited.Target{Action: audited.Create, Kind: audited.Account}
	case meta.UpdateAccount:
		return audited.Target{Action: audited.Update, Kind: audited.Account, ID: c.ID}
	case meta.InitCluster:
		return audited.Target{Action: audited.Create, Kind: audited.Account, ID: c.Account.ID}
	case meta.DeleteAccount:
		return audited.Target{Action: audited.Delete, Kind: audited.Account, ID: c.ID}
	case meta.RestoreAccount:
		return audited.Target{Action: audited.Update, Kind: audited.Account, ID: c.ID}
	}
	return audited.Target{}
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
