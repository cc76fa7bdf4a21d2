# The full tier. A job may take six hours, so each step gets a job of its own.
name: full
on:
  schedule:
    - cron: "23 1 * * *"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: |
          . .ci/steps.sh
          echo "steps=$(chosen full | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  full:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    uses: ./.github/workflows/steps.yml
    with:
      tier: full
      steps: ${{ matrix.step }}
