# What the packages have; `deploy/packages/build` makes them.
name: edge-node
arch: ${ARCH}
version: ${VERSION}
section: net
maintainer: The Starling authors <https://github.com/starling-im/starling>
homepage: https://github.com/starling-im/starling
license: Apache-2.0
description: Starling distributed chat server
umask: 0o022
contents:
  - {src: "bin/packages/${ARCH}/edge-node", dst: /usr/bin/edge-node, expand: true, file_info: {mode: 0o755}}
  - {src: deploy/packages/edge-node.service, dst: /usr/lib/systemd/system/edge-node.service, file_info: {mode: 0o644}}
  - {src: deploy/packages/edge-node-backup.service, dst: /usr/lib/systemd/system/edge-node-backup.service, file_info: {mode: 0o644}}
  - {src: deploy/packages/edge-node-backup.timer, dst: /usr/lib/systemd/system/edge-node-backup.timer, file_info: {mode: 0o644}}
  - {src: deploy/packages/backup.env, dst: /etc/starling/backup.env, type: config|noreplace, file_info: {mode: 0o600}}
  - {src: deploy/packages/edge-node.openrc, dst: /etc/init.d/edge-node, packager: apk, file_info: {mode: 0o755}}
  - {src: deploy/packages/sysusers.conf, dst: /usr/lib/sysusers.d/edge-node.conf, file_info: {mode: 0o644}}
  - {src: deploy/packages/tmpfiles.conf, dst: /usr/lib/tmpfiles.d/edge-node.conf, file_info: {mode: 0o644}}
  - {src: deploy/packages/edge-node.env, dst: /etc/starling/edge-node.env, type: config|noreplace, file_info: {mode: 0o600}}
  - {src: bin/packages/share/man, dst: /usr/share/man/man1, type: tree}
  - {src: bin/packages/share/completion/bash, dst: /usr/share/bash-completion/completions/edge-node, file_info: {mode: 0o644}}
  - {src: bin/packages/share/completion/zsh, dst: /usr/share/zsh/vendor-completions/_edge-node, file_info: {mode: 0o644}}
  - {src: bin/packages/share/completion/fish, dst: /usr/share/fish/vendor_completions.d/edge-node.fish, file_info: {mode: 0o644}}
  - {src: LICENSE, dst: /usr/share/doc/edge-node/copyright, file_info: {mode: 0o644}}
rpm:
  buildhost: localhost
overrides:
  deb: &systemd
    depends: [systemd]
    scripts:
      postinstall: deploy/packages/installed
      preremove: deploy/packages/remove
      postremove: deploy/packages/removed
  rpm: *systemd
  apk:
    scripts:
      postinstall: deploy/packages/installed-alpine
