# One node, as any user but root, with its data in /data:
#
#   docker build -t raft-kv .
#   docker run --rm -p 8001:8001 -v raft-kv:/data -e RAFT_KV_INSECURE=true --name kv raft-kv
#   docker exec kv raft-kv status
#
# RAFT_KV_INSECURE lets everybody in who reaches the port. docs/deploy/kubernetes.yaml does without.

# What is built runs on any machine, so that an image for another kind needs no emulation.
# Docker without buildx sets neither BUILDPLATFORM nor TARGETARCH, and builds for its own machine.
# The default needs a line of its own: buildah refuses it inside FROM.
ARG BUILDPLATFORM=linux
FROM --platform=$BUILDPLATFORM node:24-slim AS build
WORKDIR /build
COPY . .
RUN npm ci && mkdir /data /commands && ln -s /raft-kv/dist/bin/raft-kv.cjs /commands/raft-kv

# For --engine disk: lmdb alone, in the versions of the lock file, prebuilt for the image's machine.
ARG TARGETARCH
WORKDIR /disk
RUN cp /build/package-lock.json . && echo {} > package.json && \
  npm install --ignore-scripts --os=linux \
    --cpu="$(echo "${TARGETARCH:-$(node -p process.arch)}" | sed s/amd64/x64/)" \
    "lmdb@$(node -p "require('/build/package.json').devDependencies.lmdb")"

FROM node:24-slim
COPY --from=build /build/package.json /raft-kv/
COPY --from=build /build/LICENSE /raft-kv/
COPY --from=build /build/dist/bin /raft-kv/dist/bin
COPY --from=build /disk/node_modules /raft-kv/node_modules
COPY --from=build /commands/ /usr/local/bin/
COPY --from=build --chown=node:node /data /data
# The user node, by number: Kubernetes cannot check runAsNonRoot against a name.
USER 1000:1000
VOLUME /data
EXPOSE 8001 9001 6379 26379 2379
ENV RAFT_KV_ID=1 RAFT_KV_DATA=/data RAFT_KV_LISTEN=0.0.0.0:8001
# Without fixed thresholds, glibc keeps the memory of large requests, and the heap cannot use it.
ENV MALLOC_MMAP_THRESHOLD_=1048576 MALLOC_TRIM_THRESHOLD_=8388608
ENTRYPOINT ["node", "/raft-kv/dist/bin/raft-kv.cjs"]
CMD ["server"]
# With TLS or without: the certificate names the node as others call it, which is not asked here.
# A node answers nothing during long work, for up to a minute.
HEALTHCHECK --start-period=30s --timeout=30s --retries=3 CMD ["node", "-e", "\
  const port = process.env.RAFT_KV_LISTEN.split(':').pop(); \
  const asked = ['http', 'https'].map((scheme) => new Promise((answered) => \
    require(scheme) \
      .get({ host: '127.0.0.1', port, path: '/livez', rejectUnauthorized: false }) \
      .on('response', ({ statusCode }) => answered(statusCode === 200)) \
      .on('error', () => answered(false)))); \
  Promise.all(asked).then((answers) => process.exit(answers.includes(true) ? 0 : 1));"]
