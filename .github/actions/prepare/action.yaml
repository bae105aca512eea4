name: Prepare Debian 12
description: Installs what the stages expect of their machine, in the container golang:1.26-bookworm.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v6
      with:
        node-version: 24
    - run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update
        apt-get install --yes --no-install-recommends bzip2 cmake default-jdk-headless iproute2 maven python3-dev python3-pip python3-venv unzip xz-utils zstd
        echo PIP_BREAK_SYSTEM_PACKAGES=1 >>"$GITHUB_ENV"
      shell: bash
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
