version: v2
clean: true
plugins:
  # The services of Relevo's own protocol, with all messages that they use.
  - local: [node, node_modules/ts-proto/protoc-gen-ts_proto]
    out: proto/generated
    strategy: all
    types:
      - relevo.v1.Admin
      - relevo.v1.Archive
      - relevo.v1.ClusterStatus
      - relevo.v1.Observer
      - relevo.v1.Peer
      - relevo.v1.Envelopes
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
  # etcd's API and our extensions of it as tables, for core/protobuf.
  - local: [node, tools/build/messages-plugin.js]
    out: proto/generated
    strategy: all
