package paste69_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/testenv"
)

// beginSlowUpload sends the head of an upload and the first bytes of its body. It returns the
// status once the node reads the body (100), or refuses the upload.
func beginSlowUpload(t *testing.T, addr, from string) int {
	t.Helper()
	var d net.Dialer
	conn, err := d.DialContext(t.Context(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	const head = "POST /p HTTP/1.1\r\nHost: bin.example\r\nX-Forwarded-For: %s\r\nContent-Type: text/plain\r\nContent-Length: 1000000\r\nExpect: 100-continue\r\n\r\n"
	if _, err := fmt.Fprintf(conn, head, from); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	var status int
	if _, err := fmt.Sscanf(line, "HTTP/1.1 %d", &status); err != nil {
		t.Fatalf("%q: %v", line, err)
	}
	if status == http.StatusContinue {
		_, _ = io.WriteString(conn, "the rest comes later")
	}
	return status
}

// TestSlowUploadsStopNobody lets strangers begin more uploads than the node has places for. Others
// still upload, and one address can't have more than its part of the open requests.
func TestSlowUploadsStopNobody(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := dialect.NewFixture(t, func(c *node.Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	account(t, r, "owner@example.com")
	r.Call(t, http.MethodPatch, "/api/admin/settings", r.Node.AdminToken(), `{"paste69": {"rates": {"write_addr": {"per_second": 0, "burst": 0}}}}`)
	each := int(r.Node.Service().Settings().ConcurrentIP)
	addr, slow := r.Node.Addresses().HTTP, 0
	for i := range 5 {
		for range each {
			if status := beginSlowUpload(t, addr, fmt.Sprintf("203.0.113.%d", i+1)); status != http.StatusContinue {
				t.Fatalf("slow upload %d: %d", slow+1, status)
			}
			slow++
		}
	}
	if status := beginSlowUpload(t, addr, "203.0.113.1"); status != http.StatusTooManyRequests {
		t.Errorf("an address has %d requests open, and one more: %d", each, status)
	}
	start := time.Now()
	a := r.Send(t, dialogue.Request{
		Method: http.MethodPost, Target: "/p", Body: strings.Repeat("x", 100_000), Header: []string{"Content-Type: text/plain", "X-Forwarded-For: 198.51.100.7"},
	})
	if a.Status != http.StatusOK {
		t.Errorf("beside %d slow uploads: %d %s", slow, a.Status, a.Body)
	}
	t.Logf("an upload of 100 KB beside %d slow ones took %v", slow, time.Since(start).Round(time.Millisecond))
}
