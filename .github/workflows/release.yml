name: Release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
jobs:
  build:
    timeout-minutes: 90
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: azure/setup-helm@v5
      - uses: docker/setup-qemu-action@v4
      # Docker's default driver cannot write an OCI archive.
      - uses: docker/setup-buildx-action@v4
      - name: Check that the tag names the version
        run: test "$GITHUB_REF_NAME" = "v$(jq --raw-output .version package.json)"
      # publish.yml pushes to this registry. The names of images must be in lower case.
      - run: |
          npm ci
          npm run release -- --to release --registry "ghcr.io/${GITHUB_REPOSITORY,,}" \
            --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - uses: actions/upload-artifact@v7
        with: { name: release, path: release, retention-days: 1 }
  try:
    needs: build
    timeout-minutes: 15
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/download-artifact@v8
        with: { name: release }
      - run: sudo apt-get update && sudo apt-get install --yes skopeo
      - name: Start the image of this machine's architecture, and append to it
        run: |
          skopeo copy "oci-archive:graveyar_db-${GITHUB_REF_NAME#v}.oci.tar" docker-archive:own.tar:graveyar_db:try
          docker load --input own.tar
          docker run --detach --name store --memory 1g graveyar_db:try serve --insecure
          trap 'docker logs store' EXIT
          curl --fail --retry 60 --retry-delay 1 --retry-all-errors --max-time 5 \
            "http://$(docker inspect --format '{{.NetworkSettings.Networks.bridge.IPAddress}}' store):4001/readyz"
          docker exec store graveyar append orders-1 --type order-placed --data '{}'
          docker exec store graveyar read orders-1 | grep order-placed
  draft:
    needs: try
    timeout-minutes: 15
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with: { name: release }
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --generate-notes ./*
        env:
          GH_TOKEN: ${{ github.token }}
