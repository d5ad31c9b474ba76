package browser

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/chromedp/chromedp"
)

// accessibilityViolations returns the accessibility violations that axe-core finds in the open page. The
// environment variable RINGBIN_AXE is the path of axe.min.js. If it is unset, nothing is checked.
// The file is not in this repository because of its licence, MPL 2.0.
func accessibilityViolations(ctx context.Context) ([]string, error) {
	name := os.Getenv("RINGBIN_AXE")
	if name == "" {
		return nil, nil
	}
	script, err := os.ReadFile(filepath.Clean(name))
	if err != nil {
		return nil, fmt.Errorf("axe-core: %w", err)
	}
	if _, err := chromedp.Run(ctx, chromedp.Evaluate[bool](string(script)+"\n;true")); err != nil {
		return nil, err
	}
	return chromedp.Run(ctx, chromedp.Evaluate[[]string](audit, chromedp.EvalAwaitPromise))
}

const audit = `axe.run(document, {resultTypes: ["violations"]}).then((found) => found.violations.flatMap((v) =>
  v.nodes.slice(0, 3).map((n) => v.id + ": " + n.target.join(" ") + ": " + n.failureSummary.replace(/\s+/g, " "))))`
