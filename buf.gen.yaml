version: v2
clean: true
plugins:
  # The services of Relevo's own protocol, with all messages that they use.
  - local: ./node_modules/.bin/protoc-gen-ts_proto
    out: proto/generated
    strategy: all
    types:
      - relevo.v1.Admin
      - relevo.v1.Archive
      - relevo.v1.ClusterStatus
      - relevo.v1.Observer
      - relevo.v1.Peer
      - relevo.v1.Session
    opt: &options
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
  # etcd's API and our extensions of it. Tests use this code as a client and a codec that are independent of core/protobuf.
  - local: ./node_modules/.bin/protoc-gen-ts_proto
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
    opt: *options
  # The same API as tables, for core/protobuf.
  - local: [node, scripts/messages-plugin.js]
    out: proto/generated
    strategy: all
