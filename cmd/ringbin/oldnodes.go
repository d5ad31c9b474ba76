package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/storage/meta"
)

// This file deals with nodes of earlier releases. They refuse a route that they lack, but ignore an unknown field.

// levelReleases names the first release that supports each cluster level.
var levelReleases = map[meta.Level]string{
	meta.Level3: "1.0.0", meta.Level4: "1.1.0", meta.Level5: "1.2.0", meta.Level6: "1.3.0", meta.Level7: "1.4.0",
}

// requireLevel returns an error unless every member supports the level, and therefore the named options. It asks about
// all members because a retry or a load balancer can send the change itself to any of them. c needs the admin token.
func requireLevel(ctx context.Context, c *client.Client, level meta.Level, options string) error {
	var s struct {
		Level  meta.Level `json:"level"`
		Newest meta.Level `json:"newest_level"`
		Behind []string   `json:"behind"`
	}
	if err := c.Call(ctx, http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
		return err
	}
	switch {
	case s.Newest < level:
		return upgradeError(options, level, c.URL())
	case s.Level < level && len(s.Behind) > 0:
		return upgradeError(options, level, strings.Join(s.Behind, "; "))
	}
	return nil
}

// requireLevel3AtNode is requireLevel for users, who cannot read the cluster's level. It looks for a route of the same
// release at one node, and leaves other refusals to the request that follows.
func requireLevel3AtNode(ctx context.Context, c *client.Client, options string) error {
	anonymous := c.Clone()
	anonymous.Key = ""
	err := anonymous.Call(ctx, http.MethodGet, "/api/quota", nil, nil)
	e, responded := errors.AsType[*client.Error](err)
	switch {
	case !responded:
		return err
	case isMissingRoute(e):
		return upgradeError(options, meta.Level3, e.Node)
	}
	return nil
}

// lacksKeyPolicies reports whether a node has refused a key with a policy because it knows no such keys.
func lacksKeyPolicies(ctx context.Context, c *client.Client, operator bool, refusal error) bool {
	if !hasStatus(refusal, http.StatusBadRequest) && !hasStatus(refusal, http.StatusMethodNotAllowed) {
		return false
	}
	e, responded := errors.AsType[*client.Error](c.Call(ctx, http.MethodGet, keysPath(operator)+"/explain", nil, nil))
	return responded && isMissingRoute(e)
}

func upgradeError(options string, level meta.Level, nodes string) error {
	return exitcode.Attach(exitcode.Refused,
		fmt.Errorf("nothing was changed, because nodes before version %s would ignore %s. First upgrade %s", levelReleases[level], options, nodes))
}

// isMissingRoute reports whether the HashBin or admin API of a node lacks the route of a request.
func isMissingRoute(e *client.Error) bool {
	return e.Code() == "endpoint_not_found" || e.Code() == "method_not_allowed"
}

// adviceForOldNode returns the next step if a node of an earlier release can be the cause of an error, or "".
func adviceForOldNode(e *client.Error) string {
	advice := e.Node + " may run an older version"
	rest, ofAccount := strings.CutPrefix(e.Path, "/api/admin/accounts/")
	account, _, _ := strings.Cut(rest, "/")
	switch {
	case e.Code() == "endpoint_not_found" && strings.HasPrefix(e.Path, "/api/admin/"):
		return advice + ": upgrade it or, if admin_api is off, give its admin port with --url"
	case isMissingRoute(e) && strings.HasPrefix(e.Path, "/api/"):
		return advice + ": upgrade it"
	case ofAccount && strings.Contains(account, "@") && strings.HasPrefix(e.Error(), "Not found ("): // since 1.2.0 it names the kind of object
		return advice + `: upgrade it, or give the account's id from "ringbin account list"`
	}
	return ""
}
