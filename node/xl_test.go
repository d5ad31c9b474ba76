package node_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// xl makes an XL bin through node i.
func (r *binRig) xl(i int, record string) (meta.Bin, error) {
	r.t.Helper()
	in, err := r.s(i).Bins.BeginXL(r.t.Context(), r.caller(i))
	if err != nil {
		return meta.Bin{}, err
	}
	defer in.Close()
	if err := in.Read(r.t.Context(), strings.NewReader(record), 1<<30); err != nil {
		return meta.Bin{}, err
	}
	return in.Commit(r.t.Context(), "large", true)
}

// TestXLBins checks that an XL bin made through one node is read through the others, that it uses
// the quota of its account before owners get bytes, and that a takedown blocks it.
func TestXLBins(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	ctx, c := t.Context(), r.caller(0)
	record := "[" + strings.Repeat("1,", 500_000) + "1]"
	b := must(r.xl(0, record))(t)
	for i := range 3 {
		v := must(r.s(i).Bins.XLBin(ctx, b.ID))(t)
		content := must(r.s(i).Bins.XLRecord(ctx, v))(t)
		if got := must(io.ReadAll(content))(t); !bytes.Equal(got, []byte(record)) {
			t.Errorf("node %d returns %d bytes of %d", i, len(got), len(record))
		}
		if err := content.Close(); err != nil {
			t.Error(err)
		}
		_, err := r.s(i).Bins.Bin(ctx, b.ID)
		wantCode(t, "as a bin", err, storage.KindNotFound, "bin_not_found")
		_, err = r.s(i).Bins.DeleteBin(ctx, c, b.ID, nil)
		wantCode(t, "deleted as a bin", err, storage.KindNotFound, "bin_not_found")
	}
	must(r.s(0).Accounts.UpdateAccount(ctx, r.op, r.account, accounts.AccountPatch{QuotaBytes: new(int64(len(record) + 10))}))(t)
	_, err := r.xl(1, "["+record+"]")
	wantCode(t, "above the quota", err, storage.KindFull, "insufficient_storage")
	must(r.s(2).Content.BlockContent(ctx, r.op, storage.SumCID([]byte(record)), "", true, "court order"))(t)
	_, err = r.s(1).Bins.XLRecord(ctx, must(r.s(1).Bins.XLBin(ctx, b.ID))(t))
	wantCode(t, "taken down", err, storage.KindForbidden, "content_blocked")
	if gone := must(r.s(1).Bins.DeleteXL(ctx, c, b.ID))(t); gone.ID != b.ID {
		t.Errorf("deleted %s", gone.ID)
	}
	_, err = r.s(2).Bins.DeleteXL(ctx, c, b.ID)
	wantCode(t, "deleted again", err, storage.KindInvalid, "xl_bin_not_found")
}
