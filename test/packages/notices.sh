#!/bin/bash
# The Debian packages and the images in dist/ have all notices and licenses.
set -euo pipefail
cd "$(dirname "$0")/../.."
copyright=usr/share/doc/kevy/copyright

# check NAME: looks for the notices in the standard input
check() {
  local text
  text=$(cat)
  for file in NOTICE LICENSE licenses/*; do
    [[ $text == *"$(cat "$file")"* ]] || { echo "$1 lacks $file" && return 1; }
  done
  [[ $text == *zstd/internal/xxhash/LICENSE* ]] || { echo "$1 lacks the licenses inside modules" && return 1; }
  echo "$1 has the notices"
}

for package in dist/*.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -xO "./$copyright" | check "$package"
done
for image in dist/*image*.tar; do
  layer=$(tar -tvf "$image" | sort -nk3 | awk 'END {print $NF}') # the largest file
  tar -xOf "$image" "$layer" | tar -xzO "$copyright" | check "$image"
done
