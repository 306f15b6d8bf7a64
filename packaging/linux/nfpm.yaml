# The .deb and the .rpm, made by packaging/dist.
name: streamd
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: database
priority: optional
maintainer: streamd <streamd@users.noreply.github.com>
vendor: streamd
license: Apache-2.0
description: |
  Redis Streams server that does not lose messages
  It speaks the Redis protocol, keeps streams in a log that survives, retries
  what workers fail at, and runs as one server or as a cluster of three nodes.
contents:
  - src: ${PROGRAM}
    expand: true
    dst: /usr/bin/streamd
    file_info: {mode: 0755}
  - src: ${WORK}/streamd.service
    expand: true
    dst: /usr/lib/systemd/system/streamd.service
    file_info: {mode: 0644}
  - src: ${WORK}/streamd-work@.service
    expand: true
    dst: /usr/lib/systemd/system/streamd-work@.service
    file_info: {mode: 0644}
  - dst: /etc/streamd
    type: dir
    file_info: {mode: 0750}
  - src: ${WORK}/streamd.conf
    expand: true
    dst: /etc/streamd/streamd.conf
    type: config|noreplace
    file_info: {mode: 0640}
    packager: rpm
  # postinstall copies this file. If it were a conffile, each change of ours would stop an upgrade
  # with a question, and one answer would discard the password. The .rpm has it as a spare copy.
  - src: ${WORK}/streamd.conf
    expand: true
    dst: /usr/share/streamd/streamd.conf
    file_info: {mode: 0644}
  - src: ${WORK}/streamd.1.gz
    expand: true
    dst: /usr/share/man/man1/streamd.1.gz
    file_info: {mode: 0644}
  - src: ${WORK}/streamd.conf.5.gz
    expand: true
    dst: /usr/share/man/man5/streamd.conf.5.gz
    file_info: {mode: 0644}
  - src: ${WORK}/completions/bash
    expand: true
    dst: /usr/share/bash-completion/completions/streamd
    file_info: {mode: 0644}
  - src: ${WORK}/completions/zsh
    expand: true
    dst: /usr/share/zsh/vendor-completions/_streamd
    file_info: {mode: 0644}
    packager: deb
  - src: ${WORK}/completions/zsh
    expand: true
    dst: /usr/share/zsh/site-functions/_streamd
    file_info: {mode: 0644}
    packager: rpm
  - src: ${WORK}/completions/fish
    expand: true
    dst: /usr/share/fish/vendor_completions.d/streamd.fish
    file_info: {mode: 0644}
  - src: ${WORK}/monitoring
    expand: true
    dst: /usr/share/streamd/monitoring
    type: tree
  - src: ${WORK}/docs
    expand: true
    dst: /usr/share/doc/streamd
    type: tree
  - src: ${WORK}/streamd.conf
    expand: true
    dst: /usr/share/doc/streamd/streamd.conf.example
    file_info: {mode: 0644}
  - src: LICENSE
    dst: /usr/share/doc/streamd/copyright
    file_info: {mode: 0644}
scripts:
  preinstall: packaging/linux/preinstall
  postinstall: packaging/linux/postinstall
  preremove: packaging/linux/preremove
  postremove: packaging/linux/postremove
