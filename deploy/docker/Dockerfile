# A small image with the programs of Relevo. compose.yaml builds it, or run this in the folder of the repository:
#   docker build --file deploy/docker/Dockerfile --tag relevo .
FROM node:24-alpine AS build
WORKDIR /source
COPY . .
RUN npm pack

FROM node:24-alpine
COPY --from=build /source/relevo-*.tgz /tmp/relevo.tgz
RUN npm install --global --offline /tmp/relevo.tgz && rm /tmp/relevo.tgz
RUN mkdir -m 700 /data && chown node:node /data
USER node
WORKDIR /data
VOLUME /data
CMD ["relevo-node"]
