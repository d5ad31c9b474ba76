// Package oldnodes recognizes nodes that are older than a command needs, and says what to do about them.
//
// Such a node refuses a route that it lacks, but ignores an unknown field. So a command whose request would then be
// harmful, such as a key without its restriction, first calls [Check] or [CheckCluster].
package oldnodes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node/service/accounts"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// floorRoute is a route for users that the release of [meta.LevelFloor] has added.
const floorRoute = "/api/expiring?limit=1"

// CheckCluster returns a refusal if a member does not support [meta.LevelFloor]. It asks about all members, because a
// retry or a load balancer can send the request that follows to any of them. c needs the admin token.
func CheckCluster(ctx context.Context, c *client.Client) error {
	var s struct {
		Level  meta.Level `json:"level"`
		Newest meta.Level `json:"newest_level"`
		Behind []string   `json:"behind"`
	}
	if err := c.Call(ctx, http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
		return err
	}

	// A node of a later release serves no request below the floor, so the client's retries wait for it.
	servesBelowFloor := s.Newest == meta.LevelFloor && s.Level < meta.LevelFloor
	switch {
	case s.Newest < meta.LevelFloor:
		return Refusal(c.URL())
	case servesBelowFloor && len(s.Behind) > 0:
		return Refusal(strings.Join(s.Behind, "; "))
	}
	return nil
}

// Check is like [CheckCluster] for users, who cannot read the cluster's level. It asks one node, and leaves other
// refusals to the request that follows.
func Check(ctx context.Context, c *client.Client) error {
	probe := c.Clone()
	probe.Scheme = ""
	if accounts.KindOfSecret(c.Key) != accounts.KindHashBinKey { // it would count as a wrong key
		probe.Key = ""
	}

	err := probe.Call(ctx, http.MethodGet, floorRoute, nil, nil)
	e, responded := errors.AsType[*client.Error](err)
	switch {
	case !responded:
		return err
	case IsMissingRoute(e):
		return Refusal(e.Node)
	}
	return nil
}

// Refusal returns the error of a command that has sent no change, because the named nodes are below [meta.LevelFloor].
func Refusal(nodes string) error {
	return exitcode.Attach(exitcode.Refused, fmt.Errorf("nothing was changed, because a part of the request could be ignored. %s", Advice(nodes)))
}

// Advice returns the next step for the named nodes.
func Advice(nodes string) string { return nodes + " may run an older version: upgrade it" }

// AdviceFor returns the next step if a node of an earlier release can be the cause of an error, or "".
func AdviceFor(e *client.Error) string {
	switch {
	case e.Code() == errcode.EndpointNotFound && strings.HasPrefix(e.Path, "/api/admin/"):
		return Advice(e.Node) + " or, if admin_api is off, give its admin port with --url"
	case IsMissingRoute(e) && strings.HasPrefix(e.Path, "/api/"):
		return Advice(e.Node)
	}
	return ""
}

// IsMissingRoute reports whether the HashBin or admin API of a node lacks the route of a request.
func IsMissingRoute(e *client.Error) bool {
	return e.Code() == errcode.EndpointNotFound || e.Code() == errcode.MethodNotAllowed
}
