# Three nodes and a proxy on this machine: `docker compose up`. Clients connect to 127.0.0.1:2379, and the proxy prints
# the address of the dashboard. docs/operate.md has more.
# The connections between the containers are not encrypted, so do not connect other containers to this network.
name: relevo

x-service: &service # Without `image`, Compose never downloads an image that has our name.
  build: { context: ., dockerfile: deploy/docker/Dockerfile }
  restart: unless-stopped
  # By default, Docker never rotates a log.
  logging: { driver: json-file, options: { max-size: 16m, max-file: '3' } }
  healthcheck:
    # The image has no curl, and a start of Node costs much more than this.
    test:
      - CMD
      - bash
      - -ec
      - exec <>/dev/tcp/127.0.0.1/8080; printf 'GET /readyz HTTP/1.0\r\n\r\n' >&0; grep '^HTTP/1.1 200'
    interval: 5s
    timeout: 3s
    start_period: 30s
x-cluster: &cluster
  NODES: 1=ada:6787,2=bob:6787,3=cy:6787
  PLAINTEXT: all
x-node: &node
  <<: *cluster
  HOST: 0.0.0.0
  HTTP_PORT: 8080
  # For the command `relevo` in these containers.
  RELEVO_ENDPOINTS: proxy:2379

services:
  ada:
    <<: *service
    environment: { <<: *node, NODE_ID: 1, NODE_NAME: ada, DATA_DIR: /data/ada }
    volumes: [ada:/data]
  bob:
    <<: *service
    environment: { <<: *node, NODE_ID: 2, NODE_NAME: bob, DATA_DIR: /data/bob }
    volumes: [bob:/data]
  cy:
    <<: *service
    environment: { <<: *node, NODE_ID: 3, NODE_NAME: cy, DATA_DIR: /data/cy }
    volumes: [cy:/data]
  proxy:
    <<: *service
    depends_on: [ada, bob, cy]
    # The token is random, and the volume keeps it. The proxy and `relevo doctor` both read it from .env.
    command:
      - sh
      - -ec
      - |
        [ -s .env ] || node --print '"DASHBOARD_TOKEN=" + crypto.randomUUID()' >.env
        sed -n 's|^DASHBOARD_TOKEN=|dashboard: http://127.0.0.1:8080/#token=|p' .env | tee dashboard.txt
        exec relevo-proxy
    environment:
      <<: *cluster
      PROXY_HOST: 0.0.0.0
      # etcd's clients ask for this address and then use it, so it is the one on this machine.
      PROXY_ENDPOINTS: 127.0.0.1:2379
      CONTROL: 'true'
    ports: ['127.0.0.1:2379:2379', '127.0.0.1:8080:8080']
    volumes: [proxy:/data]

volumes: { ada, bob, cy, proxy }
