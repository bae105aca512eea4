# What every change must pass.
name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  ci:
    uses: ./.github/workflows/stages.yaml
    with:
      command: .ci/run
