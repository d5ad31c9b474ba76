#!/bin/sh
# isolate.sh COMMAND... runs a command in its own network and PID namespaces. So its servers cannot reach another
# host, and they exit with it.
#
# "quickack" turns off delayed ACKs, for all servers and clients alike. Garage leaves Nagle's algorithm on, so the second
# write of a message would wait 40 ms for the ACK of the first.
#
# Root needs no user namespace, in which it could not mount the simulated disks.
[ "$(id -u)" = 0 ] && user= || user=--map-root-user
exec unshare $user --net --pid --fork --kill-child --mount-proc sh -ec '
	PATH=$PATH:/usr/sbin:/sbin
	ip link set lo up
	ip address add 192.0.2.1 dev lo
	for host in 127.0.0.1 192.0.2.1; do ip route replace local $host dev lo table local quickack 1; done
	exec "$@"' sh "$@"
