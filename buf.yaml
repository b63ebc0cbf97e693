version: v2
modules:
  - path: proto
lint:
  use:
    - STANDARD
  except:
    # The two directions of a stream carry frames, not a request and its response. People type the names of services
    # into grpcurl.
    - RPC_REQUEST_RESPONSE_UNIQUE
    - RPC_REQUEST_STANDARD_NAME
    - RPC_RESPONSE_STANDARD_NAME
    - SERVICE_SUFFIX
  ignore:
    # etcd's names, which its clients depend on.
    - proto/etcd
breaking:
  use:
    # Unlike WIRE, this also protects methods, and the names that the JSON gateway and generated clients use.
    - PACKAGE
