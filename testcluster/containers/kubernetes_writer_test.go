package containers

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sync/errgroup"

	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// kubeWriter uploads objects through the service, without retries, and records the acknowledged ones.
type kubeWriter struct {
	user   *kubeUser
	client *minio.Client
	stop   func()

	mu           sync.Mutex
	acknowledged []string // each object is named after its hash
	failures     []error  // since the last check
}

func (u *kubeUser) transport() *http.Transport {
	// Each request has a new connection, for which the service chooses a pod again.
	return &http.Transport{DialContext: u.nodes[0].DialContext, DisableKeepAlives: true, ExpectContinueTimeout: time.Hour}
}

func (u *kubeUser) s3(address string) *minio.Client {
	u.t.Helper()
	key := credentials.NewStaticV4("ringbin", u.sh("cat s3.secret"), "")
	client, err := minio.New(address, &minio.Options{Creds: key, Transport: u.transport(), Region: "us-east-1", MaxRetries: 1})
	if err != nil {
		u.t.Fatal(err)
	}
	return client
}

func (u *kubeUser) startWriter() *kubeWriter {
	u.t.Helper()
	w := &kubeWriter{user: u}
	w.start()
	return w
}

// start writes to the current namespace's service until stop is called.
func (w *kubeWriter) start() {
	w.user.t.Helper()
	w.client = w.user.s3(w.user.sh("kubectl get service ringbin -o jsonpath={.spec.clusterIP}"))

	ctx, cancel := context.WithCancel(w.user.t.Context())
	var running sync.WaitGroup
	w.stop = func() {
		cancel()
		running.Wait()
	}
	w.user.t.Cleanup(w.stop)

	// The smallest content is part of its CID, and the largest goes to a drive.
	sizes := []int{600_000, 40, 300, 300, 300, 300, 20_000, 20_000, 20_000, 20_000}
	running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			w.put(sizes[i%len(sizes)])
			time.Sleep(200 * time.Millisecond)
		}
	})
}

func hashName(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

func hashedObject(size int) (name string, content []byte) {
	content = make([]byte, size)
	_, _ = rand.Read(content) // it never fails
	return hashName(content), content
}

func (w *kubeWriter) put(size int) {
	ctx, cancel := context.WithTimeout(w.user.t.Context(), testenv.Scale(15*time.Second))
	defer cancel()

	name, content := hashedObject(size)
	_, err := w.client.PutObject(ctx, "files", name, bytes.NewReader(content), int64(size), minio.PutObjectOptions{})
	w.record(name, err)
}

func (w *kubeWriter) record(name string, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if err != nil {
		w.failures = append(w.failures, err)
		return
	}
	w.acknowledged = append(w.acknowledged, name)
}

func (w *kubeWriter) names() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acknowledged)
}

func (w *kubeWriter) verify(name string) error {
	object, _, _, err := minio.Core{Client: w.client}.GetObject(w.user.t.Context(), "files", name, minio.GetObjectOptions{})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	defer func() { _ = object.Close() }()

	content, err := io.ReadAll(object)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if hashName(content) != name {
		return fmt.Errorf("%s: its %d bytes have another hash", name, len(content))
	}
	return nil
}

// check waits for new writes, and then reads all acknowledged objects. It returns the failed writes since the last check.
func (w *kubeWriter) check(event string) []error {
	t := w.user.t
	t.Helper()
	before := len(w.names())
	wait.For(t, kubeStepWait, "writes after "+event, func() bool { return len(w.names()) >= before+10 })

	names := w.names()
	var readers errgroup.Group
	readers.SetLimit(8)
	for _, name := range names {
		readers.Go(func() error { return w.verify(name) })
	}
	if err := readers.Wait(); err != nil {
		t.Fatalf("%s: an acknowledged write is unreadable: %v", event, err)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	failures := w.failures
	w.failures = nil
	t.Logf("%s: all %d acknowledged writes are intact; %d writes failed in this step", event, len(names), len(failures))
	return failures
}

// checkUninterrupted is check for an event that clients must not notice.
func (w *kubeWriter) checkUninterrupted(event string) {
	w.user.t.Helper()
	if failures := w.check(event); len(failures) > 0 {
		w.user.t.Errorf("%s: a write failed: %v", event, failures[0])
	}
}

// putAround uploads one half of an object to a pod before an event, and the other after it.
func (w *kubeWriter) putAround(address string, event func()) {
	t := w.user.t
	t.Helper()
	name, content := hashedObject(300_000)
	link, err := w.user.s3(address).PresignedPutObject(t.Context(), "files", name, time.Hour)
	if err != nil {
		t.Fatal(err)
	}

	body, sender := io.Pipe()
	defer func() { _ = sender.Close() }()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, link.String(), body)
	if err != nil {
		t.Fatal(err)
	}
	request.ContentLength = int64(len(content))
	request.Header.Set("Expect", "100-continue") // so the first half waits until the node reads it

	result := make(chan string, 1)
	go func() {
		response, err := w.user.transport().RoundTrip(request)
		if err != nil {
			result <- err.Error()
			return
		}
		_ = response.Body.Close()
		result <- response.Status
	}()

	// The result shows a failed write.
	_, _ = sender.Write(content[:len(content)/2])
	event()
	_, _ = sender.Write(content[len(content)/2:])
	_ = sender.Close()
	if got := <-result; got != "200 OK" {
		t.Fatalf("the upload in progress: %s", got)
	}
	w.record(name, nil)
}
