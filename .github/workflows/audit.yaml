# Looks for known vulnerabilities in the locked dependencies.
name: Audit
on:
  schedule:
    - cron: 43 4 * * *
  pull_request:
    paths: ["**/package-lock.json"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  audit:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - run: npm audit --omit=dev
      # Tools for development reach no user, so only their grave faults count.
      - run: npm audit --audit-level=high
      - run: npm audit --audit-level=high --prefix site
