# tools/build/setup.js runs this before the tests. Its output is not committed.
version: v2
clean: true
plugins:
  # etcd's API and our extensions of it. Tests use this code as a client and a codec that are
  # independent of core/protobuf.
  - local: [node, node_modules/ts-proto/protoc-gen-ts_proto]
    out: testing/generated
    strategy: all
    types:
      - authpb
      - etcdserverpb
      - mvccpb
      - storagepb
      - v3electionpb
      - v3lockpb
      - relevo.v1.Extensions
      - relevo.v1.Position
      - relevo.v1.WatchDetails
    opt:
      - outputServices=grpc-js
      - esModuleInterop=true
      - forceLong=number
      # For the ids of etcd, which may be above 2^53.
      - useJsTypeOverride=true
      - oneof=unions-value
      - useOptionals=messages
      - env=both
      - importSuffix=.js
      - outputPartialMethods=false
      - outputJsonMethods=false
