#!/bin/sh
# install.sh PROGRAM [HOST-PROGRAM] copies the program and its files to $DESTDIR$PREFIX.
# HOST-PROGRAM is the same version for this machine; it writes the man pages and the completions.
set -eu
program=$1
host=${2:-$1}
package=cmd/ringbin/package
prefix=${PREFIX:-/usr/local}
to=${DESTDIR:-}$prefix

# build.sh writes the licenses beside the program, but a plain "go build" does not.
licenses=$program.licenses
if [ ! -f "$licenses" ]; then
	licenses=$(mktemp)
	trap 'rm -f "$licenses"' EXIT
	sh $package/licenses.sh "$licenses"
fi

install -d "$to/bin" "$to/lib/systemd/system" "$to/share/ringbin" "$to/share/man/man1" \
	"$to/share/bash-completion/completions" "$to/share/zsh/site-functions" "$to/share/fish/vendor_completions.d"
install -m 755 "$program" "$to/bin/"
install -m 755 $package/setup.sh "$to/share/ringbin/"
install -m 644 $package/ringbin.toml "$to/share/ringbin/"
install -m 644 "$licenses" "$to/share/ringbin/THIRD-PARTY-LICENSES.txt"
for unit in ringbin.service ringbin-standby.service; do
	sed "s|/usr/bin/ringbin|$prefix/bin/ringbin|" $package/$unit >"$to/lib/systemd/system/$unit"
done
# The manual keeps the folders of the source, so that its links work.
find README.md CHANGELOG.md SECURITY.md LICENSE docs -type f | while IFS= read -r file; do
	install -d "$to/share/doc/ringbin/$(dirname "$file")"
	install -m 644 "$file" "$to/share/doc/ringbin/$file"
done
"$host" man "$to/share/man/man1"
"$host" completion bash >"$to/share/bash-completion/completions/ringbin"
"$host" completion zsh >"$to/share/zsh/site-functions/_ringbin"
"$host" completion fish >"$to/share/fish/vendor_completions.d/ringbin.fish"
