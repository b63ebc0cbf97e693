# A small image with the programs of Relevo. Build it in the folder of the repository:
#   npm run artefact && docker build --file deploy/docker/Dockerfile --tag relevo .
FROM node:24-alpine
COPY dist/artefact/relevo-*.tgz /tmp/relevo.tgz
RUN npm install --global /tmp/relevo.tgz && rm /tmp/relevo.tgz
RUN mkdir -m 700 /data && chown node:node /data
USER node
WORKDIR /data
VOLUME /data
CMD ["relevo-node"]
