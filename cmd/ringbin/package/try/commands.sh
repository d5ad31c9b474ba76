#!/bin/sh
# commands.sh DIRECTORY runs the lines of /srv/try/commands, and checks what they leave behind.
set -eu
cd "$1"

fail() {
	echo "$1" >&2
	tail -n 20 /run/ringbin.unit/log >&2 || true
	exit 1
}

# mode FILE WANT checks the owner and the mode of a file.
mode() { [ "$(stat -c '%U %a' "$1")" = "$2" ] || fail "$1 is $(stat -c '%U %a' "$1"), want $2"; }

# s3 sends a signed request, and retries while the service starts.
s3() {
	curl --silent --show-error --fail --retry 15 --retry-delay 1 --retry-connrefused --aws-sigv4 aws:amz:ringbin:s3 \
		-u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"
}

# check_object checks that the key from init can read an object that is a copy of /etc/os-release.
check_object() {
	s3 "$AWS_ENDPOINT_URL/files/$1" | cmp - /etc/os-release || fail "the object $1 is missing or differs"
	echo "# the object $1 is intact"
}

while IFS= read -r line; do
	echo "\$ $line"
	case "$line" in
	"sudo ringbin init")
		printed=$(sh -ec "$line" </dev/null) || fail "this command has failed"
		eval "$(echo "$printed" | grep '^  export')" # the reader pastes these lines
		echo "$printed" | sed 's/KEY=.*/KEY=.../'
		s3 -T /etc/os-release "$AWS_ENDPOINT_URL/files/first"
		check_object first
		manual=$(ringbin --help | sed -n 's/^The manual is in //p')
		[ -s "$manual/operate/troubleshooting.md" ] && [ -s "$manual/monitoring/alerts.yml" ] || fail "ringbin --help names no manual: $manual"
		echo "# $(ringbin --version), with its manual in $manual"
		mode /etc/ringbin/cluster.secret "ringbin 600"
		mode /var/lib/ringbin "ringbin 700"
		[ -z "$(find /var/lib/ringbin -perm /077)" ] || fail "others can read $(find /var/lib/ringbin -perm /077)"
		continue
		;;
	"curl "*)
		sh -ec "$line" </dev/null || fail "this command has failed"
		check_object os-release
		continue
		;;
	"sudo dpkg -r"*) # an upgrade first
		sh -ec "dpkg -i ringbin_*_amd64.deb"
		check_object first
		;;
	"sudo rm -r /var/lib/ringbin"*)
		[ ! -e /usr/bin/ringbin ] || fail "the program was not removed"
		[ -e /var/lib/ringbin/node.json ] && [ -e /etc/ringbin/cluster.secret ] || fail "the removal took the data"
		;;
	esac
	sh -ec "$line" </dev/null || fail "this command has failed"
done </srv/try/commands
