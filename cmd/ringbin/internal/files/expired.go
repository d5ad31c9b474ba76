package files

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// explainExpiredName replaces the error for a name that was not found, if its files can still be extended.
func explainExpiredName(ctx context.Context, c *client.Client, name string, missing error) error {
	t, err := resolveName(ctx, c, name, extendableFiles)
	if err != nil || !slices.ContainsFunc(t.files, metadata.isExpired) {
		return missing
	}
	return exitcode.Attach(exitcode.NotFound, fmt.Errorf("%q has expired. To bring it back, run: ringbin extend %s", name, cli.QuotePathForShell(name)))
}

// explainExpiredCID adds advice to the error for content that was not found, if the caller can still extend it.
func (t operand) explainExpiredCID(ctx context.Context, failure error) error {
	if !cli.HasStatus(failure, http.StatusNotFound) || !t.named || t.client.Key == "" {
		return failure
	}

	own, err := fetchOwnUpload(ctx, t.client, t.cid.String())
	if err != nil || !own.isExpired() {
		return failure
	}
	return fmt.Errorf("%w. Your upload has expired. To bring it back, run: ringbin extend %s", failure, t.cid)
}
