#!/bin/bash
# packaging/release.sh VERSION: checks that make dist has built all of a release, adds the chart to
# dist/, and writes the checksums again. The chart takes its image from REGISTRY, if that is set.
set -euo pipefail
cd "$(dirname "$0")/../dist"
version=$1

ls kevy-{linux,darwin}-{amd64,arm64} kevy_{amd64,arm64}.deb kevy{,-dropin}-image-{amd64,arm64}.tar
"./kevy-linux-$(go env GOARCH)" version | grep -F "kevy $version "

cp -rL ../packaging/chart chart
sed -i "s|^  registry: \"\"|  registry: \"${REGISTRY:-}\"|" chart/values.yaml
helm package chart --version "$version" --app-version "$version"
rm -r chart SHA256SUMS
helm template "kevy-$version.tgz" -f ../packaging/chart/examples/server.yaml |
  grep -F "image: \"${REGISTRY:+$REGISTRY/}kevy:$version\""

sha256sum -- * >SHA256SUMS
