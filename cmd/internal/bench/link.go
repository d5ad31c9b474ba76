package bench

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	packetBytes   = 64 << 10
	packetsQueued = 64 // so a connection has at most 4 MiB under way, like one of TCP
)

// Link relays connections with the delay between two sites. Not every kernel can delay packets itself.
type Link struct {
	RoundTrip time.Duration

	received atomic.Int64 // bytes of responses
	wg       sync.WaitGroup
}

// Received returns the bytes of all responses so far.
func (l *Link) Received() int64 { return l.received.Load() }

// Wait waits until the relays, whose contexts must have ended, have closed their connections.
func (l *Link) Wait() { l.wg.Wait() }

// Relay listens at one address, and leads to another until ctx ends. It returns the first one with its actual port.
func (l *Link) Relay(ctx context.Context, at, to string) (string, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", at)
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })

	l.wg.Go(func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			far, err := new(net.Dialer).DialContext(ctx, "tcp", to)
			if err != nil {
				_ = near.Close()
				continue
			}
			context.AfterFunc(ctx, func() {
				_ = near.Close()
				_ = far.Close()
			})

			l.forward(near, far, new(atomic.Int64))
			l.forward(far, near, &l.received)
		}
	})
	return listener.Addr().String(), nil
}

func (l *Link) forward(from, to net.Conn, count *atomic.Int64) {
	type packet struct {
		data []byte
		due  time.Time
	}
	queue := make(chan packet, packetsQueued)

	l.wg.Go(func() {
		defer close(queue)
		buffer := make([]byte, packetBytes)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			count.Add(int64(n))
			queue <- packet{data: slices.Clone(buffer[:n]), due: time.Now().Add(l.RoundTrip / 2)}
		}
	})

	l.wg.Go(func() {
		for p := range queue {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // the other direction notices a failure
		}
		_ = to.Close()
	})
}
