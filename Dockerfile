# One image for the server and the operator. Build: docker build -t graveyar_db .
# Server:   docker run -p 127.0.0.1:4000-4001:4000-4001 -v graveyar-data:/data graveyar_db serve --insecure
#           The page is then at http://127.0.0.1:4001/.
#           For other machines, mount certificates that the user 65532 can read, and replace --insecure
#           by --tls-directory.
# Operator: the same image with the command `node /app/dist/operator/main.js`, which its chart sets.
#
# BUILD_IMAGE needs Node 26, npm and apt. BASE_IMAGE is the base of the final image. It needs only
# glibc 2.36 or later and libstdc++, as in a slim Debian. The build runs no command in it, so it
# needs no shell.
ARG BUILD_IMAGE=node:26-bookworm-slim
ARG BASE_IMAGE=debian:bookworm-slim

# What BASE_IMAGE lacks: Node with its libatomic, the command graveyar, and a data directory that does
# not belong to root.
FROM ${BUILD_IMAGE} AS system
RUN apt-get update \
  && apt-get install --yes --no-install-recommends binutils libatomic1 \
  && mkdir -p /system/usr/local/bin /volume/data \
  && cp --parents --no-dereference /usr/lib/*-linux-gnu/libatomic.so.1* /system/ \
  && strip --strip-debug -o /system/usr/local/bin/node /usr/local/bin/node \
  && ln --symbolic /app/dist/src/main.js /system/usr/local/bin/graveyar

# Stages that run Node use the builder's own platform, because Node may crash or hang under QEMU.
# Docker's legacy builder and Buildah 1.28 do not name that platform, so they work only on x64.
FROM --platform=${BUILDPLATFORM:-linux/amd64} ${BUILD_IMAGE} AS build
WORKDIR /app
COPY package.json package-lock.json ./
# The build only needs the compiler and the bundler, so no install scripts have to run.
RUN npm ci --ignore-scripts
# What .dockerignore lets through: the sources, and the files of .git that name the commit.
COPY . .
# CI checks the types.
RUN node node_modules/typescript/bin/tsc -p src/build/tsconfig.build.json --noCheck --declaration false \
  && node src/web/build-page.ts \
  && node src/build/bundle-commands.ts \
  && node src/build/bundle-libraries.ts
# The command graveyar. BASE_IMAGE may have no /usr/bin/env.
RUN sed --in-place '1c #!/usr/local/bin/node' dist/src/main.js && chmod 755 dist/src/main.js
# For `graveyar --version`. Needed only if the sources are no clone: --build-arg COMMIT=<hash>.
ARG COMMIT=""
RUN node src/build/stamp-commit.ts "${COMMIT}"

FROM --platform=${BUILDPLATFORM:-linux/amd64} ${BUILD_IMAGE} AS dependencies
WORKDIR /app
COPY package.json package-lock.json ./
# Native modules come with prebuilt binaries, so nothing is compiled. Binaries for other platforms and
# for the runtime Bare are removed, and so are TypeScript files and source maps.
ARG TARGETARCH
RUN npm ci --omit=dev --ignore-scripts \
  && own="linux-$(echo "${TARGETARCH:-amd64}" | sed s/amd64/x64/)" \
  && test -d "node_modules/rocksdb-native/prebuilds/$own" \
  && find node_modules -path '*/prebuilds/*' -prune ! -name "$own" -exec rm -r {} + \
  && find node_modules -type f \( -name '*.bare' -o -name '*.ts' -o -name '*.[cm]ts' -o -name '*.map' \) -delete

FROM ${BASE_IMAGE}
WORKDIR /app
COPY --from=system /system /
COPY --from=system --chown=65532:65532 /volume /
COPY --from=dependencies /app/node_modules node_modules
COPY --from=build /app/dist dist
COPY package.json LICENSE ./
# MALLOC_…: return large buffers to the system when they are freed. With its defaults, glibc keeps as
# much memory again as the server needs. The same values as in src/server/resources/start-settings.ts.
ENV NODE_ENV=production \
  MALLOC_ARENA_MAX=2 \
  MALLOC_MMAP_THRESHOLD_=131072 \
  MALLOC_TRIM_THRESHOLD_=131072 \
  GRAVEYAR_DATA_DIRECTORY=/data \
  GRAVEYAR_HOST=:: \
  GRAVEYAR_METRICS_HOST=::
VOLUME /data
EXPOSE 4000 4001 4002
# A numeric id, so that Kubernetes can verify runAsNonRoot. The root file system can be read-only.
USER 65532:65532
# The request has an agent of its own, because the default agent may send it to a proxy.
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s \
  CMD ["node", "-e", "http.get('http://127.0.0.1:4001/readyz', { agent: new http.Agent() }, (r) => process.exit(r.statusCode === 200 ? 0 : 1))"]
# Node is process 1 and handles SIGTERM itself: it finishes accepted requests.
ENTRYPOINT ["node", "/app/dist/src/main.js"]
CMD ["serve"]
