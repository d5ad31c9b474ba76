// Package watch notifies several goroutines of a change.
package watch

import "sync"

// List is a set of subscribers, each with a channel on which it is notified of changes. The zero value is ready for use.
type List struct {
	mu  sync.Mutex // protects the field all
	all map[chan struct{}]struct{}
}

// Watch returns a channel that gets a tick after each change. Ticks that were not received yet
// merge into one. Calling stop unsubscribes the channel.
func (l *List) Watch() (ticks <-chan struct{}, stop func()) {
	ch := make(chan struct{}, 1)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all == nil {
		l.all = map[chan struct{}]struct{}{}
	}
	l.all[ch] = struct{}{}
	return ch, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.all, ch)
	}
}

// Notify notifies all watchers of a change. It never blocks.
func (l *List) Notify() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for ch := range l.all {
		select {
		case ch <- struct{}{}:
		default: // an earlier tick was not received yet
		}
	}
}
