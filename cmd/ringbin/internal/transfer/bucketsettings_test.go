package transfer

import (
	"testing"

	"ringbin/node/service/transfer"
)

// TestDenyWithholdsPublicACLs checks that an import publishes nothing that a Deny may protect.
func TestDenyWithholdsPublicACLs(t *testing.T) {
	t.Parallel()
	for policy, publishes := range map[string]bool{"": true, `{"Statement": {"Effect": "Allow"}}`: true, `{"Statement":[{"Effect":"Allow"},{"Effect":"\u0044eny"}]}`: false} {
		d := destination{configurable: true, denies: hasDeny(policy)}
		object, bucket := d.needsPublicACL(entry{Item: transfer.Item{Privacy: transfer.Public}}), false
		d.want = map[string]string{"acl": publicRead}
		err := d.forEachSetting(func(string, string) error {
			bucket = true
			return nil
		})
		if object != publishes || bucket != publishes || (err == nil) != publishes {
			t.Errorf("%s: object %t, bucket %t: %v", policy, object, bucket, err)
		}
	}
}
