#!/bin/bash
# packaging/build.sh [amd64|arm64...]: writes into dist/ what make dist offers: binaries, and for
# Linux a Debian package and two container images. Without arguments for all architectures, and for
# macOS too. VERSION=1.2.3 sets the version; the default comes from git.
#
# tools.mod lists the modules of the tools that this needs, so they are no dependencies of kevy.
set -eu
cd "$(dirname "$0")/.."
if [ -z "${VERSION:-}" ]; then
  VERSION=$(git describe --tags --match 'v[0-9]*' 2>/dev/null | sed 's/^v//; s/-/+/; s/-/./g' || true)
  [ -n "$VERSION" ] || VERSION=$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=0.0.0+%cd.%h 2>/dev/null || echo 0.0.0)
fi
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}
export VERSION SOURCE_DATE_EPOCH

rm -rf dist
mkdir dist
bash packaging/notices.sh >dist/LICENSES.txt

# binary SYSTEM ARCH: builds a static binary
binary() {
  CGO_ENABLED=0 GOOS=$1 GOARCH=$2 go build -trimpath -pgo=cmd/kevy/server.pgo -ldflags "-s -w -X main.version=$VERSION" \
    -o "dist/kevy-$1-$2" ./cmd/kevy
}

# manuals: writes the man page and the shells' completion scripts into dist/share. A binary for
# another architecture can't print them, so this builds one for this machine.
manuals() {
  mkdir dist/share
  go build -pgo=off -o dist/share/kevy ./cmd/kevy
  dist/share/kevy man >dist/share/kevy.1
  gzip -9n dist/share/kevy.1
  for shell in bash zsh fish; do dist/share/kevy completion $shell >dist/share/kevy.$shell; done
}

# image FLAG...: writes a container image for ARCH
image() {
  go run -modfile=packaging/tools.mod packaging/image.go packaging/image_dropin.go -binary "dist/kevy-linux-$ARCH" \
    -arch "$ARCH" -version "$VERSION" -licenses dist/LICENSES.txt "$@"
}

manuals
for ARCH in ${*:-amd64 arm64}; do
  binary linux "$ARCH"
  ARCH=$ARCH go tool -modfile=packaging/tools.mod nfpm package --config packaging/nfpm.yaml --packager deb \
    --target "dist/kevy_$ARCH.deb"
  image -out "dist/kevy-image-$ARCH.tar"
  if bash packaging/busybox.sh "$ARCH" "dist/share/busybox-$ARCH"; then
    image -out "dist/kevy-dropin-image-$ARCH.tar" -dropin "dist/share/busybox-$ARCH"
  else
    echo "dist: no drop-in image for $ARCH: its shell needs apt-get, and Debian's package busybox-static" >&2
  fi
done
rm -r dist/share
if [ $# = 0 ]; then
  binary darwin amd64
  binary darwin arm64
fi
(cd dist && sha256sum -- * >SHA256SUMS)
