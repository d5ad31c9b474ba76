#!/usr/bin/env bash
# box.sh runs a box, which is a disposable machine for tests; see box.go.
#
#   box.sh start NAME plain|systemd [FROM TO ro|rw]...
#                           starts a box with these bind mounts, and prints its directory. When standard input
#                           closes, it ends the box's processes, and removes its files and cgroups
#   box.sh run DIR COMMAND...  runs a command in the box with this directory
#   box.sh lacks [PACKAGE...]  prints why this machine cannot run a box with these Debian packages, or nothing
#   box.sh cache               prints the directory that prepare.sh fills
set -euo pipefail

cache=${XDG_CACHE_HOME:-$HOME/.cache}/ringbin-ci/containers
clean_environment=(/usr/bin/env -i container=box HOME=/root TERM=dumb AWS_EC2_METADATA_DISABLED=true
	PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin)

report() {
	echo "$1"
	exit 0
}

lacks() {
	local name
	[ "$(uname -s)" = Linux ] || report 'a box needs Linux'
	[ "$(id -u)" = 0 ] || report 'only root can start a box'
	for name in ip nsenter pivot_root unshare; do
		command -v $name >/dev/null || report "a box needs the program $name"
	done
	unshare --mount --net --pid --cgroup --fork true 2>/dev/null || report 'this machine allows no namespaces'
	[ -w "$(hierarchy unified)/cgroup.procs" ] || report 'this machine has no writable cgroup2 hierarchy'

	for name; do
		grep -qsxF "$name" "$cache/installed" || report "the root of the boxes has no $name: run make boxes"
	done
}

has_only_cgroup2() { [ -f /sys/fs/cgroup/cgroup.controllers ]; }

hierarchy() {
	if has_only_cgroup2; then
		echo /sys/fs/cgroup
	else
		echo "/sys/fs/cgroup/$1"
	fi
}

# The cgroups are children of the caller's, so its limits still apply.
create_cgroups() {
	local kind path parent group
	while IFS=: read -r _ kind path; do
		kind=${kind#name=}
		kind=${kind:-unified}
		parent=$(hierarchy "$kind")${path%/}
		group=$parent/${dir##*/}

		mkdir "$group"
		echo "$kind $group" >>"$dir/cgroups"
		if [ "$kind" = cpuset ]; then
			cat "$parent/cpuset.cpus" >"$group/cpuset.cpus"
			cat "$parent/cpuset.mems" >"$group/cpuset.mems"
		fi
	done </proc/self/cgroup
}

join_cgroups() {
	local group
	while read -r _ group; do
		echo $BASHPID >"$group/cgroup.procs"
	done <"$dir/cgroups"
}

# A cgroup is busy until its last process has exited.
remove_cgroup() {
	for _ in {1..600}; do
		find "$1" -depth -type d -exec rmdir {} + 2>/dev/null && return
		sleep 0.1
	done
	echo "The cgroup $1 is still in use." >&2
	return 1
}

# The box's mounts exist only in its own namespace, so rm cannot reach their sources.
remove() {
	local status=$? group job
	trap '' HUP INT TERM PIPE
	set +e
	for job in $(jobs -p); do
		kill -KILL "$job"
		wait "$job"
	done 2>/dev/null

	while read -r _ group; do
		remove_cgroup "$group" || status=1
	done <"$dir/cgroups"
	rm -rf --one-file-system "$dir" || status=1
	exit $status
}

start() {
	dir=$(mktemp -d "${TMPDIR:-/tmp}/ringbin-box-XXXXXXXX")
	touch "$dir/cgroups"
	trap remove EXIT
	trap 'exit 130' HUP INT TERM PIPE
	create_cgroups

	(
		join_cgroups
		exec unshare --pid --fork --kill-child --mount --net --uts --ipc --cgroup bash "$0" boot "$dir" "$@"
	) </dev/null >"$dir/log" 2>&1 &

	until grep -qsx booted "$dir/log"; do
		if ! kill -0 $! 2>/dev/null; then
			cat "$dir/log" >&2
			exit 1
		fi
		sleep 0.05
	done

	echo "$dir"
	while read -r _; do :; done
}

# bind FROM TO ro|rw mounts a directory or a file below the working directory.
bind() {
	if [ -d "$1" ]; then
		mkdir -p "./$2"
	else
		mkdir -p "./${2%/*}"
		[ -e "./$2" ] || touch "./$2"
	fi
	mount -o "bind,$3" "$1" "./$2"
}

# Without "volatile", the end of a box would wait for all unwritten data of the disk.
mount_root() {
	local name
	mkdir "$dir"/{upper,work,root}
	mount -t overlay -o "lowerdir=$cache/root,upperdir=$dir/upper,workdir=$dir/work,volatile" overlay "$dir/root"
	cd "$dir/root"

	# Engines keep overlays here, which cannot be on an overlay themselves.
	for name in lib/containers lib/containerd lib/kubelet tmp; do
		mkdir -p "$dir/var/$name"
		bind "$dir/var/$name" "/var/$name" rw
	done
	chmod 1777 var/tmp
}

# Of the kernel's settings, only those of the box's own network are writable.
mount_kernel() {
	mount -t proc proc proc
	mount --bind proc/sys proc/sys
	mount --bind proc/sys/net proc/sys/net
	mount -o remount,bind,ro proc/sys
	mount -t sysfs -o ro sysfs sys
	mount -t tmpfs -o mode=755 tmpfs run
}

mount_devices() {
	mount -t tmpfs -o mode=755 tmpfs dev
	cp -a /dev/{full,null,random,tty,urandom,zero} dev/
	mkdir dev/pts dev/shm
	mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
	mount -t tmpfs tmpfs dev/shm

	ln -s pts/ptmx dev/ptmx
	ln -s /proc/self/fd dev/fd
	ln -s fd/0 dev/stdin
	ln -s fd/1 dev/stdout
	ln -s fd/2 dev/stderr
}

# mount_cgroups plain|systemd shows the box its own cgroups. systemd refuses those of version 1.
mount_cgroups() {
	local kind group
	if [ "$1" = systemd ] || has_only_cgroup2; then
		bind "$(sed -n 's/^unified //p' "$dir/cgroups")" /sys/fs/cgroup rw
		return
	fi

	mount -t tmpfs tmpfs sys/fs/cgroup
	while read -r kind group; do
		bind "$group" "/sys/fs/cgroup/$kind" rw
	done <"$dir/cgroups"
}

# These units would act on the whole machine, wait for a network, or hide and clean the mounts below /tmp.
mask_units() {
	local unit
	for unit in systemd-{binfmt,modules-load,pstore,random-seed,remount-fs,sysctl}.service systemd-journald-audit.socket \
		{console-getty,containerd,getty-static,getty@tty1}.service netavark-dhcp-proxy.{service,socket} \
		{apt-daily,apt-daily-upgrade,fstrim}.timer proc-sys-fs-binfmt_misc.automount \
		{dev-hugepages,sys-fs-fuse-connections,sys-kernel-config,sys-kernel-debug,sys-kernel-tracing,tmp}.mount; do
		ln -sf /dev/null "/etc/systemd/system/$unit"
	done
	ln -sf /dev/null /etc/tmpfiles.d/tmp.conf
}

# boot is the first process of the box.
boot() {
	local name=$2 kind=$3 pid first=(catatonit -P)
	[ $$ = 1 ] || report 'only "box.sh start" can boot a box'
	dir=$1
	shift 3
	umask 022

	read -r pid _ </proc/self/stat # this /proc still has the host's numbers
	echo "$pid" >"$dir/pid"

	mount_root
	mount_kernel
	mount_devices
	mount_cgroups "$kind"
	while [ $# -gt 0 ]; do
		bind "$1" "$2" "$3"
		shift 3
	done

	mkdir host
	pivot_root . host
	cd /
	PATH=/usr/sbin:/usr/bin
	umount --lazy /host
	mount --make-rshared /

	hostname "$name"
	echo "$name" >/etc/hostname
	echo "127.0.0.1 localhost $name" >/etc/hosts
	echo 'nameserver 127.0.0.1' >/etc/resolv.conf
	ip link set lo up

	if [ "$kind" = systemd ]; then
		mask_units
		first=(/usr/lib/systemd/systemd)
	fi
	echo booted
	exec "${clean_environment[@]}" "${first[@]}"
}

run() {
	dir=$1
	join_cgroups
	exec nsenter --target "$(<"$dir/pid")" --pid --mount --net --uts --ipc --cgroup "${clean_environment[@]}" "${@:2}"
}

case ${1:-} in
start | boot | run | lacks) "$@" ;;
cache) echo "$cache" ;;
*)
	echo "Usage: $0 start|run|lacks|cache; see the top of that file." >&2
	exit 2
	;;
esac
