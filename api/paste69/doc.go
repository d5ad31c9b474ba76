// Package paste69 is the HTTP API of Paste69, which is the API of the paste site 0x45.st. It has
// the routes and their handlers. A handler reads credentials and fields, calls package node, and
// renders the result. Package node decides about rights, limits, ids and rates.
//
// routes.go is the table of routes: who may call a route, which rate limit counts, and whether it is an
// alias. A handler is a method of the type call. It responds with a page or with the type union (answer.go),
// which has each JSON member twice: inside "data", and at the top level. errors.go writes all errors.
//
// The packages below have one subject each:
//
//   - expiry, naming and weburl check lifetimes, names and URLs of clients
//   - fetch sends requests to servers that clients name
//   - pages renders HTML, and markdown renders documents for it
//
// Package web/fields reads request bodies, and node/service/spool buffers bodies that are read twice.
//
// A body may be far larger than memory. So create.go reads its fields up to the
// content, passes the content on while it arrives, and reads the rest afterwards.
package paste69
