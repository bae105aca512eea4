# What a release must pass.
name: All tests
on:
  schedule:
    - cron: 17 2 * * 6
  workflow_dispatch:
permissions:
  contents: read
jobs:
  all:
    uses: ./.github/workflows/stages.yaml
    with:
      command: npm run --silent test:all --
