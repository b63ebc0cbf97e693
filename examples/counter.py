# This program increases a counter, while proxies and leaders may fail. Its arguments are the proxies.
# Before: pip install grpcio-tools, or on Debian: apt install python3-grpc-tools
# Then, in the repository's folder:
#   python3 -m grpc_tools.protoc -I proto --python_out=examples --grpc_python_out=examples etcd/auth.proto etcd/kv.proto etcd/rpc.proto relevo/v1/extensions.proto
#   python3 examples/counter.py 127.0.0.1:2379
import collections
import sys
import time

import grpc
from etcd.rpc_pb2 import RangeRequest
from etcd.rpc_pb2_grpc import KVStub
from relevo.v1.extensions_pb2 import ModifyRequest, OpenSessionRequest
from relevo.v1.extensions_pb2_grpc import ExtensionsStub

proxies = collections.deque(grpc.insecure_channel(proxy) for proxy in sys.argv[1:])


def call(stub, method, request, metadata=()):
    """Sends the request until it has a response. After an error it uses the next proxy."""
    while True:
        try:
            return getattr(stub(proxies[0]), method)(request, timeout=10, metadata=metadata)
        except grpc.RpcError as error:
            trailers = dict(error.trailing_metadata() or ())
            if trailers.get("relevo-outcome") == "refused" or trailers.get("relevo-code", "").startswith("answer-"):
                raise
            proxies.rotate(-1)
            time.sleep(0.05)


session = call(ExtensionsStub, "OpenSession", OpenSessionRequest()).session
for number in range(1, 501):
    increment = ModifyRequest(key=b"counter", add=1)
    call(ExtensionsStub, "Modify", increment, [("relevo-request-id", f"{session}:{number}")])
print(call(KVStub, "Range", RangeRequest(key=b"counter")).kvs[0].value.decode())
