package workload

import (
	"bytes"
	cryptorand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
)

// OpenBurn tracks a burn-after-read paste of the PasteWizard API, and the answers that its readers got.
type OpenBurn struct {
	Hash  string
	token string // token of the paste's owner

	mu     sync.Mutex // protects the fields below
	texts  []string   // the texts that the paste may have: the original, and one per edit
	edited string     // the text of the newest edit that was acknowledged
	got    []string   // the readers that got a text
	shown  string     // the text that a reader received
	open   int        // tries without an answer or with an unknown outcome, which may have burned the paste
	wrong  []error    // answers that are never valid
}

// newBurnText returns a text of the given size in bytes that needs no escaping.
// Every text begins differently, so that its beginning is enough to recognize it.
func newBurnText(size int) string {
	mark := "burn-" + cryptorand.Text()
	return mark + strings.Repeat(".", max(0, size-len(mark)))
}

// burnTextPrefix returns the unique prefix of a text from newBurnText.
func burnTextPrefix(text string) []byte {
	mark, _, _ := strings.Cut(text, ".")
	return []byte(mark)
}

// sendCreateBurnPaste sends the request that creates a burn-after-read paste.
func sendCreateBurnPaste(c *client.Client, text, expiry string) (client.Answer, error) {
	b, err := json.Marshal(map[string]any{"content": text, "language": "plaintext", "burn_after_read": 1, "expiry": expiry})
	if err != nil {
		return client.Answer{}, err
	}
	return c.Do(http.MethodPost, "/api/v1/paste_create.php", map[string]string{"Content-Type": "application/json"}, bytes.NewReader(b))
}

// parseBurnResponse parses the response to the request that created a burn-after-read paste, and returns a tracker for
// that paste.
func parseBurnResponse(a client.Answer, token, text string) (*OpenBurn, error) {
	var made struct {
		OK   bool
		Hash string
	}
	if err := a.JSON(&made); err != nil || a.Status != http.StatusOK || !made.OK || made.Hash == "" {
		return nil, fmt.Errorf("make a paste that burns: %d %s", a.Status, a.Body)
	}
	return &OpenBurn{Hash: made.Hash, token: token, texts: []string{text}}, nil
}

// CreateBurnPaste creates a burn-after-read paste with a text of the given size in bytes.
// The client's token needs the write scope.
func CreateBurnPaste(c *client.Client, size int) (*OpenBurn, error) {
	text := newBurnText(size)
	a, err := sendCreateBurnPaste(c, text, "never")
	if err != nil {
		return nil, err
	}
	return parseBurnResponse(a, c.Key, text)
}

// postForm sends a form as POST.
func postForm(c *client.Client, path string, fields url.Values) (client.Answer, error) {
	return c.Do(http.MethodPost, path, map[string]string{"Content-Type": "application/x-www-form-urlencoded"}, strings.NewReader(fields.Encode()))
}

// burnWays are the different requests that read a burn-after-read paste. Each of them also deletes it.
var burnWays = []struct {
	name string
	read func(c *client.Client, hash string) (client.Answer, error)
}{
	{"paste.php", func(c *client.Client, hash string) (client.Answer, error) {
		return c.Do(http.MethodGet, "/api/v1/paste.php?hash="+hash, nil, nil)
	}},
	{"raw.php", func(c *client.Client, hash string) (client.Answer, error) {
		return postForm(c, "/api/v1/raw.php", url.Values{"hash": {hash}})
	}},
	{"the page", func(c *client.Client, hash string) (client.Answer, error) {
		c.Key = "" // anonymous
		return postForm(c, "/p/"+hash, url.Values{"confirm": {"1"}})
	}},
}

// BurnRace configures a test in which several readers request the same burn-after-read paste at once.
type BurnRace struct {
	Readers int
	// HangUp is the probability that a reader disconnects on its first try, after it has sent the request.
	HangUp float64
	// Nodes is the number of nodes. Client returns a client of one of them.
	Nodes  int
	Client func(i int, key string) *client.Client
}

// Run starts all readers at the same moment, spread over all nodes. Each reader
// retries on the next node until it gets a final answer.
func (race BurnRace) Run(b *OpenBurn, r *rand.Rand) error {
	var g errgroup.Group
	start := make(chan struct{})
	for k := range race.Readers {
		own := rand.New(rand.NewPCG(r.Uint64(), uint64(k)))
		g.Go(func() error {
			<-start
			return race.read(b, k, own)
		})
	}
	close(start)
	return g.Wait()
}

func (race BurnRace) read(b *OpenBurn, k int, r *rand.Rand) error {
	way := burnWays[k/race.Nodes%len(burnWays)]
	for until, try := time.Now().Add(testenv.Scale(giveUpAfter)), 0; time.Now().Before(until); try++ {
		i := (k + try) % race.Nodes
		c := race.Client(i, b.token)
		c.Patience = patience
		if try == 0 && r.Float64() < race.HangUp {
			c.HangUp = randomDuration(r, hangUpMax) + 1
		}
		a, err := way.read(c, b.Hash)
		if b.recordResponse(fmt.Sprintf("reader %d through %s of node %d", k, way.name, i), a, err) {
			return nil
		}
		time.Sleep(tryPause) // pause before the retry
	}
	return fmt.Errorf("a paste that burns: %w", ErrNoResponse)
}

// recordResponse records an answer to a reader. It reports whether the answer was final.
func (b *OpenBurn) recordResponse(who string, a client.Answer, err error) (final bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, text := range b.texts {
		if !bytes.Contains(a.Body, burnTextPrefix(text)) {
			continue
		}
		b.got, b.shown = append(b.got, fmt.Sprintf("%s (%d)", who, a.Status)), text
		if err == nil && !bytes.Contains(a.Body, []byte(text)) {
			b.wrong = append(b.wrong, fmt.Errorf("I2: %s was shown a part of the paste: %d bytes, whole", who, len(a.Body)))
		}
		return true
	}
	switch {
	case err != nil && wasNeverSent(err):
	case err != nil, a.Status == http.StatusServiceUnavailable:
		b.open++
	case a.Status == http.StatusGone:
		return true
	default:
		b.wrong = append(b.wrong, fmt.Errorf("%s is told %d %.200s", who, a.Status, a.Body))
		return true
	}
	return false
}

// Edit replaces the paste's text. It has no effect if the paste was already read, and thereby deleted.
func (b *OpenBurn) Edit(c *client.Client, size int) {
	text := newBurnText(size)
	b.mu.Lock()
	b.texts = append(b.texts, text)
	b.mu.Unlock()
	a, err := postForm(c, "/api/v1/paste_edit.php", url.Values{"hash": {b.Hash}, "content": {text}})
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err != nil, a.Status == http.StatusServiceUnavailable, a.Status == http.StatusGone:
	case a.Status == http.StatusOK:
		b.edited = text
	default:
		b.wrong = append(b.wrong, fmt.Errorf("an edit is told %d %.200s", a.Status, a.Body))
	}
}

// Winners returns the number of readers that got the text.
func (b *OpenBurn) Winners() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.got)
}

// Judge checks that exactly one reader got the text of the burn-after-read paste (invariant I9). Zero readers
// are acceptable only if some request had no answer or an unknown outcome. If edits were acknowledged, the
// reader must have got the newest text (invariant I4). Call Judge after all readers have finished.
func (b *OpenBurn) Judge() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	errs := b.wrong
	switch {
	case len(b.got) > 1:
		errs = append(errs, fmt.Errorf("I9: %d readers got the bytes of a paste that burns: %s", len(b.got), strings.Join(b.got, ", ")))
	case len(b.got) == 0 && b.open == 0:
		errs = append(errs, errors.New("I9: a paste is burned, nobody got it, and nobody was cut off"))
	case len(b.got) == 1 && b.edited != "" && b.shown != b.edited:
		errs = append(errs, errors.New("I4: a paste was shown as it was before an edit that was acknowledged, and did not find it burned"))
	}
	return errors.Join(errs...)
}
