package operate

import (
	"strings"
	"testing"

	"ringbin/node/service/operations"
	"ringbin/storage"
)

// "drive remove" never guesses which member's drive is meant.
func TestFindDrive(t *testing.T) {
	t.Parallel()
	a := operations.MemberStatus{Name: "a", Alive: true, Drives: []storage.DriveStatus{{Path: "/srv/1"}, {Path: "/srv/2"}}}
	b := operations.MemberStatus{Name: "b", Alive: true, Drives: []storage.DriveStatus{{Path: "/srv/1"}}}
	down := operations.MemberStatus{Name: "c"}
	for _, c := range []struct {
		members    []operations.MemberStatus
		path, want string
	}{
		{[]operations.MemberStatus{a, b}, "/srv/2/", "a has /srv/2"},
		{[]operations.MemberStatus{a, b}, "/srv/1", "select one of a, b with --node"},
		{[]operations.MemberStatus{a, down}, "/srv/2", "select one of a, c with --node"},
		{[]operations.MemberStatus{down}, "/srv/2", "c is unreachable"},
		{[]operations.MemberStatus{b}, "/srv/2", "there is no drive"},
	} {
		d, err := findDrive(c.members, c.path)
		got := d.Node + " has " + d.Path
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.path, got, c.want)
		}
	}
}
