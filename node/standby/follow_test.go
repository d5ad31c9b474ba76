package standby

import (
	"context"
	"testing"
)

func TestDriveAmongTheStatesIsRefused(t *testing.T) {
	t.Parallel()
	withRig(t, func(r *rig) {
		r.follow(func() {})
		for path, text := range map[string]string{
			"/data/standby":   "invalid (drive)",
			"/data/standby/d": "invalid (drive)",
			"/data/standby2":  "",
		} {
			must(r.t, r.o.FS.MkdirAll(path+"/content", 0o700))
			ctx, cancel := context.WithCancel(r.t.Context())
			r.o.Name = "b"
			r.o.Drives = []string{path}
			r.o.OnStart = func(func() Status) { cancel() }

			wantRefusal(r.t, path, Follow(ctx, r.o), text)
			if _, err := r.o.FS.Stat(path + "/content"); err != nil {
				r.t.Errorf("the drive's content is erased: %v", err)
			}
		}
	})
}
