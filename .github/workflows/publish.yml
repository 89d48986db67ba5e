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
      - uses: azure/setup-helm@v5
      - run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY"
      - name: Push the image, and then the charts that name it
        run: |
          sha256sum --check SHA256SUMS
          version=${GITHUB_REF_NAME#v}
          registry=$REGISTRY_HOST/${GITHUB_REPOSITORY,,}
          skopeo login "$REGISTRY_HOST" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login "$REGISTRY_HOST" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          skopeo copy --all "oci-archive:graveyar_db-$version.oci.tar" "docker://$registry/graveyar_db:$version"
          helm push "graveyar-db-operator-$version.tgz" "oci://$registry/charts"
          helm push "graveyar-db-$version.tgz" "oci://$registry/charts"
  npm:
    timeout-minutes: 20
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      # With this, npm proves which workflow publishes, and needs no stored token.
      id-token: write
    steps:
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY"
        env:
          GH_TOKEN: ${{ github.token }}
      - name: Publish both packages, unless npm has them already
        env:
          PUBLISH_TO_NPM: ${{ vars.PUBLISH_TO_NPM }}
          # npm refuses the provenance of a private repository.
          PROVENANCE: ${{ !github.event.repository.private }}
        run: |
          if [[ $PUBLISH_TO_NPM != true ]]; then
            echo '::notice::Nothing was published to npm, because the variable PUBLISH_TO_NPM is not "true".'
            exit
          fi
          sha256sum --check SHA256SUMS
          version=${GITHUB_REF_NAME#v}
          # Prints nothing if the package or the version is unknown, and fails for any other error.
          view() { npm view --prefer-online "$@" 2>error.log || grep --quiet E404 error.log || ! cat error.log >&2; }
          for name in graveyar-client graveyar_db; do
            file=./$name-$version.tgz
            published=$(view "$name@$version" dist.integrity)
            if [[ $published == "sha512-$(openssl dgst -sha512 -binary "$file" | base64 --wrap 0)" ]]; then
              echo "npm has $name@$version already."
              continue
            elif [[ $published ]]; then
              echo "::error::npm has another file as $name@$version, and never replaces one. Release a new version."
              exit 1
            fi
            # Neither a preview nor the patch of an older release may become the default.
            latest=$(view "$name" version)
            tag=latest
            printf '%s\n' "${latest%%-*}" "$version" | sort --version-sort --check=quiet || tag=maintenance
            [[ $version != *-* ]] || tag=next
            npm publish "$file" --access public --tag "$tag" --provenance="$PROVENANCE"
          done
