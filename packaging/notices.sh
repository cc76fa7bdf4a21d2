#!/bin/bash
# packaging/notices.sh: prints the notice and license files of kevy, of the projects in the folder
# licenses, of Go, and of each module that the binary links on Linux or macOS. It fails if a module
# has none.
set -euo pipefail
shopt -s nullglob nocaseglob
cd "$(dirname "$0")/.."

# packages: prints module, version, the module's folder and the package's folder, with tabs between
packages() {
  local format='{{with .Module}}{{if not .Main}}{{printf "%s\t%s\t%s\t%s" .Path .Version .Dir $.Dir}}{{end}}{{end}}'
  printf 'Go\t%s\t%s\t%s\n' "$(go env GOVERSION)" "$(go env GOROOT)" "$(go env GOROOT)"
  for system in linux darwin; do
    CGO_ENABLED=0 GOOS=$system go list -deps -f "$format" ./cmd/kevy
  done
}

# folders: adds the folders above each package. Code that a module has taken from elsewhere has
# its license in one of them, as zstd/internal/xxhash of klauspost/compress does.
folders() {
  while IFS=$'\t' read -r name version root dir; do
    while [[ $dir == "$root"* ]]; do
      printf '%s\t%s\t%s\t%s\n' "$name" "$version" "$root" "$dir"
      dir=${dir%/*}
    done
  done | LC_ALL=C sort -u
}

# section TITLE FILE
section() {
  printf '\n\n==== %s ====\n\n' "$1"
  cat "$2"
}

cat NOTICE LICENSE
for file in licenses/*; do
  section "$file" "$file"
done
packages | folders | while IFS=$'\t' read -r name version root dir; do
  files=("$dir"/{licen[cs]e,copying,notice,patents}*)
  if [ ${#files[@]} = 0 ] && [ "$dir" = "$root" ] && [ "$name" != Go ]; then # distributions move Go's own
    echo "notices: $name has no license file" >&2
    exit 1
  fi
  for file in "${files[@]}"; do
    if [ -f "$file" ] && [[ $file != *.go ]]; then
      section "$name $version: ${file#"$root"/}" "$file"
    fi
  done
done
