# A small image with the programs of Relevo. compose.yaml builds it, or run this in the folder of the repository:
#   docker build --file deploy/docker/Dockerfile --tag relevo .
FROM node:24-alpine AS build
WORKDIR /source
COPY . .
RUN npm pack
RUN mkdir -p /opt/relevo/bin && tar -xzf relevo-*.tgz -C /opt/relevo --strip-components=3 package/dist/package
RUN cd /opt/relevo/bin && ln -s ../lib/bin/command.mjs relevo && for name in relevo-node relevo-proxy; do ln -s ../lib/bin/$name.mjs $name; done

# The programs are bundles, so the image has no other packages.
FROM node:24-alpine
COPY --from=build /opt/relevo /opt/relevo
ENV PATH=/opt/relevo/bin:$PATH
RUN mkdir -m 700 /data && chown node:node /data
USER node
WORKDIR /data
VOLUME /data
CMD ["relevo-node"]
