//go:build !quick

package release_test

import (
	cryptorand "crypto/rand"
	"fmt"
	"net/http"
	"strings"

	"ringbin/storage"
)

// s3Key is a key of S3.
type s3Key struct{ ID, Key string }

// objectBucket is the path of the bucket for all objects of a load.
const objectBucket = "/load"

// startObjects starts a client that stores objects.
func (l *load) startObjects() {
	l.repeat(func() error {
		if l.objects == (s3Key{}) {
			return l.makeBucket()
		}
		path, text := "/"+cryptorand.Text(), strings.Repeat(cryptorand.Text(), 10)
		if err := l.putObject(path, text); err != nil {
			return err
		}
		l.keep(kept{path: objectBucket + path, cid: storage.SumCID([]byte(text)), s3: l.objects})
		return nil
	})
}

// makeBucket makes an account with a key of S3 and a bucket.
func (l *load) makeBucket() error {
	var account struct{ ID string }
	for _, q := range []struct {
		path, body string
		into       any
	}{
		{"/api/admin/accounts", fmt.Sprintf(`{"email":"%s@example.com","name":"S3"}`, cryptorand.Text()), &account},
		{"/apikeys", `{"name":"load","api":"s3"}`, &l.objects},
	} {
		if account.ID != "" {
			q.path = "/api/admin/accounts/" + account.ID + q.path
		}
		a, err := l.write(request{method: http.MethodPost, path: q.path, key: l.p.OperatorToken(), body: q.body})
		if err == nil {
			err = a.JSON(q.into)
		}
		if err != nil || a.Status >= http.StatusBadRequest {
			return fmt.Errorf("a key of S3: %d %s, %w", a.Status, a.Body, err)
		}
	}
	return l.putObject("", "")
}

// put returns the request that writes an object, the bucket or a part of its configuration.
func (k s3Key) put(path, body string) request {
	return request{method: http.MethodPut, path: objectBucket + path, key: k.Key, s3: k.ID, body: body}
}

func (l *load) putObject(path, body string) error {
	a, err := l.write(l.objects.put(path, body))
	if err == nil && a.Status != http.StatusOK {
		err = fmt.Errorf("put %s%s: %d %s", objectBucket, path, a.Status, a.Body)
	}
	return err
}

// replaceObjects turns on versions after an upgrade, and replaces each object. From then on, the load expects the old
// objects as versions with the id "null".
func (l *load) replaceObjects() error {
	if err := l.putObject("?versioning", documents["versioning"]); err != nil {
		return err
	}
	for i, k := range l.kept {
		if k.s3 == (s3Key{}) {
			continue
		}
		if err := l.putObject(strings.TrimPrefix(k.path, objectBucket), "new"); err != nil {
			return err
		}
		l.kept[i].path += "?versionId=null"
	}
	return nil
}
