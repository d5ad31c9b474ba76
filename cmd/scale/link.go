package main

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	oneWayDelay   = 25 * time.Millisecond
	packetBytes   = 64 << 10
	packetsQueued = 64 // so a connection has at most 4 MiB under way, like one of TCP
)

// distantLink relays connections with the delay between two sites. Not every kernel can delay packets itself.
type distantLink struct {
	received atomic.Int64 // bytes of responses
	wg       sync.WaitGroup
}

// relay returns a URL that leads to an address until ctx ends.
func (l *distantLink) relay(ctx context.Context, to string) (string, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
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
	return "http://" + listener.Addr().String(), nil
}

func (l *distantLink) forward(from, to net.Conn, count *atomic.Int64) {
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
			queue <- packet{data: slices.Clone(buffer[:n]), due: time.Now().Add(oneWayDelay)}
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
