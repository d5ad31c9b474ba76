package browser

import (
	"context"
	"fmt"
	"os"
	"sync"

	"github.com/chromedp/cdproto/audits"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"ringbin/testcluster/testenv"
)

// WantsAllScreens reports whether the environment variable RINGBIN_SCREENS is set. If so, tests use
// every entry of [Screens] and take full-page screenshots.
func WantsAllScreens() bool { return os.Getenv("RINGBIN_SCREENS") != "" }

// Screen is a screen size and a colour scheme in which a page is tested.
type Screen struct {
	Name          string
	width, height int64
	phone         bool
	scheme        string
}

// Screens are the viewports and colour schemes in which pages are tested. "desktop-light" and
// "narrow-dark" reveal the most bugs.
var Screens = []Screen{
	{"desktop-light", 1280, 800, false, "light"},
	{"desktop-dark", 1280, 800, false, "dark"},
	{"phone-light", 390, 844, true, "light"},
	{"narrow-dark", 320, 640, true, "dark"},
	{"phone-dark", 390, 844, true, "dark"},
}

// Complaints collects the errors and warnings that the browser reports for a
// page.
type Complaints struct {
	mu  sync.Mutex
	all []string
}

func (c *Complaints) add(form string, a ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, fmt.Sprintf(form, a...))
}

// Take returns the browser's errors and warnings since the last call of Take.
func (c *Complaints) Take() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.all
	c.all = nil
	return all
}

func (c *Complaints) record(event any) {
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		c.add("exception: %s", e.ExceptionDetails.Text)
	case *runtime.EventConsoleAPICalled:
		c.add("console: %s", e.Type)
	case *log.EventEntryAdded:
		c.add("log: %s %s\n", e.Entry.Text, e.Entry.URL)
	case *page.EventJavascriptDialogOpening:
		c.add("dialog: %s", e.Message)
	case *audits.EventIssueAdded:
		if e.Issue.Code == audits.InspectorIssueCodeContentSecurityPolicyIssue {
			c.add("policy: %+v", e.Issue.Details.ContentSecurityPolicyIssueDetails)
		}
	}
}

// Emulate makes the browser emulate a screen.
func Emulate(s Screen) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		options := []chromedp.EmulateViewportOption{}
		if s.phone {
			options = append(options, chromedp.EmulateMobile, chromedp.EmulateTouch)
		}
		if _, err := chromedp.EmulateViewport(s.width, s.height, options...)(ctx, target); err != nil {
			return err
		}
		_, err := cdp.Call(ctx, target, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: s.scheme}},
		})
		return err
	})
}

// Layout describes the problems found in a page as the browser rendered it.
type Layout struct {
	TooWide  []string // up to five elements that reach beyond the screen
	Touching []string // pairs of buttons without a gap between them
	Styled   bool     // the style sheet was applied
	// Barriers are the accessibility violations that axe-core found. They are checked only if RINGBIN_AXE is set.
	Barriers []string
}

// OpenAndInspect loads a page on an emulated screen, inspects its layout and takes a screenshot.
func OpenAndInspect(ctx context.Context, s Screen, url string) (Layout, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, testenv.Scale(Timeout))
	defer cancel()
	if err := chromedp.Do(ctx, Emulate(s), chromedp.Navigate(url)); err != nil {
		return Layout{}, nil, err
	}
	seen, err := chromedp.Run(ctx, chromedp.Evaluate[Layout](inspect))
	if err != nil {
		return Layout{}, nil, err
	}
	if seen.Barriers, err = accessibilityViolations(ctx); err != nil {
		return Layout{}, nil, err
	}
	shot := chromedp.CaptureScreenshot
	if WantsAllScreens() {
		shot = func() chromedp.Action[[]byte] { return chromedp.FullScreenshot(100) }
	}
	picture, err := chromedp.Run(ctx, shot())
	return seen, picture, err
}

// CollectComplaints starts collecting the errors and warnings that the browser reports.
func CollectComplaints(ctx context.Context) (*Complaints, error) {
	said := &Complaints{}
	if err := chromedp.Listen(ctx, said.record); err != nil {
		return nil, err
	}
	return said, chromedp.Do(ctx, enableLogEvents)
}

// enableLogEvents makes the browser send its log and audit events, which report a page's errors and warnings.
func enableLogEvents(ctx context.Context, target *chromedp.Target) (nothing chromedp.Void, err error) {
	if _, err = cdp.Call(ctx, target, log.Enable, cdp.Empty{}); err == nil {
		_, err = cdp.Call(ctx, target, audits.Enable, cdp.Empty{})
	}
	return nothing, err
}

const inspect = `(() => {
  const width = document.documentElement.clientWidth;
  const wide = document.documentElement.scrollWidth <= width ? [] :
    Array.from(document.querySelectorAll("body *"))
      .filter((e) => e.getBoundingClientRect().right > width + 1 && !e.closest(".sub div")) // the tabs scroll
      .slice(0, 5).map((e) => e.tagName + "." + (e.getAttribute("class") || ""));
  const buttons = [...document.querySelectorAll(".button")].filter(e => e.checkVisibility()), touching = [];
  buttons.forEach((first, i) => {
    for (const second of buttons.slice(i + 1)) {
      const a = first.getBoundingClientRect(), b = second.getBoundingClientRect();
      const gap = Math.max(a.left - b.right, b.left - a.right, a.top - b.bottom, b.top - a.bottom);
      if (Math.abs(gap) < 2) touching.push(first.textContent + " and " + second.textContent); // a sticky bar overlaps by more
    }
  });
  return {TooWide: wide, Touching: touching, Styled: getComputedStyle(document.querySelector(".top")).display === "flex"};
})()`
