name: Long tier
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        part: [faults, simulations, chaos, chaos-cql, cql, kurrent, system, pods]
    runs-on: ubuntu-24.04
    container:
      # Debian 12 with git, and with Rust for one of KurrentDB's clients.
      image: rust:1-bookworm
      # The tests mount file systems and run pods, whose overlays cannot lie on another overlay.
      options: --privileged --init --cgroupns host --volume /tmp
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests take earlier releases from the history.
          fetch-depth: 0
      - uses: ./.github/actions/set-up
      - run: npm ci && npm run test:long -- ${{ matrix.part }}
