"""A client of the API in Python, with Debian's python3-grpcio and python3-protobuf alone.

usage: kv_client.py DESCRIPTORS ADDRESS

DESCRIPTORS is what `buf build --as-file-descriptor-set -o FILE` writes: the messages are made from it
at run time, so that no code has to be generated. Calls come in on standard input, one JSON object a
line, {"method": "etcdserverpb.KV/Put", "request": {...}, "requestId": "42:7"}, where the request id
is optional. Answers go out the same way, in order: {"response": {...}} or
{"code": "INVALID_ARGUMENT", "outcome": "refused", "reason": "empty-key", "message": "..."}.
Requests and responses are in protobuf's JSON form: bytes as base64, 64-bit numbers as text.
"""

import json
import sys

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

SECONDS_MAX = 20


def load_pool(path):
    """The descriptors of a file, ready to make messages of."""
    with open(path, "rb") as file:
        descriptors = descriptor_pb2.FileDescriptorSet.FromString(file.read())
    pool = descriptor_pool.DescriptorPool()
    for file_descriptor in descriptors.file:
        pool.Add(file_descriptor)
    return pool


def message_class(pool, descriptor):
    """The class of a message; the function's name depends on the version of the package."""
    if hasattr(message_factory, "GetMessageClass"):
        return message_factory.GetMessageClass(descriptor)
    return message_factory.MessageFactory(pool).GetPrototype(descriptor)


def call(pool, channel, asked):
    """Makes one unary call and gives its answer as data for JSON; an error is an answer too."""
    service, name = asked["method"].split("/")
    method = pool.FindServiceByName(service).methods_by_name[name]
    request_type = message_class(pool, method.input_type)
    send = channel.unary_unary(
        f"/{service}/{name}",
        request_serializer=request_type.SerializeToString,
        response_deserializer=message_class(pool, method.output_type).FromString,
    )
    request = json_format.ParseDict(asked["request"], request_type())
    metadata = [("relevo-request-id", asked["requestId"])] if "requestId" in asked else []
    try:
        response = send(request, timeout=SECONDS_MAX, metadata=metadata)
    except grpc.RpcError as error:
        trailers = dict(error.trailing_metadata() or ())
        return {
            "code": error.code().name,
            "outcome": trailers.get("relevo-outcome", ""),
            "reason": trailers.get("relevo-code", ""),
            "message": error.details(),
        }
    return {"response": json_format.MessageToDict(response)}


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    pool = load_pool(sys.argv[1])
    with grpc.insecure_channel(sys.argv[2]) as channel:
        for line in sys.stdin:
            print(json.dumps(call(pool, channel, json.loads(line))), flush=True)


if __name__ == "__main__":
    main()
