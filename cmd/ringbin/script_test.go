package main

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"ringbin/testcluster/testenv"
)

// Timeout of a script's waits, pause between two polls, and pause of a slow
// server.
const (
	scriptWait      = 30 * time.Second
	scriptPollEvery = 20 * time.Millisecond
	slowPart        = 100 * time.Millisecond
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"ringbin": main})
}

// TestScripts runs the command line as users do. Each line of a script is a
// process of its own.
func TestScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Dir:       "testdata/script",
		Condition: condition,
		Setup: func(env *testscript.Env) error {
			env.Vars = append(env.Vars, testenv.SmallDiskReserves()...)
			env.Setenv("RAFT_MULTIPLIER", strconv.Itoa(testenv.RaftMultiplierFor(2))) // for scripts with several nodes
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"freeports":  freePorts,
			"freeblock":  freeBlock,
			"ready":      ready,
			"signal":     signalTo,
			"keep":       keep,
			"keepjson":   keepJSON,
			"isjson":     isJSON,
			"failure":    failure,
			"exits":      exits,
			"fakeserver": fakeServer,
			"certpair":   certPair,
			"served":     served,
			"admitted":   admitted,
			"waitlog":    waitLog,
			"until":      until,
			"random":     random,
			"onlyfiles":  onlyFiles,
			"sendform":   sendForm,
		},
	})
}

// condition evaluates the conditions that testscript does not know. A long script begins with
// "[!long] skip".
func condition(name string) (bool, error) {
	if name != "long" {
		return false, fmt.Errorf("unknown condition %q", name)
	}
	return testenv.IsLong(), nil
}

// poll returns once holds returns true. On a timeout the script fails.
func poll(ts *testscript.TestScript, what string, holds func() bool) {
	for deadline := time.Now().Add(testenv.Scale(scriptWait)); !holds(); {
		if time.Now().After(deadline) {
			ts.Fatalf("%s: not within %s", what, testenv.Scale(scriptWait))
		}
		time.Sleep(scriptPollEvery) // pause between two polls
	}
}

func usage(ts *testscript.TestScript, ok bool, text string) {
	if !ok {
		ts.Fatalf("usage: %s", text)
	}
}

// freePorts sets each variable to a free loopback address.
func freePorts(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) > 0, "freeports VAR...")
	for _, v := range args {
		ts.Setenv(v, net.JoinHostPort("127.0.0.1", strconv.Itoa(testenv.FreePorts(ts, 1))))
	}
}

// freeBlock sets a variable to the first of n consecutive free ports.
func freeBlock(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 2, "freeblock VAR N")
	n, err := strconv.Atoi(args[1])
	ts.Check(err)
	ts.Setenv(args[0], strconv.Itoa(testenv.FreePorts(ts, n)))
}

// anyCertificate returns a configuration that accepts self-signed certificates.
func anyCertificate() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

// ready waits until the node at a URL serves requests.
func ready(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 1, "ready URL")
	c := &http.Client{Timeout: testenv.Scale(time.Second), Transport: &http.Transport{TLSClientConfig: anyCertificate(), DisableKeepAlives: true}}
	poll(ts, args[0]+" ready", func() bool {
		resp, err := c.Get(args[0] + "/readyz")
		if err != nil {
			return false
		}
		return resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
}

// signalTo sends a signal to the background commands that have a text in their
// arguments.
func signalTo(ts *testscript.TestScript, neg bool, args []string) {
	signals := map[string]os.Signal{"TERM": syscall.SIGTERM, "HUP": syscall.SIGHUP, "INT": syscall.SIGINT, "KILL": syscall.SIGKILL}
	usage(ts, !neg && len(args) == 2 && signals[args[0]] != nil, "signal TERM|HUP|INT|KILL TEXT")
	sent := 0
	for _, cmd := range ts.BackgroundCmds() {
		if strings.Contains(strings.Join(cmd.Args, " "), args[1]) {
			ts.Check(cmd.Process.Signal(signals[args[0]]))
			sent++
		}
	}
	if sent == 0 {
		ts.Fatalf("no background command has %q", args[1])
	}
}

// keep sets a variable to the output of the last command.
func keep(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 1, "keep VAR")
	text := strings.TrimSpace(ts.ReadFile("stdout"))
	if text == "" {
		ts.Fatalf("the last command printed nothing")
	}
	ts.Setenv(args[0], text)
}

// keepJSON sets a variable to a field of the JSON that the last command printed.
// Of a list it uses the first element.
func keepJSON(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 2, "keepjson VAR FIELD")
	var v any
	decoder := json.NewDecoder(strings.NewReader(ts.ReadFile("stdout")))
	decoder.UseNumber() // a large float64 would be printed with an exponent
	ts.Check(decoder.Decode(&v))
	if list, ok := v.([]any); ok && len(list) > 0 {
		v = list[0]
	}
	object, _ := v.(map[string]any)
	if object[args[1]] == nil {
		ts.Fatalf("no field %q in what the last command printed", args[1])
	}
	ts.Setenv(args[0], fmt.Sprint(object[args[1]]))
}

// isJSON checks that the last command printed JSON and nothing else.
func isJSON(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 0, "isjson")
	if text := ts.ReadFile("stdout"); !json.Valid([]byte(text)) {
		ts.Fatalf("not JSON: %s", text)
	}
	if text := ts.ReadFile("stderr"); text != "" {
		ts.Fatalf("beside JSON: %s", text)
	}
}

// failure checks that the last command printed one line to stderr, in the form of
// all error messages, and that it matches a pattern.
func failure(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 1, "failure PATTERN")
	text := ts.ReadFile("stderr")
	if strings.Count(text, "\n") != 1 || !strings.HasPrefix(text, "ringbin: ") || !strings.HasSuffix(text, "\n") {
		ts.Fatalf("not one line of an error: %q", text)
	}
	if !regexp.MustCompile("(?m)" + args[0]).MatchString(text) {
		ts.Fatalf("no match for %q in %q", args[0], text)
	}
}

// exits runs a command and checks its exit code.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) > 1, "exits CODE COMMAND...")
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		e, ok := errors.AsType[*exec.ExitError](err)
		if !ok {
			ts.Fatalf("%v", err)
		}
		got = e.ExitCode()
	}
	if got != want {
		ts.Fatalf("%q exits with %d, not %d", args[1:], got, want)
	}
}

// fakeServer sets a variable to the URL of a server that answers every request
// with the content of a file, either correctly or with the given fault.
func fakeServer(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 3, "fakeserver VAR wrong|truncated|longer|right|slow|busy FILE")
	content := []byte(ts.ReadFile(args[2]))
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		switch args[1] {
		case "wrong":
			other := bytes.Clone(content)
			other[len(other)/2] ^= 1
			_, _ = w.Write(other)
		case "truncated":
			w.Header().Set("Content-Length", strconv.Itoa(len(content)))
			_, _ = w.Write(content[:len(content)/2])
		case "longer":
			_, _ = w.Write(append(slices.Clone(content), "more"...))
		case "slow":
			for part := range slices.Chunk(content, len(content)/8+1) {
				_, _ = w.Write(part)
				_ = http.NewResponseController(w).Flush() // the server of httptest supports it
				time.Sleep(slowPart)                      // simulates a slow network
			}
		case "busy":
			http.Error(w, `{"error":"Not now","code":"unavailable"}`, http.StatusServiceUnavailable)
		default:
			_, _ = w.Write(content)
		}
	}))
	ts.Defer(s.Close)
	ts.Setenv(args[0], s.URL)
}

// certPair writes a self-signed certificate and its key.
func certPair(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 3, "certpair CERT KEY NAME")
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	ts.Check(err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: args[2]},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	ts.Check(err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600))
}

// served waits until the server at an address presents the certificate with the
// given name.
func served(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 2, "served ADDR NAME")
	poll(ts, "certificate of "+args[1], func() bool {
		d := tls.Dialer{Config: anyCertificate()}
		conn, err := d.DialContext(context.Background(), "tcp", args[0])
		if err != nil {
			return false
		}
		defer func() { _ = conn.Close() }()
		tc, ok := conn.(*tls.Conn)
		return ok && tc.ConnectionState().PeerCertificates[0].Subject.CommonName == args[1]
	})
}

// admitted sends n requests with a key. None may be refused for a rate limit or
// for the key.
func admitted(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 3, "admitted URL KEY N")
	n, err := strconv.Atoi(args[2])
	ts.Check(err)
	req, err := http.NewRequest(http.MethodGet, args[0], http.NoBody)
	ts.Check(err)
	req.Header.Set("Authorization", "Bearer "+args[1])
	c := &http.Client{Timeout: testenv.Scale(scriptWait)}
	for i := range n {
		resp, err := c.Do(req)
		ts.Check(err)
		ts.Check(resp.Body.Close())
		if resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode == http.StatusUnauthorized {
			ts.Fatalf("request %d of %d is answered with %d", i+1, n, resp.StatusCode)
		}
	}
}

// waitLog waits until a file matches a pattern. It is for files that a background
// command writes.
func waitLog(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 2, "waitlog FILE PATTERN")
	re := regexp.MustCompile(args[1])
	poll(ts, args[1], func() bool {
		b, err := os.ReadFile(ts.MkAbs(args[0]))
		return err == nil && re.Match(b)
	})
}

// until repeats a command until its standard output matches a pattern, whatever its exit code.
func until(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) > 1, "until PATTERN COMMAND...")
	pattern := regexp.MustCompile("(?m)" + args[0])
	poll(ts, "output that matches "+args[0], func() bool {
		_ = ts.Exec(args[1], args[2:]...) // only the output counts
		if pattern.MatchString(ts.ReadFile("stdout")) {
			return true
		}
		time.Sleep(slowPart) // each attempt starts a process
		return false
	})
}

// random writes a file of the given size with random bytes.
func random(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) == 2, "random FILE SIZE")
	n, err := strconv.Atoi(args[1])
	ts.Check(err)
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), b, 0o600))
}

// onlyFiles checks that a directory contains exactly the given names. Hidden
// files count too.
func onlyFiles(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, !neg && len(args) >= 1, "onlyfiles DIR [NAME...]")
	entries, err := os.ReadDir(ts.MkAbs(args[0]))
	ts.Check(err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	want := slices.Sorted(slices.Values(args[1:]))
	if !slices.Equal(names, want) {
		ts.Fatalf("%s holds %q, not %q", args[0], names, want)
	}
}

// sendForm sends a form to a URL, as a browser would, and prints the response. The fields
// may have escapes. With !, the response must be an error.
func sendForm(ts *testscript.TestScript, neg bool, args []string) {
	usage(ts, len(args) >= 1, "sendform URL [FIELD=VALUE...]")
	c := &http.Client{Timeout: testenv.Scale(scriptWait)}
	resp, err := c.Post(args[0], "application/x-www-form-urlencoded", strings.NewReader(strings.Join(args[1:], "&")))
	ts.Check(err)
	defer func() { _ = resp.Body.Close() }()
	_, err = io.Copy(ts.Stdout(), resp.Body)
	ts.Check(err)
	if failed := resp.StatusCode >= http.StatusBadRequest; failed != neg {
		ts.Fatalf("the answer is %s", resp.Status)
	}
}
