package operate

import (
	"strings"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/operations"
	"ringbin/storage/meta"
)

func TestLostPartsAreOneItem(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	list := &lostList{out: &cli.ResultWriter{Writer: &out}, json: true}
	part := func(key string, number int64, unanswered ...string) {
		user := meta.ContentUser{Kind: meta.UseObject, Bucket: "b", Key: key, Size: 9}
		list.add(operations.LostContent{ContentUse: meta.ContentUse{ContentUser: user, Part: number}, Unanswered: unanswered}, "")
	}
	part("x", 1, "n2")
	part("x", 3)
	part("y", 1, "n2")
	part("y", 2, "n1", "n2")
	want := `[
  {"kind":"object","bucket":"b","key":"x","size":9,"state":"lost","unanswered":["n2"],"cids":["AAAAAAAA","AAAAAAAA"],"parts":[1,3]},
  {"kind":"object","bucket":"b","key":"y","size":9,"state":"unknown","unanswered":["n1","n2"],"cids":["AAAAAAAA","AAAAAAAA"],"parts":[1,2]}
]
`
	if err := list.finish(nil, ""); err != nil || out.String() != want {
		t.Errorf("%s%v", out.String(), err)
	}
	err := list.result("Refill it")
	if exitcode.ForError(err) != exitcode.Failed || !strings.HasPrefix(err.Error(), "the content of 1 item is lost. Refill it. 1 item may have replicas or shards on unreachable members: n1, n2.") {
		t.Error(err)
	}
}
