# The packages for Debian and for RPM. dist.sh puts the files below $STAGE, and sets $VERSION
# and $ARCH.
name: ringbin
version: ${VERSION}
arch: ${ARCH}
platform: linux
section: net
priority: optional
maintainer: The ringbin project <ringbin@localhost>
license: Apache-2.0
description: |
  Distributed storage cluster for files, pastes, JSON documents and S3
  Identical nodes replicate metadata, API keys and balances through Raft, and
  shard content over a consistent-hash ring. Every node serves the HashBin,
  Paste69, JSONBin, PasteWizard and S3 APIs.
umask: 0o022
overrides:
  deb:
    depends: [passwd, ca-certificates]
  rpm:
    depends: [shadow-utils, ca-certificates]
contents:
  - {src: "${STAGE}/usr/bin/ringbin", dst: /usr/bin/ringbin, expand: true}
  - {src: "${STAGE}/usr/lib/systemd/system/ringbin.service", dst: /usr/lib/systemd/system/ringbin.service, expand: true}
  - {src: "${STAGE}/usr/lib/systemd/system/ringbin-standby.service", dst: /usr/lib/systemd/system/ringbin-standby.service, expand: true}
  - {src: "${STAGE}/usr/share/ringbin/", dst: /usr/share/ringbin/, expand: true}
  - {src: "${STAGE}/usr/share/man/man1/", dst: /usr/share/man/man1/, expand: true}
  - {src: "${STAGE}/usr/share/bash-completion/completions/ringbin", dst: /usr/share/bash-completion/completions/ringbin, expand: true}
  - {src: "${STAGE}/usr/share/fish/vendor_completions.d/ringbin.fish", dst: /usr/share/fish/vendor_completions.d/ringbin.fish, expand: true}
  - {src: "${STAGE}/usr/share/zsh/site-functions/_ringbin", dst: /usr/share/zsh/vendor-completions/_ringbin, expand: true, packager: deb}
  - {src: "${STAGE}/usr/share/zsh/site-functions/_ringbin", dst: /usr/share/zsh/site-functions/_ringbin, expand: true, packager: rpm}
  - {src: "${STAGE}/usr/share/doc/ringbin", dst: /usr/share/doc/ringbin, type: tree, expand: true}
  - {src: LICENSE, dst: /usr/share/doc/ringbin/copyright}
  # dpkg would ask about an edited conffile, so there setup.sh creates the file. rpm never asks, and would rename a file that it no longer owns.
  - {src: cmd/ringbin/package/ringbin.toml, dst: /etc/ringbin/ringbin.toml, type: config|noreplace, packager: rpm}
scripts:
  postinstall: cmd/ringbin/package/postinstall.sh
  preremove: cmd/ringbin/package/preremove.sh
