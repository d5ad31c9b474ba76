package health

import (
	"fmt"
	"strings"

	"ringbin/storage/meta"
)

// RefusedKeyReasons returns a health reason that names each refused S3 key in the command that grants its scopes.
func RefusedKeyReasons(refusals []meta.ScopeRefusal) []Reason {
	if len(refusals) == 0 {
		return nil
	}
	commands := make([]string, len(refusals))
	for i, r := range refusals {
		commands[i] = fmt.Sprintf(`"ringbin key grant %s %s --scopes %s"`, r.Account, r.ID, strings.Join(r.Scopes, ","))
	}
	return []Reason{{
		Code: CodeKeysRefused, Count: int64(len(refusals)),
		Text: "S3 keys lack scopes, which these commands grant: " + strings.Join(commands, ", "),
	}}
}
