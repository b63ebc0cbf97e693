version: v2
clean: true
plugins:
  - local: ./node_modules/.bin/protoc-gen-ts_proto
    out: proto/generated
    strategy: all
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
  - local: [node, scripts/messages-plugin.js]
    out: proto/generated
    strategy: all
