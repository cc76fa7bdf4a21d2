#!/bin/bash
# packaging/busybox.sh ARCH DIR: writes the shell of the drop-in image to DIR/busybox, and its
# licenses to DIR/copyright. It comes from the package busybox-static of this machine's
# distribution. Nothing is installed, so this needs no root.
set -eu
arch=$1
mkdir -p "$2"/lists/partial
cd "$2"

# apt gets lists of its own, because the machine's lack other architectures.
options=(-qq -o Dir::State::Lists="$PWD/lists" -o Dir::Cache="$PWD" -o Dir::State::status=/dev/null
  -o APT::Architecture="$arch" -o APT::Architectures="$arch" -o APT::Sandbox::User="$(id -un)")
apt-get "${options[@]}" update
apt-get "${options[@]}" download busybox-static
dpkg-deb -x busybox-static_*.deb files
cp "$(find files -type f -path '*bin/busybox')" busybox

{
  echo "BusyBox is the unchanged program of this package. It contains the GNU C Library."
  echo "The source of both is in the distribution's archive, and in busybox-source.tar of kevy's release."
  dpkg-deb -f busybox-static_*.deb Package Source Version Built-Using Maintainer
  cat files/usr/share/doc/busybox-static/copyright /usr/share/doc/libc6/copyright \
    /usr/share/common-licenses/{GPL-2,LGPL-2.1}
} >copyright
