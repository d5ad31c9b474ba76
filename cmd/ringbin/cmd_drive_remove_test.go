package main

import (
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/storage"
)

// "drive remove" never guesses which member's drive is meant.
func TestFindDrive(t *testing.T) {
	t.Parallel()
	a := node.MemberStatus{Name: "a", Alive: true, Drives: []storage.DriveStatus{{Path: "/srv/1"}, {Path: "/srv/2"}}}
	b := node.MemberStatus{Name: "b", Alive: true, Drives: []storage.DriveStatus{{Path: "/srv/1"}}}
	down := node.MemberStatus{Name: "c"}
	for _, c := range []struct {
		members    []node.MemberStatus
		path, want string
	}{
		{[]node.MemberStatus{a, b}, "/srv/2/", "a has /srv/2"},
		{[]node.MemberStatus{a, b}, "/srv/1", "select one of a, b with --node"},
		{[]node.MemberStatus{a, down}, "/srv/2", "select one of a, c with --node"},
		{[]node.MemberStatus{down}, "/srv/2", "c is unreachable"},
		{[]node.MemberStatus{b}, "/srv/2", "there is no drive"},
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
