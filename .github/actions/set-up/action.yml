name: Set up
description: Installs what .ci/run and the long tier need into a Debian container.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update
        apt-get install --yes --no-install-recommends libatomic1 default-jdk-headless maven openssl iproute2 python3-venv
    - uses: actions/setup-node@v4
      with:
        node-version: 26
    - uses: actions/setup-go@v5
      with:
        go-version: '1.26'
        cache: false
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
