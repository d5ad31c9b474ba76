package backupschedule

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringbin/storage/meta"
)

func TestHowBackupsFormJobs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		history []string // targets and unfollows, the oldest first
		want    string   // each job with its host and its number of backups
	}{
		"two targets":          {[]string{"nas:/a", "nas:/b", "nas:/a", "nas:/b"}, "nas:/b nas 2, nas:/a nas 2"},
		"dated directories":    {[]string{"nas:/1", "pc:/1", "nas:/2"}, "nas:/2 nas 2, pc:/1 pc 1"},
		"buckets":              {[]string{"s3:https://x/a", "s3:https://x/b"}, "s3:https://x/b  1, s3:https://x/a  1"},
		"no target":            {[]string{""}, "unnamed  1"},
		"a target from now on": {[]string{"", "", "nas:/a"}, "nas:/a nas 1"},
		"no target again":      {[]string{"", "nas:/a", ""}, "unnamed  1, nas:/a nas 1"},
		"unfollowed":           {[]string{"nas:/a", "nas:/a", "pc:/a", UnfollowEvent + "nas:/a"}, "pc:/a pc 1"},
		"unfollowed and dated": {[]string{"nas:/1", "nas:/2", UnfollowEvent + "nas:/2"}, ""},
		"a shared directory":   {[]string{"n1:/a", "n2:/a", UnfollowEvent + "/a"}, ""},
		"it returns":           {[]string{"nas:/a", UnfollowEvent + "nas:/a", "nas:/a"}, "nas:/a nas 1"},
	} {
		var backups, events []meta.Activity
		for i, text := range slices.Backward(c.history) {
			a := meta.Activity{Kind: meta.ActivityChange, Number: int64(i), Text: text}
			if !strings.HasPrefix(text, UnfollowEvent) {
				a.Kind = meta.ActivityBackup
				backups = append(backups, a)
			}
			events = append(events, a)
		}

		var got []string
		for _, j := range groupIntoJobs(backups, events) {
			got = append(got, fmt.Sprint(j.Name, " ", j.Host, " ", len(j.Dates)))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
