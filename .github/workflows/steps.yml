# Runs .ci/run for the other workflows.
name: steps
on:
  workflow_call:
    inputs:
      tier:
        type: string
        required: true
      steps:
        description: names from .ci/tiers; empty for all steps of the tier
        type: string
        default: ""
      runner:
        type: string
        default: ubuntu-24.04
permissions:
  contents: read
defaults:
  run:
    shell: bash # in a container the default is sh
jobs:
  run:
    runs-on: ${{ inputs.runner }}
    timeout-minutes: ${{ inputs.tier == 'gate' && 90 || 350 }}
    # The script installs Debian's packages. The runner has Ubuntu, and a containerd.io that conflicts
    # with docker.io.
    container:
      image: golang:1.27-bookworm
      # The tests make namespaces, mounts and control groups. --init reaps the servers that have detached.
      options: --privileged --cgroupns=host --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests build the released versions
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2 # the steps install other servers with it
        with:
          init-shell: none
      - name: what a Debian machine has, and the image lacks
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends dbus groff-base systemd systemd-sysv
      - name: trust the checkout, which belongs to the runner's user
        run: git config --system --add safe.directory '*'
      - name: ${{ inputs.steps || inputs.tier }}
        env:
          TIER: ${{ inputs.tier }}
          STEPS: ${{ inputs.steps }}
        run: bash .ci/run "$TIER" </dev/null
      - uses: actions/upload-artifact@v4
        if: failure() && inputs.tier == 'full'
        with:
          name: full-${{ inputs.steps }}
          path: |
            bin/full
            **/testdata/fuzz
