package health

import "time"

// WrongLinks describes a request that came through a proxy, and whose answer has links that don't
// lead back to the proxy.
type WrongLinks struct {
	Why string
	At  time.Time
}

// LinkReasons returns a health reason if a recent response had links that don't lead back to the proxy.
func LinkReasons(w *WrongLinks, now time.Time) []Reason {
	if w == nil || now.Sub(w.At) > forwarderKept {
		return nil
	}
	return []Reason{{Code: CodeLinks, Count: 1, Text: w.Why}}
}
