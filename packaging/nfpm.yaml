# The Debian package. packaging/build.sh sets the variables.
name: kevy
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: database
priority: optional
maintainer: The kevy project
homepage: https://github.com/kevydb/kevy
license: Apache-2.0
description: |
  Redis-compatible server that keeps its history
  Clients of Redis work as they are. In addition they can follow every change,
  and any moment of the last 24 hours can be restored.
depends: [adduser]
suggests: [redis-tools, bash-completion]
contents:
  - src: dist/kevy-linux-${ARCH}
    dst: /usr/bin/kevy
    expand: true
    file_info: {mode: 0755}
  - src: packaging/kevy.service
    dst: /usr/lib/systemd/system/kevy.service
    file_info: {mode: 0644}
  - src: packaging/kevy.toml
    dst: /etc/kevy/kevy.toml
    type: config
    file_info: {mode: 0640}
  - src: packaging/kevy-relay@.service
    dst: /usr/lib/systemd/system/kevy-relay@.service
    file_info: {mode: 0644}
  - src: packaging/relay.toml
    dst: /usr/share/kevy/relay.toml
    file_info: {mode: 0644}
  - src: dist/share/kevy.1.gz
    dst: /usr/share/man/man1/kevy.1.gz
    file_info: {mode: 0644}
  - src: dist/share/kevy.bash
    dst: /usr/share/bash-completion/completions/kevy
    file_info: {mode: 0644}
  - src: dist/share/kevy.zsh
    dst: /usr/share/zsh/vendor-completions/_kevy
    file_info: {mode: 0644}
  - src: dist/share/kevy.fish
    dst: /usr/share/fish/vendor_completions.d/kevy.fish
    file_info: {mode: 0644}
  - src: dist/LICENSES.txt
    dst: /usr/share/doc/kevy/copyright
    file_info: {mode: 0644}
scripts:
  postinstall: packaging/postinst
  preremove: packaging/prerm
  postremove: packaging/postrm
