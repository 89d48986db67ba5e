name: Nightly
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
        script: ['test:long --']
        part: [faults, random, simulations, chaos, chaos-cql, power, together, stress, soak, cql, kurrent, system, pods]
        include:
          - { script: 'test:all -- --part', part: 1/4 }
          - { script: 'test:all -- --part', part: 2/4 }
          - { script: 'test:all -- --part', part: 3/4 }
          - { script: 'test:all -- --part', part: 4/4 }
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
      - run: npm ci && npm run ${{ matrix.script }} ${{ matrix.part }}
  scylla:
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # The oldest and the newest supported release, without and with tablets.
        include:
          - { version: '2025.1', tablets: disabled }
          - { version: '2025.4', tablets: enforced }
          - { version: '2026.2', tablets: disabled }
          - { version: '2026.2', tablets: enforced }
    runs-on: ubuntu-24.04
    env:
      COMPOSE_FILE: docs/operating/compose/scylla.yaml
      SCYLLA_VERSION: ${{ matrix.version }}
      SCYLLA_TABLETS: ${{ matrix.tablets }}
      TEST_CQL: 127.0.0.1:9042/datacenter1
    steps:
      - uses: actions/checkout@v7
        with:
          # The tests take earlier releases from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: docker compose up --wait database
      - run: npm ci && npm run test:long -- cql
      - if: failure()
        run: docker compose logs database
      - name: Take one of three nodes away
        if: matrix.tablets == 'disabled'
        env:
          TEST_CQL: 172.29.42.11:9042/datacenter1
          TEST_CQL_STOP: docker compose stop node-3
          TEST_CQL_START: docker compose up --wait --no-recreate node-3
        run: |
          docker compose down
          export COMPOSE_FILE=test/acceptance/cql/three-nodes.yaml
          trap 'docker compose logs' ERR
          sudo sysctl fs.aio-max-nr=1048576
          docker compose up --wait
          npm run test:system -- test/acceptance/cql/outage
