# Every test in its long form, with the build of a release and its time limits: see docs/internals/testing.md.
name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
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
          # The released programs are built from their commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # Each night has another seed. A run that is started again keeps its id, and goes on where it ended.
      - uses: actions/cache/restore@v4
        with:
          path: .build/full-progress.json
          key: progress-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: progress-${{ github.run_id }}-
      - uses: actions/cache/restore@v4
        id: released
        with:
          path: ~/.cache/redoubt/*.*.*
          key: released-${{ hashFiles('chaos/released') }}
      # It ends before the job's limit, so that the steps below still run.
      - run: .ci/run --full --keep-going --seed $((GITHUB_RUN_ID % 1000000000 + 1))
        shell: bash
        timeout-minutes: 340
      - uses: actions/cache/save@v4
        if: success() && steps.released.outputs.cache-hit != 'true'
        with:
          path: ~/.cache/redoubt/*.*.*
          key: released-${{ hashFiles('chaos/released') }}
      - uses: actions/cache/save@v4
        if: failure()
        with:
          path: .build/full-progress.json
          key: progress-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-logs-${{ github.run_attempt }}
          path: .build/test-logs
          include-hidden-files: true
