package secrets

import (
	"strings"
	"testing"

	"ringbin/cluster"
)

func sealerOf(t *testing.T, file string, kind cluster.SealInfo, clusterID string) *Sealer {
	t.Helper()
	trust, err := cluster.ParseTrust([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	s, err := Derive(trust, kind, clusterID)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestRenumberedSecretStillOpens(t *testing.T) {
	t.Parallel()
	right, other := strings.TrimPrefix(cluster.NewSecret(), "1"), strings.TrimPrefix(cluster.NewSecret(), "1")
	sealed := sealerOf(t, "1"+right, cluster.SealS3Keys, "a").Seal([]byte("text"), nil)
	for _, c := range []struct {
		file, failure string
		current       bool
	}{
		{file: "1" + right, current: true},
		{file: "2" + right},
		{file: "1" + other + "\n0" + right},
		{file: "1" + other, failure: "number 1 is not the one"},
		{file: "2" + other, failure: "number 1, which this node's secret file lacks"},
	} {
		text, current, err := sealerOf(t, c.file, cluster.SealS3Keys, "a").Open(sealed, nil)
		if c.failure != "" && (err == nil || !strings.Contains(err.Error(), c.failure)) ||
			c.failure == "" && (string(text) != "text" || current != c.current) {
			t.Errorf("%+v: %q, current %v, %v", c, text, current, err)
		}
	}
}

func TestOnlyMasterKeysOpenInAnotherCluster(t *testing.T) {
	t.Parallel()
	file := cluster.NewSecret()
	for kind, opens := range map[cluster.SealInfo]bool{cluster.SealMasterKeys: true, cluster.SealS3Keys: false} {
		sealed := sealerOf(t, file, kind, "a").Seal([]byte("text"), nil)
		if _, current, err := sealerOf(t, file, kind, "b").Open(sealed, nil); current != opens || (err == nil) != opens {
			t.Errorf("%s: current %v, %v", kind, current, err)
		}
	}
}
