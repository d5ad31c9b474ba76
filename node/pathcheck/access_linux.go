package pathcheck

import "golang.org/x/sys/unix"

func access(path string, mode uint32) error { return unix.Access(path, mode) }

func ownerOf(path string) string {
	var info unix.Stat_t
	if unix.Stat(path, &info) != nil {
		return "another user"
	}
	return userName(int(info.Uid))
}
