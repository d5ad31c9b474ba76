package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
)

// FetchAllPages fetches all pages of a list. member is the JSON member of
// a response that contains the list.
func FetchAllPages[T any](ctx context.Context, c *client.Client, path, member string) ([]T, error) {
	if strings.Contains(path, "?") {
		path += "&limit=100"
	} else {
		path += "?limit=100"
	}

	all := []T{}
	query := ""
	for {
		var page map[string]json.RawMessage
		if err := c.Call(ctx, http.MethodGet, path+query, nil, &page); err != nil {
			return nil, err
		}

		var items []T
		if err := json.Unmarshal(page[member], &items); err != nil {
			return nil, fmt.Errorf("%s of %s: %w", member, path, err)
		}
		all = append(all, items...)

		var next *string
		if err := json.Unmarshal(page["next_cursor"], &next); err != nil {
			return nil, fmt.Errorf("next_cursor of %s: %w", path, err)
		}
		if next == nil {
			return all, nil
		}
		query = "&cursor=" + url.QueryEscape(*next)
	}
}

// PrintResponse sends a request and prints the response. It prints JSON with --output json, and otherwise calls
// the callback `words` to print text.
func PrintResponse[T any](cmd *cobra.Command, c *client.Client, method, path string, in any, words func(w io.Writer, v T)) error {
	var v T
	if err := c.Call(cmd.Context(), method, path, in, &v); err != nil {
		return err
	}
	return PrintResult(cmd, v, func(w io.Writer) { words(w, v) })
}
