name: Release
on:
  push:
    tags: ['v*']
permissions:
  contents: write
jobs:
  release:
    timeout-minutes: 45
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: azure/setup-helm@v4
      # Docker's default driver cannot write an OCI archive.
      - uses: docker/setup-buildx-action@v3
      - name: Check that the tag names the version
        run: test "$GITHUB_REF_NAME" = "v$(jq --raw-output .version package.json)"
      # publish.yml pushes to this registry. The names of images must be in lower case.
      - run: npm ci && npm run release -- --to release --registry "ghcr.io/${GITHUB_REPOSITORY,,}"
      - run: gh release create "$GITHUB_REF_NAME" --draft --generate-notes release/*
        env:
          GH_TOKEN: ${{ github.token }}
