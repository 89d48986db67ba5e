name: Set up
description: Installs what .ci/run and the long tier need into a Debian container.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update
        apt-get install --yes --no-install-recommends libatomic1 libc6-dev openssl iproute2
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: actions/setup-go@v7
      with:
        go-version: '1.27'
        cache: false
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    # Debian 12 has older releases of GCC, Maven and Python.
    - shell: bash
      run: |
        tools=$RUNNER_TEMP/toolchains
        micromamba create --yes --quiet --prefix "$tools/gcc" --channel conda-forge gcc=16
        micromamba create --yes --quiet --prefix "$tools/maven" --channel conda-forge --no-deps maven
        micromamba create --yes --quiet --prefix "$tools/python" --channel conda-forge python=3.15 pip
        # The Maven of conda-forge is older, and only fetches the release that the tests use.
        (cd "$tools" && maven/bin/mvn -q -B dependency:unpack -DoutputDirectory=. \
          -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin)
        mkdir "$tools/bin"
        ln -s "$tools/python/bin/python3" "$tools/apache-maven-3.10.3/bin/mvn" "$tools/bin"
        # The programs run on Debian, so they take its headers and its C library.
        printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@"\n' "$tools/gcc/bin/gcc" > "$tools/bin/cc"
        chmod +x "$tools/bin/cc"
        echo "$tools/bin" >> "$GITHUB_PATH"
