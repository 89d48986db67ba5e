name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    # The tests may take 45 minutes. A new runner must also download and build their programs.
    timeout-minutes: 90
    runs-on: ubuntu-24.04
    container:
      # Debian 12 with git, and with Rust for one of KurrentDB's clients.
      image: rust:1-bookworm
      # The tests mount file systems and run pods, whose overlays cannot lie on another overlay.
      options: --privileged --init --cgroupns host --volume /tmp
    steps:
      - uses: actions/checkout@v7
        with:
          # The tests take earlier releases from the history.
          fetch-depth: 0
      - uses: ./.github/actions/set-up
      - run: bash .ci/run
        env:
          # A push has no such base, and gets the default.
          TEST_BASE: ${{ github.event.pull_request.base.sha }}
  macos:
    timeout-minutes: 30
    runs-on: macos-15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci && npm test
