package blob

import "testing"

// TestWhichDrivesHaveWitnesses (invariant I13): other nodes erase their copies on the word of a witness.
func TestWhichDrivesHaveWitnesses(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func(*twoFiles)
		counts bool
	}{
		"in service":    {func(*twoFiles) {}, true},
		"being removed": {func(f *twoFiles) { must(f.t, f.s.RemoveDrive(f.home.Path())) }, true},
		"unlisted":      {(*twoFiles).unlistHome, false},
		"failed":        {(*twoFiles).failHome, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newTwoFiles(t)
			tt.change(f)
			if _, counts, err := f.s.CheckWitness(f.cid); counts != tt.counts || err != nil {
				t.Errorf("counts: %t, %v", counts, err)
			}
		})
	}
}
