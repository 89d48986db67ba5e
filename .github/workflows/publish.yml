# Pushes the files of the draft that release.yml made, when a maintainer publishes it.
name: Publish
on:
  release:
    types: [published]
permissions:
  contents: read
  packages: write
jobs:
  publish:
    timeout-minutes: 20
    runs-on: ubuntu-24.04
    env:
      GH_TOKEN: ${{ github.token }}
      REGISTRY_HOST: ghcr.io
    steps:
      - uses: azure/setup-helm@v4
      - run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY"
      - name: Push the image, and then the charts that name it
        run: |
          sha256sum --check SHA256SUMS
          version=${GITHUB_REF_NAME#v}
          registry=$REGISTRY_HOST/${GITHUB_REPOSITORY,,}
          skopeo login "$REGISTRY_HOST" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login "$REGISTRY_HOST" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          skopeo copy "docker-archive:graveyar_db-$version.docker.tar" "docker://$registry/graveyar_db:$version"
          helm push "graveyar-db-operator-$version.tgz" "oci://$registry/charts"
          helm push "graveyar-db-$version.tgz" "oci://$registry/charts"
