package content

import (
	"context"
	"sync"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func TestReuseSeesADeletionThroughAnotherNode(t *testing.T) {
	t.Parallel()
	s := newService(t)
	cid := upload(t, s, blobOf(1)).CID
	reuse := func() error {
		return statetest.ErrorOf3(s.Reuse(t.Context(), ann, Upload{CID: &cid, Days: 30}))
	}
	statetest.ExpectCode(t, "a live upload", reuse(), "")

	applyDeletion := sync.OnceFunc(func() { statetest.MustRun(t, s.state, meta.DeleteReference{Account: "a", CID: cid}) })
	s.state.CatchUp = func(context.Context) error {
		applyDeletion()
		return nil
	}
	statetest.ExpectCode(t, "a deleted upload", reuse(), errcode.ContentNotFound)
}
