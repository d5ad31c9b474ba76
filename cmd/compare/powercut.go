package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	jobPowerCut = "power-cut-put"

	cutObjects     = 20
	cutObjectBytes = 5000
	cutAfter       = 500 * time.Millisecond // since the last acknowledgement

	// After a restart, an object counts as lost once the servers have served older content for recoverWithin.
	recoverWithin = 5 * time.Second
	recoverPoll   = 250 * time.Millisecond
	oldObject     = "before-the-cut"
)

// powerCutJob uploads objects one at a time, cuts the power of all nodes, and counts the objects that are lost.
func powerCutJob() job {
	return job{name: jobPowerCut, group: groupPowerCut, title: "Acknowledged PUTs lost", prepare: syncOldObject, run: measurePowerCut}
}

// syncOldObject stores an object that no system can lose, because the disks are synced afterwards.
func syncOldObject(ctx context.Context, t *trial) error {
	if err := t.putObject(ctx, oldObject, []byte(oldObject)); err != nil {
		return err
	}
	return t.settle(ctx)
}

func measurePowerCut(ctx context.Context, t *trial, m *measurement) error {
	objects := map[string][]byte{}
	for i := range cutObjects {
		key := fmt.Sprintf("put-%02d", i+1)
		objects[key] = []byte(randomHex(cutObjectBytes / 2))
		if err := t.putObject(ctx, key, objects[key]); err != nil {
			return err
		}
	}

	if err := pause(ctx, cutAfter); err != nil {
		return err
	}
	if err := t.cyclePower(ctx); err != nil {
		return err
	}
	err := t.servers.WaitFor(ctx, "an object from before the cut", func(ctx context.Context) error {
		return t.checkObject(ctx, oldObject, []byte(oldObject))
	})
	if err != nil {
		return err
	}

	isIntact := func(key string, content []byte) bool { return t.checkObject(ctx, key, content) == nil }
	for deadline := time.Now().Add(recoverWithin); len(objects) > 0 && time.Now().Before(deadline); {
		if err := pause(ctx, recoverPoll); err != nil {
			return err
		}
		maps.DeleteFunc(objects, isIntact)
	}

	m.LostWrites = len(objects)
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		_, _ = fmt.Fprintf(t.progress, "%s has lost %s: %v\n", t.system.name, key, t.checkObject(ctx, key, objects[key]))
	}
	return t.servers.CheckRunning()
}

// cyclePower makes the disks lose all that was not flushed, and restarts the servers. It kills them first, which
// flushes nothing, so that none sees an I/O error.
func (t *trial) cyclePower(ctx context.Context) error {
	if err := t.servers.Kill(); err != nil {
		return err
	}
	for _, d := range t.disks {
		if _, err := d.CutPower(1, rand.New(rand.NewPCG(0, 0))); err != nil {
			return err
		}
	}

	for _, d := range t.disks {
		if err := d.PowerOn(ctx); err != nil {
			return err
		}
	}
	for i := range t.servers.PIDs() {
		if err := t.servers.Restart(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) putObject(ctx context.Context, key string, content []byte) error {
	s := &t.target.S3
	return s.WithClient(s.URLs[t.endpoint], func(c *minio.Client) error {
		options := minio.PutObjectOptions{DisableContentSha256: true}
		_, err := c.PutObject(ctx, s.Bucket, key, bytes.NewReader(content), int64(len(content)), options)
		return err
	})
}

func (t *trial) checkObject(ctx context.Context, key string, want []byte) error {
	s := &t.target.S3
	return s.WithClient(s.URLs[t.endpoint], func(c *minio.Client) error {
		object, err := c.GetObject(ctx, s.Bucket, key, minio.GetObjectOptions{})
		if err != nil {
			return err
		}

		got, err := io.ReadAll(object)
		if err == nil && !bytes.Equal(got, want) {
			err = fmt.Errorf("%s has the wrong content", key)
		}
		return errors.Join(err, object.Close())
	})
}

// formatLosses formats the total of all runs, because a median would hide a loss.
func formatLosses(s systemResults, job string) string {
	losses := s.values(job, func(m measurement) float64 { return float64(m.LostWrites) })
	if losses == nil {
		return ""
	}

	total := 0.0
	for _, lost := range losses {
		total += lost
	}
	return fmt.Sprintf("%.0f of %d", total, cutObjects*len(losses))
}
