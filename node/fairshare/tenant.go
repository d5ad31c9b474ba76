package fairshare

import (
	"context"
	"net/netip"
)

// Tenant is a consumer of a node's shared resources: an account, or a client without a known key.
// The zero value stands for the node's own work.
type Tenant struct {
	// ID names the account, the client's IPv4 address, or the /64 network of its IPv6 address. All
	// addresses in a /64 usually belong to one subscriber.
	ID string

	around    [len(networks)]string // the /56 and /48 networks that contain an IPv6 address; otherwise ""
	isAddress bool
}

// networks lists the larger IPv6 networks whose usage is limited, too. Some ISPs give one tenant
// a whole /56 (homes) or /48 (companies and rented machines). Others put many tenants into such a
// network. So each network gets a multiple of one tenant's limit.
var networks = [...]struct {
	bits  int
	times int64
}{{56, 4}, {48, 16}}

// tenantBits is the prefix length of the smallest IPv6 network that an ISP assigns. The
// subscriber chooses the remaining bits of an address.
const tenantBits = 64

// AccountTenant returns a Tenant that is identified by an account id, an API key id, or any
// other id that is not an IP address.
func AccountTenant(id string) Tenant { return Tenant{ID: id} }

// ClientTenant returns a Tenant that is identified by its IP address. All IPv6 addresses in a /64 are one Tenant.
func ClientTenant(a netip.Addr) Tenant {
	a = a.Unmap().WithZone("")
	if !a.Is6() {
		return Tenant{ID: a.String(), isAddress: true}
	}
	c := Tenant{ID: networkPrefix(a, tenantBits), isAddress: true}
	for i, n := range networks {
		c.around[i] = networkPrefix(a, n.bits)
	}
	return c
}

func networkPrefix(a netip.Addr, bits int) string { return netip.PrefixFrom(a, bits).Masked().String() }

// Counted yields the names that a tenant's usage is charged to: first its ID, then its enclosing IPv6 networks from
// smallest to largest. The limit for each name is the per-tenant limit multiplied by `times`.
func (c Tenant) Counted(yield func(name string, times int64) bool) {
	if !yield(c.ID, 1) {
		return
	}
	for i, name := range c.around {
		if name != "" && !yield(name, networks[i].times) {
			return
		}
	}
}

type tenantKey struct{}

// WithTenant returns a context for work on behalf of a tenant.
func WithTenant(ctx context.Context, c Tenant) context.Context {
	return context.WithValue(ctx, tenantKey{}, c)
}

// TenantFromContext returns the tenant on whose behalf work is done. It returns the zero
// Tenant for the node's own work.
func TenantFromContext(ctx context.Context) Tenant {
	c, _ := ctx.Value(tenantKey{}).(Tenant)
	return c
}
