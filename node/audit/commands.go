package audit

import (
	"cmp"
	"slices"

	"ringbin/storage"
	"ringbin/storage/audited"
	"ringbin/storage/meta"
)

// AddCommand records what a command changed, or failed to change, as its row in storage/meta/log_types.go says. Every API
// and page changes data through commands, so none of them needs to report its own changes.
func (t *Trail) AddCommand(cmd meta.Command, res meta.Result, err error) {
	if err == nil {
		t.remember(command{cmd, res})
	}
	if t.WantsTargets() {
		t.addTargetsOf(cmd, res, err)
	}
}

// AddCompletion records the object that a multipart upload has written, because its command names only the upload.
func (t *Trail) AddCompletion(n audited.Name, p meta.ObjectProperties, err error) {
	put := meta.PutObject{Bucket: n.Bucket, Key: n.Key, Properties: p}
	t.addTargetsOf(put, meta.Result{Value: meta.ObjectWritten{Version: n.Version}}, err)
}

// addTargetsOf omits the targets that name nothing, such as an item that was not created.
func (t *Trail) addTargetsOf(cmd meta.Command, res meta.Result, err error) {
	code := ErrorCode(err)
	for _, target := range meta.AuditTargets(cmd, res) {
		isNamed := target.Kind != "" && (target.Bucket != "" || target.ID != "")
		if isNamed {
			target.Error = cmp.Or(code, target.Error)
			t.Add(target)
		}
	}
}

// AddFormerPrincipals records those whom the policy of b allowed something, and whom its replacement omits.
func (t *Trail) AddFormerPrincipals(b meta.Bucket, replacement meta.SetBucketText) {
	left := replacement.Principals()
	for _, principal := range b.Principals() {
		if !slices.Contains(left, principal) {
			t.Add(audited.Target{
				Action: audited.Update, Kind: audited.Bucket, Name: audited.Name{Bucket: b.Name},
				Setting: meta.TextPolicy, Principal: principal, Access: audited.AccessNone,
			})
		}
	}
}

// ErrorCode returns the value of [audited.Target].Error for an error, which may be nil.
func ErrorCode(err error) string {
	if err == nil {
		return ""
	}
	return cmp.Or(storage.CodeOf(err), storage.KindOf(err).String())
}
