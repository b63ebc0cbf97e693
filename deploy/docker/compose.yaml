# Three nodes and a proxy on one host, from the image of the Dockerfile:
#   docker compose --file deploy/docker/compose.yaml up
# Then connect to 127.0.0.1:2379. The connections between the containers are not encrypted, so do not connect
# other containers to this network.
x-cluster: &cluster
  NODES: 1=ada:6787,2=bob:6787,3=cy:6787
  PLAINTEXT: all
x-node: &node
  image: relevo
  restart: unless-stopped
  # By default, Docker never rotates a log.
  logging: { driver: json-file, options: { max-size: 16m, max-file: '3' } }

services:
  ada:
    <<: *node
    environment: { <<: *cluster, NODE_ID: 1, NODE_NAME: ada, HOST: 0.0.0.0, DATA_DIR: /data/ada }
    volumes: [ada:/data]
  bob:
    <<: *node
    environment: { <<: *cluster, NODE_ID: 2, NODE_NAME: bob, HOST: 0.0.0.0, DATA_DIR: /data/bob }
    volumes: [bob:/data]
  cy:
    <<: *node
    environment: { <<: *cluster, NODE_ID: 3, NODE_NAME: cy, HOST: 0.0.0.0, DATA_DIR: /data/cy }
    volumes: [cy:/data]
  proxy:
    <<: *node
    command: relevo-proxy
    environment: { <<: *cluster, PROXY_HOST: 0.0.0.0, DASHBOARD: 'false' }
    ports: ['127.0.0.1:2379:2379', '127.0.0.1:8080:8080']

volumes: { ada, bob, cy }
