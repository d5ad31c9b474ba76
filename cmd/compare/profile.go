package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// profileWithin limits the wait for a profile that has been stopped.
const profileWithin = 30 * time.Second

// startProfiles starts a CPU profile on each node. The returned function stops them, and saves them as STEM-nN.pb.gz.
//
// A request must give the profile's duration in advance, which is unknown for a job. So it asks for an hour, and later
// closes its half of the connection. That cancels the handler, which then responds with the samples that it has.
func startProfiles(ctx context.Context, adminURLs []string, stem string) (stop func() error, err error) {
	if err := os.MkdirAll(filepath.Dir(stem), 0o700); err != nil {
		return nil, err
	}

	var conns []*net.TCPConn
	stop = func() error {
		var errs []error
		for _, c := range conns {
			errs = append(errs, c.CloseWrite(), c.SetDeadline(time.Now().Add(profileWithin)))
		}
		for i, c := range conns {
			errs = append(errs, saveProfile(c, fmt.Sprintf("%s-n%d.pb.gz", stem, i+1)), c.Close())
		}
		return errors.Join(errs...)
	}

	for _, u := range adminURLs {
		host := strings.TrimPrefix(u, "http://")
		c, err := (&net.Dialer{}).DialContext(ctx, "tcp", host)
		if tcp, ok := c.(*net.TCPConn); ok {
			conns = append(conns, tcp)
			_, err = fmt.Fprintf(c, "GET /debug/pprof/profile?seconds=3600 HTTP/1.1\r\nHost: %s\r\n\r\n", host)
		}
		if err != nil {
			return nil, errors.Join(err, stop())
		}
	}
	return stop, nil
}

func saveProfile(from io.Reader, file string) error {
	resp, err := http.ReadResponse(bufio.NewReader(from), nil)
	if err != nil {
		return fmt.Errorf("read a profile: %w", err)
	}
	body, err := io.ReadAll(resp.Body)
	if err = errors.Join(err, resp.Body.Close()); err != nil {
		return fmt.Errorf("read a profile: %w", err)
	}

	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("read a profile: %s: %s", resp.Status, body)
	}
	return os.WriteFile(file, body, 0o600)
}
