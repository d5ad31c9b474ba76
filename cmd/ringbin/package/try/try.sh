#!/bin/sh
# try.sh runs the commands of docs/start/install.md, and the first upload of single-node.md. They run as root, in root directories
# that have this machine's programs, nothing of the project, and no network but loopback. A command that can't run
# there is named with the reason.
set -eu
page=docs/start/install.md
here=cmd/ringbin/package/try

left_out() {
	echo "left out: $1"
	exit 0
}
lacks=$(sh $here/lacks.sh dpkg)
[ -z "$lacks" ] || left_out "$lacks"
[ "$(dpkg --print-architecture)" = amd64 ] || left_out "the page has the commands for amd64"
! command -v ringbin >/dev/null || left_out "ringbin is installed on this machine"

# commands prints the commands of the sections that are given: their indented lines.
commands() {
	for section in "$@"; do
		awk -v section="## $section" '/^## / { on = $0 == section } on && /^    / { print substr($0, 5) }' $page
	done
}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
grep -qs '_amd64.deb$' dist/SHA256SUMS || ${MAKE:-make} dist
(cd dist && sha256sum --quiet --check SHA256SUMS)

# run DIRECTORY SECTION... runs sections in a new root directory. They begin in a directory below
# /srv, which has the files of make dist in dist and a clone of the project in ringbin.
run() {
	directory=$1
	shift
	commands "$@" >"$work/commands"
	cat "$work/commands" >>"$work/all"
	unshare --mount --net --pid --fork sh $here/root.sh "$work" "$directory"
}
run dist Package "Upgrade and removal"
run dist Archive
# A plain "go install" has no build tags, so it needs modules that no make target has downloaded.
GOFLAGS= ${GO:-go} list -deps ./cmd/ringbin >/dev/null
run ringbin Source Container
if [ "$(wc -l <"$work/all")" != "$(grep -c '^    ' $page)" ]; then
	echo "$page has commands in a section that $here/try.sh does not run" >&2
	exit 1
fi

# The guide continues where the installation ends. sed drops its comments and joins its continued lines.
page=docs/start/single-node.md
{
	echo 'sudo dpkg -i ringbin_*_amd64.deb'
	echo 'sudo systemctl enable --now ringbin'
	echo 'sudo ringbin init'
	commands "Store an object" | sed -e '/^#/d' -e :a -e '/\\$/N; s/\\\n *//; ta'
} >"$work/commands"
unshare --mount --net --pid --fork sh $here/root.sh "$work" dist
