#!/bin/sh
# root.sh WORK DIRECTORY makes a root directory, and runs the lines of WORK/commands there in
# /srv/DIRECTORY. With "machine NAME" for DIRECTORY it adds the files of WORK/files, and runs a shell
# for a test. It needs namespaces of its own: its mounts end with them.
set -eu
work=$1
directory=$2
go=${GO:-go}
root=/mnt

# The system's own directories, with a layer above them that takes all changes.
mount --make-rprivate /
mkdir -p "$work/layer"
mount -t tmpfs tmpfs "$work/layer"
mkdir "$work/layer/new" "$work/layer/work"
mount -t overlay -o "lowerdir=/,upperdir=$work/layer/new,workdir=$work/layer/work" overlay $root
for top in $root/*/; do
	case "${top#"$root"}" in
	/bin/ | /etc/ | /lib*/ | /sbin/ | /usr/ | /var/) ;;
	*) mount -t tmpfs tmpfs "$top" ;;
	esac
done
rm -rf $root/var/lib/ringbin $root/etc/ringbin # only the layer changes: it hides a node of the real system
mount -t proc proc $root/proc
mount --rbind /dev $root/dev
mkdir -p $root/run/systemd/system # the packages' scripts then call systemctl
ip link set lo up

mkdir $root/srv/try
cp -r cmd/ringbin/package/try/bin $root/srv/try/
if [ "$directory" = machine ]; then
	cp -r "$work/files/." $root/
	echo "$3" >$root/proc/sys/kernel/hostname
	echo "127.0.0.1 localhost" >$root/etc/hosts
	: >$root/etc/resolv.conf # no name server
	mkdir $root/srv/shared
	mount --bind "$work/shared" $root/srv/shared
	set -- bash --norc --noprofile
else
	cp cmd/ringbin/package/try/commands.sh "$work/commands" $root/srv/try/
	set -- sh /srv/try/commands.sh "/srv/$directory"
fi
case "$directory" in
dist) cp -r dist $root/srv/ ;;
ringbin) # with the modules and build results that are here, since there is no network
	git clone --quiet "file://$PWD" $root/srv/ringbin
	for cache in "$($go env GOMODCACHE)" "$($go env GOCACHE)"; do
		mkdir -p "$root$cache"
		mount --bind "$cache" "$root$cache"
	done
	;;
esac

exec chroot $root env -i HOME=/root GOPROXY=off GOMODCACHE="$($go env GOMODCACHE)" GOCACHE="$($go env GOCACHE)" \
	PATH="/srv/try/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$($go env GOROOT)/bin:/root/go/bin" "$@"
