// Package workers tracks the goroutines that requests start on behalf of a component.
package workers

import "sync"

// Group is like a [sync.WaitGroup], but Go may be called during Wait, where that type panics. A shutdown whose time has
// run out does not wait for requests, so they can start a goroutine at any moment. The zero value is ready for use.
type Group struct {
	mu      sync.Mutex // protects the fields below
	running int
	idle    chan struct{} // closed when running falls to 0
}

// Go calls f in a new goroutine. If the owner is already closed, f must notice that and return soon.
func (g *Group) Go(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running == 0 {
		g.idle = make(chan struct{})
	}
	g.running++

	go func() {
		defer g.finish()
		f()
	}()
}

func (g *Group) finish() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running--
	if g.running == 0 {
		close(g.idle)
	}
}

// Wait returns once there has been a moment without a running goroutine.
func (g *Group) Wait() {
	g.mu.Lock()
	idle := g.idle
	g.mu.Unlock()

	if idle != nil {
		<-idle
	}
}
