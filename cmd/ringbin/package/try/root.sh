#!/bin/sh
# root.sh WORK NAME makes a root directory with this machine's programs and the files of WORK/files, and runs a shell
# for a test there. It needs namespaces of its own: its mounts end with them.
set -eu
work=$1
name=$2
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
mkdir -p $root/run/systemd/system # as on a machine with systemd
ip link set lo up

mkdir $root/srv/try
cp -r cmd/ringbin/package/try/bin $root/srv/try/
cp -r "$work/files/." $root/
echo "$name" >$root/proc/sys/kernel/hostname
echo "127.0.0.1 localhost" >$root/etc/hosts
: >$root/etc/resolv.conf # no name server
mkdir $root/srv/shared
mount --bind "$work/shared" $root/srv/shared

exec chroot $root env -i HOME=/root PATH=/srv/try/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin bash --norc --noprofile
