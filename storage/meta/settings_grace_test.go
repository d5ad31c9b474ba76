package meta

import "testing"

func TestGraceLossExceeds(t *testing.T) {
	t.Parallel()
	shown := GraceLoss{Contents: 100, Bytes: 1000}
	for loss, want := range map[GraceLoss]bool{
		{}: false, {Contents: 110, Bytes: 1100}: false,
		{Contents: 111}: true, {Bytes: 1101}: true, {Takedowns: 1}: true, {Changes: 1}: true, {Uploads: 1}: true,
	} {
		if got := loss.Exceeds(shown); got != want {
			t.Errorf("%+v exceeds %+v: %t", loss, shown, got)
		}
	}
}

func TestGraceLoss(t *testing.T) {
	t.Parallel()
	const hour = 60 * minute
	w, owner := newRenewingCluster(t), Header{Actor: Actor{Account: "ann"}}
	w.must(SetSettings{Patch: SettingsPatch{Undo: new(true)}})
	w.must(w.upload("ann", sized(100, 1), 1))
	for _, size := range []int64{200, 400, 800} {
		w.must(w.upload("ann", sized(size, 1), 30))
	}

	w.passTime(dayMillis + minute)
	w.sweepAll()
	w.passTime(hour)
	w.must(BlockContent{CID: sized(200, 1), Block: true})
	w.mustAs(owner, DeleteReference{Account: "ann", CID: sized(400, 1)})
	w.passTime(hour)
	w.mustAs(owner, DeleteReference{Account: "ann", CID: sized(800, 1)})

	running := w.f.Times().Running
	for _, c := range []struct {
		seconds, later int64
		want           GraceLoss
	}{
		{3 * 3600, 0, GraceLoss{}},
		{3601, 0, GraceLoss{Contents: 1, Bytes: 100, Uploads: 1}},
		{3600, 0, GraceLoss{Contents: 3, Bytes: 700, Takedowns: 1, Changes: 1, Uploads: 1}},
		{1, 23 * hour, GraceLoss{Contents: 1, Bytes: 800, Changes: 1}},
	} {
		got, err := w.f.GraceLoss(c.seconds, running+c.later)
		equal(t, "error", err, nil)
		equal(t, "loss", got, c.want)
	}
}
