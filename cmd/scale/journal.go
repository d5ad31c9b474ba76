package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/time/rate"
)

// journalBytes makes the journal's content outweigh its log entries, so that the transfer of either can be told.
const journalBytes = 16 << 10

// journal writes numbered objects, each only after the one before it was acknowledged.
type journal struct {
	client       *client
	acknowledged atomic.Int64
}

func journalEntry(n int64) (key string, content []byte) {
	key = fmt.Sprintf("journal/%08d", n)
	return key, bytes.Repeat([]byte(key), journalBytes/len(key))
}

// whileWriting calls work while it writes to whichever node accepts that, and returns the longest pause.
func (j *journal) whileWriting(ctx context.Context, perSecond float64, work func() error) (longest time.Duration, err error) {
	ctx, stop := context.WithCancel(ctx)
	var writer sync.WaitGroup
	writer.Go(func() {
		node := 0
		last := time.Now()
		pace := rate.NewLimiter(rate.Limit(perSecond), 1)
		for pace.Wait(ctx) == nil {
			key, content := journalEntry(j.acknowledged.Load())
			opts := minio.PutObjectOptions{DisableContentSha256: true}
			_, err := j.client.nodes[node].PutObject(ctx, j.client.bucket, key, bytes.NewReader(content), journalBytes, "", "", opts)
			if err != nil {
				node = (node + 1) % len(j.client.nodes)
				continue
			}

			longest = max(longest, time.Since(last))
			last = time.Now()
			j.acknowledged.Add(1)
		}
	})

	err = work()
	stop()
	writer.Wait()
	return longest, err
}

// check reads a node's part of the journal, which must be a prefix, and returns how many acknowledged writes it lacks.
func (j *journal) check(ctx context.Context, node int) (lost int64, err error) {
	var n int64
	for listed := range j.client.nodes[node].ListObjectsIter(ctx, j.client.bucket, minio.ListObjectsOptions{Prefix: "journal/"}) {
		key, want := journalEntry(n)
		if listed.Err != nil {
			return 0, listed.Err
		}
		if listed.Key != key || n > j.acknowledged.Load() {
			return 0, fmt.Errorf("not a prefix of the journal: %s is at position %d", listed.Key, n)
		}

		body, _, _, err := j.client.nodes[node].GetObject(ctx, j.client.bucket, key, minio.GetObjectOptions{})
		if err != nil {
			return 0, err
		}
		got, err := io.ReadAll(body)
		err = errors.Join(err, body.Close())
		if err != nil {
			return 0, err
		}

		if !bytes.Equal(got, want) {
			return 0, fmt.Errorf("%s has other bytes", key)
		}
		n++
	}
	return max(j.acknowledged.Load()-n, 0), nil
}
