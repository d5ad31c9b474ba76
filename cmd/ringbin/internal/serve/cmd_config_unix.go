//go:build unix

package serve

import (
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// processOfOwner returns the attributes with which root starts a process as the owner of a directory, or nil if this
// process is not root's or the directory is.
func processOfOwner(dir string) *syscall.SysProcAttr {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return nil
	}

	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}

	credential := &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid, Groups: groupsOfUser(owner.Uid)}
	return &syscall.SysProcAttr{Credential: credential}
}

// groupsOfUser returns nil for a user without an account, as in a container.
func groupsOfUser(uid uint32) (groups []uint32) {
	account, err := user.LookupId(strconv.Itoa(int(uid)))
	if err != nil {
		return nil
	}

	ids, _ := account.GroupIds() // without them, the check is only stricter
	for _, id := range ids {
		if gid, err := strconv.ParseUint(id, 10, 32); err == nil {
			groups = append(groups, uint32(gid))
		}
	}
	return groups
}
