# Added to compose.yaml: the test compares snapshots, and does not wait minutes for them.
services:
  ada: &node
    environment: { QUIET_SNAPSHOT: 2s }
  bob: *node
  cy: *node
