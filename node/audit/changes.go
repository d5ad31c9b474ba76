package audit

import (
	"cmp"
	"fmt"
	"strings"

	"ringbin/storage/audited"
	"ringbin/storage/meta"
)

// commandsMax limits the commands that a Trail remembers. One of the operator's requests needs a few at most.
const commandsMax = 8

type command struct {
	body   meta.Command
	result meta.Result
}

func (t *Trail) remember(c command) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.commands) < commandsMax {
		t.commands = append(t.commands, c)
	}
}

// Changes describes the request's commands for the cluster's history. `covered` reports that a command has written an
// event itself, or was only the repetition of an earlier one.
func (t *Trail) Changes() (changes []string, covered bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.commands {
		isLogged := meta.WritesOwnEvent(c.body) || t.hasInitiator && meta.LogsEdits(c.body)
		if c.result.Replayed || isLogged {
			covered = true
		} else if text := c.describe(); text != "" {
			changes = append(changes, text)
		}
	}
	return changes, covered
}

// describe names the target in a command's row, and adds the values that matter for some commands. It returns "" if
// there is neither.
func (c command) describe() string {
	var target audited.Target
	if all := meta.AuditTargets(c.body, c.result); len(all) > 0 {
		target = all[0]
	}

	text := strings.TrimSpace(fmt.Sprintf("%s %s %s", target.Action, target.Kind, cmp.Or(target.Bucket, target.ID)))
	switch body := c.body.(type) {
	case meta.DeleteObjects, meta.MoveObjects: // no single target stands for a batch
		return ""
	case meta.UpdateAccount:
		return text + field("disabled", body.Disabled) + field("admin", body.Admin) + field("quota_bytes", body.QuotaBytes) +
			field("email", body.Email) + field("name", body.Name)
	case meta.RequestLogin:
		return "create login link" + field("account", &body.Account)
	case meta.SetBucketQuota:
		return text + field("quota_bytes", &body.Bytes)
	case meta.TransferBucket:
		return text + field("owner", &body.To)
	case meta.SetMembers:
		roles := make([]string, len(body.Members))
		for i, m := range body.Members {
			roles[i] = m.Account + m.Group + ":" + cmp.Or(m.Role.String(), "none")
		}
		return text + listField("members", roles)
	case meta.ChangeGroup:
		return text + listField("add", body.Add) + listField("remove", body.Remove)
	case meta.ImportS3Key:
		return "import key " + target.ID + field("account", &body.Key.Account) + field("suspended", &body.Suspend)
	case meta.RotateImportedKey:
		return "rotate key " + target.ID + field("account", &body.Account)
	case meta.DrainNode:
		return text + field("leaving", &body.Drain)
	case meta.HoldRing:
		return "update rebalancing" + field("paused", &body.Hold)
	}
	switch made := c.result.Value.(type) {
	case meta.Key:
		return text + listField("scopes", made.Scopes) + field("account", &made.Account) + field("name", &made.Name)
	case meta.Account:
		return text + field("email", &made.Email)
	}
	return text
}

func field[T bool | int64 | string](name string, value *T) string {
	if value == nil {
		return ""
	}
	return fmt.Sprintf(" %s=%#v", name, *value)
}

func listField(name string, values []string) string {
	if len(values) == 0 {
		return ""
	}
	return field(name, new(strings.Join(values, ",")))
}
