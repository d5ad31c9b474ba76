package blob

import "testing"

// TestJoiningAnotherClusterProtectsTheDrives: the new cluster knows none of the old one's blobs, and collects them as
// garbage. A node that only gets a new id in its own cluster keeps erasing.
func TestJoiningAnotherClusterProtectsTheDrives(t *testing.T) {
	t.Parallel()
	for cluster, protectedFor := range map[string]string{"cluster-b": "cluster " + testCluster, testCluster: ""} {
		t.Run(cluster, func(t *testing.T) {
			t.Parallel()
			m, _, stop, blobs := startWithDrives(t)
			stop()
			o := m.options(testDrives...)
			o.Node = "node-b"
			s, _ := m.start(t, o)
			s.AttachAndRefreshDrives(t.Context(), Membership{Cluster: cluster, Node: o.Node})
			eraseAll(t, s, blobs)
			want := 0
			if protectedFor != "" {
				want = len(blobs)
			}
			if got := countFiles(m); got != want {
				t.Errorf("%d of %d files are left, want %d", got, len(blobs), want)
			}
			for _, p := range testDrives {
				if st := statusAt(s, p); st.ProtectedFor != protectedFor {
					t.Errorf("%s is protected for %q, want %q", p, st.ProtectedFor, protectedFor)
				}
			}
		})
	}
}
