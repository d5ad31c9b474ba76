package health

import "time"

// WrongLinks records that a response sent through a reverse proxy contained URLs that don't point to the proxy, so the
// client probably can't follow them.
type WrongLinks struct {
	Why string
	At  time.Time
}

// WrongLinkReasons returns a health reason if a recent response through a reverse proxy contained URLs
// that don't point to the proxy.
func WrongLinkReasons(w *WrongLinks, now time.Time) []Reason {
	if w == nil || now.Sub(w.At) > forwarderKept {
		return nil
	}
	return []Reason{{Code: CodeLinks, Count: 1, Text: w.Why}}
}
