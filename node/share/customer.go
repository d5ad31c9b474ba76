package share

import (
	"context"
	"net/netip"
)

// Customer is a consumer of a node's shared resources: an account, or a client without a known key.
// The zero value stands for the node's own work.
type Customer struct {
	// ID names the account, the client's IPv4 address, or the /64 network of its IPv6
	// address. All addresses of such a network usually belong to one connection.
	ID string

	around [len(networks)]string // the /56 and /48 networks that contain an IPv6 address; otherwise ""
}

// networks are the IPv6 networks that providers also assign to a single customer: a /56
// to homes, and a /48 to companies and rented machines. Other providers put many
// customers into one. So such a network gets several times the limit of one customer.
var networks = [...]struct {
	bits  int
	times int64
}{{56, 4}, {48, 16}}

// customerBits is the length of the smallest IPv6 network that a provider assigns. Its
// user chooses the remaining bits of an address.
const customerBits = 64

// Account returns the customer for the id of an account or a key, or for any other id that is not an address.
func Account(id string) Customer { return Customer{ID: id} }

// Client returns the customer at an address.
func Client(a netip.Addr) Customer {
	a = a.Unmap().WithZone("")
	if !a.Is6() {
		return Customer{ID: a.String()}
	}
	c := Customer{ID: network(a, customerBits)}
	for i, n := range networks {
		c.around[i] = network(a, n.bits)
	}
	return c
}

func network(a netip.Addr, bits int) string { return netip.PrefixFrom(a, bits).Masked().String() }

// Counted yields each name under which a customer's resources are counted, with a multiplier for
// the per-customer limit. The customer's ID comes first. The IPv6 networks that contain its address
// follow, the smallest first.
func (c Customer) Counted(yield func(name string, times int64) bool) {
	if !yield(c.ID, 1) {
		return
	}
	for i, name := range c.around {
		if name != "" && !yield(name, networks[i].times) {
			return
		}
	}
}

type customerKey struct{}

// WithCustomer returns a context for work on behalf of a customer.
func WithCustomer(ctx context.Context, c Customer) context.Context {
	return context.WithValue(ctx, customerKey{}, c)
}

// CustomerOf returns the customer on whose behalf work is done. It returns the zero
// Customer for the node's own work.
func CustomerOf(ctx context.Context) Customer {
	c, _ := ctx.Value(customerKey{}).(Customer)
	return c
}
