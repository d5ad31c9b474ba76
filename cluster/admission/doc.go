// Package admission keeps the node-to-node ports usable for cluster members, even while strangers
// (unauthenticated clients) flood them with connections.
//
// When a connection arrives, a node can't know whether it comes from a member. Until the other side
// has proven its membership, the connection needs one of a limited number of slots, called places.
// [Limiter] gives every new connection a place. If none is free, it closes the oldest connection of
// the address that has the most connections. So strangers can only displace each other. A member
// needs its place only for milliseconds, and has finished before it could be displaced.
//
// Connections from the known addresses of members (see [Hosts]) have places of their own, which
// strangers can't take.
package admission
