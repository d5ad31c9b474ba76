// Package admission keeps the node-to-node ports usable for cluster members, even while unauthenticated clients
// flood them with connections.
//
// When a connection arrives, a node can't know whether it comes from a member. Until it has authenticated, the
// connection occupies one of a limited number of slots. [Limiter] gives every new connection a slot. If none is
// free, it evicts the oldest connection of the address that has the most connections. So a flood mostly evicts
// its own connections. A member authenticates within milliseconds, before its connection could be evicted.
//
// Connections from the known addresses of members (see [Hosts]) have separate slots, which other clients can't take.
package admission
