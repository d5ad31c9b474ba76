#!/bin/sh
# licenses.sh FILE writes the licenses and notices of Go, and of the modules that build.sh links for the system that
# $GOOS, $GOARCH and $CC choose. If a module has no license, it fails and leaves no FILE.
set -eu
go=${GO:-go}
tags=$(sh "$(dirname "$0")/tags.sh")
export LC_ALL=C
rm -f "$1"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

# find_notices lists the files below the current directory, because a package can have a license of its own.
find_notices() {
	find . \( -name testdata -o -name '.?*' \) -prune -o -type f ! -name '*.go' \
		\( -iname 'licen[cs]e*' -o -iname 'unlicense*' -o -iname 'copying*' -o -iname 'copyright*' -o -iname 'notice*' -o -iname 'patents*' \) \
		-print | sed 's|^\./||' | sort
}

# print_section TITLE SOURCE DIRECTORY
print_section() (
	cd "$3"
	find_notices >"$work/notices"
	if ! grep -Eiq '^(licen[cs]e|unlicense|copying)' "$work/notices"; then
		echo "$1 has no license file in $3. Use a version that has one, or another module." >&2
		exit 1
	fi

	printf '\n========================================================================\n%s\nSource: %s\n' "$1" "$2"
	while IFS= read -r file; do
		printf '\n--- %s ---\n\n' "$file"
		cat "./$file"
	done <"$work/notices"
)

# A vendored module has no Dir.
format='{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{or .Dir (print "vendor/" .Path)}}{{end}}{{end}}'
$go list -buildvcs=false -tags "$tags" -deps -f "$format" ./cmd/ringbin >"$work/modules"
sort -u -o "$work/modules" "$work/modules"

# Distributions move the license out of GOROOT. The Go project's own modules have the same text.
go_notices=$(sed -n 's|^golang.org/x/sys [^ ]* ||p' "$work/modules")

{
	cat <<'TEXT'
ringbin includes the following software. Each section has its licenses and notices, and says where to find its
unmodified source code. "go mod download MODULE@VERSION" also downloads the source code of a module.

A static program for Linux that was built with a C compiler also includes the C library of the build machine. That is
usually the GNU C Library, under the GNU Lesser General Public License 2.1 or later: https://www.gnu.org/software/libc/
TEXT
	print_section "Go standard library and runtime $($go env GOVERSION)" https://go.dev/dl/ "${go_notices:?the program no longer links golang.org/x/sys}"
	while read -r module version directory; do
		print_section "$module $version" "https://pkg.go.dev/$module@$version" "$directory"
	done <"$work/modules"
} >"$work/text"
mkdir -p "$(dirname "$1")"
cp "$work/text" "$1"
