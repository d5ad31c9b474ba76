package transfer

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
)

// BackupSource says that the source of an import is a node that serves a past moment from a backup.
type BackupSource struct {
	PastBucket

	Point     string // its name, as --at accepts it
	StateHash string
	As        string // the name of the new bucket
	Prefix    string // only the keys that begin with it are copied

	Omitted []string // describes settings that the new bucket does not get
	// IsRestricted is set if later restrictions have changed the bucket, so that Omitted is not how it was at that moment.
	IsRestricted bool
}

// backupURL takes the place of a URL in the record of an import, and in the header of an export.
func backupURL(point string) string { return backupScheme + point }

const backupScheme = "backup:"

// pastBucket is a bucket in a backup, without the settings that would publish its copy, delete from it or send events.
type pastBucket struct{ *remote }

func (p pastBucket) readSetting(ctx context.Context, name string) (string, http.Header, error) {
	if name == "notification" || slices.Contains(exposingSettings, name) {
		return "", http.Header{effectiveHeader: {"true"}}, nil
	}
	return p.remote.readSetting(ctx, name)
}

func (pastBucket) readACL(context.Context, version) (accessList, error) { return accessList{}, nil }

func (p pastBucket) stat(ctx context.Context, v version) (http.Header, error) {
	h, err := p.remote.stat(ctx, v)
	return h, explainPastError(err)
}

func (p pastBucket) read(ctx context.Context, v version, s span) (extent, error) {
	e, err := p.remote.read(ctx, v, s)
	return e, explainPastError(err)
}

// explainPastError replaces the advice that is meant for another server.
func explainPastError(err error) error {
	switch e, ok := errors.AsType[*client.Error](err); {
	case !ok:
	case e.Code() == "AccessDenied": // the key may read everything else
		return skipItemError("it was taken down")
	case e.Code() == "InvalidRequest":
		return skipItemError(`it is encrypted with a client's key (SSE-C), so only "ringbin backup restore" brings it back`)
	}
	return err
}

// inspectBackup is [bucketImport.inspect] for a bucket in a backup. It refuses every existing bucket, except the one
// that an earlier run of the same import has created.
func (b *bucketImport) inspectBackup(ctx context.Context, source listedBucket, own ownBucket) (err error) {
	from := b.Backup
	b.identity, b.url, b.exists = shortDigest(from.StateHash+source.Name+"/"+from.Prefix), backupURL(from.Point), own.Name != ""
	if b.exists {
		if err := b.readRecord(ctx); err != nil {
			return err
		}
	}
	if b.exists && b.record.Source != b.identity {
		text := "it exists, and an import from a backup changes no existing bucket: give a new name with --as"
		if point, ok := strings.CutPrefix(b.record.URL, backupScheme); ok {
			text += ". To resume the import that created it, use the same bucket and prefix, and --at " + point
		}
		return exitcode.Attach(exitcode.Refused, errors.New(text))
	}
	b.server = b.sourceBucket(source.Name, b.region)
	b.server.prefix, b.from = from.Prefix, pastBucket{b.server}
	if err := b.inspect(ctx); err != nil {
		return err
	}
	if !b.exists && b.plan.Versions == 0 {
		return exitcode.Attach(exitcode.NotFound, fmt.Errorf("%s/%s had no objects at that moment: check --prefix, or give an earlier time with --at", source.Name, from.Prefix))
	}
	b.addRemark("bucket %s is private: it gets no Allow statements, ACLs, members, lifecycle rules or notifications from the backup", b.name)
	if err := b.planRestrictions(ctx, source.Name); err != nil {
		return err
	}
	when := "at that moment"
	if from.IsRestricted {
		when = "with its later restrictions applied"
	}
	for _, line := range from.Omitted {
		b.addRemark("%s, %s had %s", when, source.Name, line)
	}
	rules, _, err := b.server.readSetting(ctx, "lifecycle")
	if rules != "" {
		b.addRemark("at that moment, %s had the lifecycle rules %s", source.Name, strings.TrimPrefix(rules, xml.Header))
	}
	return err
}

// ExportFromBackup is [Export] from a node that serves a past moment. It leaves the buckets to [ImportFromServer], which
// keeps more of them, and does not store them decrypted. It adds the payment references, given by ledger entry, which the
// API does not show.
func ExportFromBackup(ctx context.Context, o Options, point string, references map[string]string) (Report, error) {
	r := newRun(o)
	return r.export(ctx, backupURL(point), references, func(ctx context.Context, c *client.Client) error {
		buckets, err := listBuckets(ctx, c)
		for _, b := range buckets {
			r.addRemark(`bucket %s is not exported: get it back with "ringbin bucket import %[1]s --from-backup"`, b.ID)
		}
		return err
	})
}
