# What a change must pass. The script installs what it needs: see docs/internals/testing.md.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: swift:6.3-bookworm
      # The tests make namespaces, and kill processes whose parents have ended.
      options: --privileged --init
    env:
      # The checkout belongs to the runner's user.
      GIT_CONFIG_COUNT: "1"
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v4
        with:
          # Some tests read the commits of releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # With the last release's program, which the nightly run has built, the tests include a cluster of mixed versions.
      - uses: actions/cache/restore@v4
        with:
          path: ~/.cache/redoubt/*.*.*
          key: released-${{ hashFiles('chaos/released') }}
      - run: .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-logs
          path: .build/test-logs
          include-hidden-files: true
