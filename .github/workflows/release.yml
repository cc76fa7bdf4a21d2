name: release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
permissions:
  contents: read
defaults:
  run:
    shell: bash
env:
  REGISTRY: ${{ vars.REGISTRY }} # HOST/OWNER for the images and the chart; empty: they are only files of the release
jobs:
  gate:
    uses: ./.github/workflows/ci.yml

  full:
    uses: ./.github/workflows/full.yml

  build:
    runs-on: ubuntu-24.04
    container: golang:1.27-bookworm # the drop-in's shell is Debian's
    steps:
      - uses: actions/checkout@v4
      - uses: azure/setup-helm@v4
      - name: binaries, packages and images
        run: |
          git config --global --add safe.directory "$PWD"
          VERSION=${GITHUB_REF_NAME#v} make dist
      - name: source of the drop-in's shell, which its licenses ask for
        run: |
          sed -i 's/^Types: deb$/Types: deb deb-src/' /etc/apt/sources.list.d/debian.sources
          apt-get update
          libc=$(apt-cache show --no-all-versions busybox-static | sed -n 's/^Built-Using:.*glibc (= \([^)]*\)).*/\1/p')
          mkdir /tmp/busybox-source
          (cd /tmp/busybox-source && apt-get source --download-only busybox "glibc=$libc")
          tar -C /tmp -cf dist/busybox-source.tar busybox-source
      - name: chart, checks and checksums
        run: bash packaging/release.sh "${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  publish:
    needs: [gate, full, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - uses: azure/setup-helm@v4
      - name: check the files, and start both images
        run: |
          sha256sum --check SHA256SUMS
          for image in kevy kevy-dropin; do
            docker load -i "$image-image-amd64.tar"
            docker run -d --name "$image" "$image"
            timeout 30 sh -c "until docker exec $image kevy cli -e PING; do sleep 1; done"
          done
      - name: push the images and the chart
        if: env.REGISTRY != ''
        env:
          LOGIN: ${{ vars.REGISTRY_USER || github.actor }}
          # The workflow's token is never sent to a registry that has a login of its own.
          PASSWORD: ${{ vars.REGISTRY_USER == '' && github.token || secrets.REGISTRY_PASSWORD }}
        run: |
          version=${GITHUB_REF_NAME#v}
          docker login "${REGISTRY%%/*}" --username "$LOGIN" --password-stdin <<<"$PASSWORD"
          helm registry login "${REGISTRY%%/*}" --username "$LOGIN" --password-stdin <<<"$PASSWORD"
          for image in kevy kevy-dropin; do
            name=$REGISTRY/$image
            for arch in amd64 arm64; do
              docker load -i "$image-image-$arch.tar"
              docker tag "$image" "$name:$version-$arch"
              docker push "$name:$version-$arch"
            done
            docker buildx imagetools create -t "$name:$version" -t "$name:latest" "$name:$version"-{amd64,arm64}
          done
          helm push "kevy-$version.tgz" "oci://$REGISTRY/charts"
      - name: release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes ./*
