package workload

import (
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
)

const (
	movedFilesMax   = meta.MovesMax + 20 // so that a move needs two commands
	movedFilesAdded = 10                 // in one turn
	moveHangUpMax   = 4 * hangUpMax      // a move reads several times before it writes
)

// mover is a client that fills a folder through S3, and renames it again and again in the dashboard. It never uses a
// folder's name twice, so a request that takes effect late finds nothing to move.
type mover struct {
	*worker

	cookie string // of its login
	moves  int    // also the name of the folder
}

// AddMover starts a client that moves files. Its bucket is audited like those of the other clients.
func (w *Clients) AddMover() {
	defer w.Pause()() // the mover must know its client before its first turn
	m := &mover{}
	m.worker = w.startClient(func(*worker) error { return m.act() })
}

func (m *mover) folder() string { return fmt.Sprint(m.moves, "/") }

func (m *mover) act() error {
	if m.me == nil {
		return m.newAccount()
	}
	b := m.me.bucket
	if b == nil {
		return m.newBucket()
	}

	wanted := min((m.moves+1)*movedFilesAdded, movedFilesMax) // the folder grows, so that short runs have moves too
	switch {
	case len(b.Objects) < wanted:
		return m.addFiles(b)
	case m.r.IntN(4) == 0:
		return m.checkNothingToUndo(b)
	}
	return m.moveFolder(b)
}

func (m *mover) addFiles(b *Bucket) error {
	nextName := func() string { return fmt.Sprint(m.folder(), len(b.Objects)) }
	for range movedFilesAdded - 1 {
		name, content := nextName(), m.randomBytes(1+m.r.IntN(objectBytesMax))
		a, _, err := m.sendSigned(b, http.MethodPut, "/"+name, conditionalWriteHeaders("If-None-Match", "*"), content)
		if err != nil || a.Status != http.StatusOK {
			return fmt.Errorf("put %s: %w %d %s", name, err, a.Status, a.Body)
		}
		b.Objects[name] = StoredObject{CID: storage.SumCID(content), ETag: a.Header.Get("ETag")}
	}
	return m.putMultipartObject(b, nextName())
}

// checkNothingToUndo relies on the mover never deleting or overwriting a file.
func (m *mover) checkNothingToUndo(b *Bucket) error {
	step, err := m.undoSelection(undo.Selection{Place: undo.Objects, Bucket: b.Name})
	if err != nil {
		return err
	}
	if step.Tally != (undo.Tally{}) || len(step.Skipped) > 0 {
		return fmt.Errorf("moves have left something to undo in %s: %+v", b.Name, step)
	}
	return nil
}

// moveFolder repeats a move until it is complete. After each try, every file must have exactly one of its two names.
func (m *mover) moveFolder(b *Bucket) error {
	from := m.folder()
	m.moves++
	to := m.folder()

	for until := time.Now().Add(testenv.Scale(giveUpAfter)); time.Now().Before(until); time.Sleep(tryPause) {
		a, err := m.tryMove(b, from, to)
		if err != nil {
			return err
		}
		left, err := m.countUnmoved(b, from, to)
		if err != nil {
			return err
		}

		switch {
		case left == 0:
			return m.recordMove(b, from, to)
		case a.Status == http.StatusOK:
			return fmt.Errorf("the dashboard asks a question instead of moving %s: %s", from, a.Body)
		case a.Status == http.StatusSeeOther:
			return fmt.Errorf("I4: the move of %s in %s was confirmed, and has left %d files behind", from, b.Name, left)
		case left < len(b.Objects):
			m.w.MovesResumed.Add(1)
		}
	}
	return fmt.Errorf("move %s in %s: %w", from, b.Name, ErrNoResponse)
}

// tryMove sends the form once, to any node. The response is zero if there was none, or if the login had ended.
func (m *mover) tryMove(b *Bucket, from, to string) (client.Answer, error) {
	if err := m.ensureLogin(); err != nil {
		return client.Answer{}, err
	}

	i := m.r.IntN(m.w.nodes.Len())
	c := m.w.factory.Client(i, "")
	c.Patience = patience
	if m.r.IntN(2) == 0 {
		c.HangUp = randomDuration(m.r, moveHangUpMax) + 1
	}

	form := url.Values{"do": {"move"}, "pick": {url.PathEscape(from)}, "to": {"/" + strings.TrimSuffix(to, "/")}}
	form.Set("choice", "name:"+url.PathEscape(to)) // a repetition must merge the folders, not nest them
	a, err := m.postForm(c, site.DashboardPath+"/buckets/"+b.Name, form)
	if err != nil || a.Status != http.StatusSeeOther {
		m.w.logFailure(m.id, i, a, err)
	}
	if a.Status == http.StatusUnauthorized || strings.HasPrefix(a.Header.Get("Location"), "/login") {
		m.cookie = ""
		return client.Answer{}, nil
	}
	return a, nil
}

func (m *mover) postForm(c *client.Client, path string, form url.Values) (client.Answer, error) {
	c.NoRedirects = true
	return c.Do(http.MethodPost, path, map[string]string{
		"Content-Type": "application/x-www-form-urlencoded", "Accept": "application/json", "Sec-Fetch-Site": "same-origin", "Cookie": m.cookie,
	}, strings.NewReader(form.Encode()))
}

func (m *mover) ensureLogin() error {
	if m.cookie != "" {
		return nil
	}
	a, i, err := m.retryUntilFinal("", func(c *client.Client) (client.Answer, error) {
		return m.postForm(c, "/login", url.Values{"key": {m.me.key}})
	})
	if err != nil || a.Status != http.StatusSeeOther {
		return unexpectedResponse("login", i, a, err)
	}
	m.cookie, _, _ = strings.Cut(a.Header.Get("Set-Cookie"), ";")
	return nil
}

// countUnmoved lists the bucket in one request, which shows one moment even while an abandoned move continues.
func (m *mover) countUnmoved(b *Bucket, from, to string) (left int, err error) {
	a, _, err := m.sendSigned(b, http.MethodGet, "?list-type=2", nil, nil)
	var page struct{ Contents []struct{ Key, ETag string } }
	if err = errors.Join(err, xml.Unmarshal(a.Body, &page)); err != nil || a.Status != http.StatusOK {
		return 0, fmt.Errorf("list of %s: %w %d %s", b.Name, err, a.Status, a.Body)
	}

	missing := maps.Clone(b.Objects)
	for _, o := range page.Contents {
		file, isMoved := strings.CutPrefix(o.Key, to)
		name := from + file
		if !isMoved {
			name = o.Key
			left++
		}
		if missing[name].ETag != o.ETag {
			return 0, fmt.Errorf("I4: while %s of %s moves to %s, %s is a duplicate or has the wrong ETag", from, b.Name, to, o.Key)
		}
		delete(missing, name)
	}
	if len(missing) > 0 {
		return 0, fmt.Errorf("I1: while %s of %s moves to %s, these have neither name: %v", from, b.Name, to, missing)
	}
	return left, nil
}

// recordMove expects the files under their new names, and reads one of them.
func (m *mover) recordMove(b *Bucket, from, to string) error {
	moved := map[string]StoredObject{}
	for name, o := range b.Objects {
		moved[to+strings.TrimPrefix(name, from)] = o
	}
	b.Objects = moved
	m.w.Moves.Add(1)
	m.w.recordWriteAck()

	name := fmt.Sprint(to, m.r.IntN(len(moved)))
	return m.checkOnRandomNode(b, func(c *client.Client) error { return b.CheckObject(c, name) })
}
