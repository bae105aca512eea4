# Untried: these workflows have not run on GitHub yet. See docs/releases.md.
# Runs each stage of a tier on a machine of its own. scripts/stages/stage-list.ts defines the stages.
name: Stages
on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
permissions:
  contents: read
env:
  COMMAND: ${{ inputs.command }}
jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v6
      - id: list
        run: |
          stages=$($COMMAND --list | grep -v '^ ' | jq --raw-input . | jq --slurp --compact-output .)
          echo "stages=$stages" >>"$GITHUB_OUTPUT"
        shell: bash
  stage:
    needs: list
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    runs-on: ubuntu-24.04
    container:
      image: golang:1.26-bookworm
      # Tests make namespaces and mounts, and leave processes for process 1 to reap.
      options: --privileged --init --shm-size 2g
    steps:
      - uses: actions/checkout@v6
        with:
          # Tests of upgrades unpack earlier releases.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - run: $COMMAND "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ matrix.stage }}
          path: .cache/stages-*
          include-hidden-files: true
