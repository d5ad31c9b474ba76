#!/bin/sh
# commands.sh DIRECTORY runs the lines of /srv/try/commands, and checks what they leave behind.
set -eu
cd "$1"
link=

fail() {
	echo "$1" >&2
	tail -n 20 /run/ringbin.unit/log >&2 || true
	exit 1
}

# mode FILE WANT checks the owner and the mode of a file.
mode() { [ "$(stat -c '%U %a' "$1")" = "$2" ] || fail "$1 is $(stat -c '%U %a' "$1"), want $2"; }

# open_link checks that the link of the first paste still leads to it.
open_link() {
	got=$(curl --silent --show-error --fail --location --retry 15 --retry-delay 1 --retry-connrefused "$link") || fail "$link does not open"
	[ "$got" = hello ] || fail "$link has $got"
	echo "# $link has $got"
}

while IFS= read -r line; do
	echo "\$ $line"
	case "$line" in
	"echo hello |"*)
		until curl --silent --fail --output /dev/null http://127.0.0.1:8080/readyz; do
			[ -e "/proc/$(cat /run/ringbin.unit/pid)" ] || fail "the service has ended"
			sleep 0.2
		done
		link=$(sh -ec "$line")
		case "$link" in http://127.0.0.1:*) ;; *) fail "no link: $link" ;; esac
		open_link
		manual=$(ringbin --help | sed -n 's/^The manual is in //p')
		[ -s "$manual/operate/troubleshooting.md" ] && [ -s "$manual/monitoring/alerts.yml" ] || fail "ringbin --help names no manual: $manual"
		echo "# $(ringbin --version), with its manual in $manual"
		mode /etc/ringbin/cluster.secret "ringbin 600"
		mode /var/lib/ringbin "ringbin 700"
		[ -z "$(find /var/lib/ringbin -perm /077)" ] || fail "others can read $(find /var/lib/ringbin -perm /077)"
		continue
		;;
	"sudo dpkg -r"*) # an upgrade first
		sh -ec "dpkg -i ringbin_*_amd64.deb"
		open_link
		;;
	"sudo rm -r /var/lib/ringbin"*)
		[ ! -e /usr/bin/ringbin ] || fail "the program was not removed"
		[ -e /var/lib/ringbin/node.json ] && [ -e /etc/ringbin/cluster.secret ] || fail "the removal took the data"
		;;
	esac
	sh -ec "$line" </dev/null || fail "this command has failed"
done </srv/try/commands
