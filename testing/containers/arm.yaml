# Added to compose.yaml: ada runs on x86, and cy on Arm. The engine emulates the processor that it does not have.
x-slow: &slow # An emulated node is too slow for the default timers.
  environment: { ELECTION_TIMEOUT: 3000-5000ms, HEARTBEAT: 500ms }
  healthcheck: { start_period: 3m }

services:
  ada:
    <<: *slow
    platform: linux/amd64
  bob: *slow
  cy:
    <<: *slow
    platform: linux/arm64
    build: { args: { BASE: 'arm64v8/node:24-trixie-slim' } }
  # A new cluster waits for all its nodes, so the proxy is not ready before the emulated one.
  proxy:
    healthcheck: { start_period: 3m }
