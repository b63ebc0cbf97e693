# An image with the programs of Relevo. compose.yaml builds it, or run this in the folder of the repository:
#   docker build --file deploy/docker/Dockerfile --tag relevo .
# It uses Debian, as all tests do. Alpine has another C library, and only unofficial builds of Node.
ARG BASE=node:24-trixie-slim

# The package is the same for all processors, so its build needs no emulation.
FROM --platform=$BUILDPLATFORM node:24-trixie-slim AS build
WORKDIR /source
COPY . .
RUN npm run package -- --no-types
RUN mkdir -p /opt/relevo/bin && tar -xzf relevo-*.tgz -C /opt/relevo --strip-components=1
RUN cd /opt/relevo/bin && ln -s ../lib/bin/command.mjs relevo && for name in relevo-node relevo-proxy; do ln -s ../lib/bin/$name.mjs $name; done

# The programs are bundles, so the image has no other packages.
FROM $BASE
COPY --from=build /opt/relevo /opt/relevo
ENV PATH=/opt/relevo/bin:$PATH
RUN mkdir -m 700 /data && chown node:node /data
USER node
WORKDIR /data
VOLUME /data
CMD ["relevo-node"]
