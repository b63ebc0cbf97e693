"""For each line of input, passes an object from one server of Vineyard to the other, and prints "ok". Arguments: their sockets."""

import sys

import vineyard

servers = [vineyard.connect(socket) for socket in sys.argv[1:]]
print("ready", flush=True)
for number, _ in enumerate(sys.stdin):
    writer, reader = servers[number % 2], servers[1 - number % 2]
    name = f"object-{number}"
    written = writer.put(number)
    writer.persist(written)
    writer.put_name(written, name)
    found = reader.get_name(name, wait=True)
    value = reader.get_meta(found, sync_remote=True)["value_"]
    if found != written or int(value) != number:
        sys.exit(f"{name} is {found} with the value {value}, and not {written}")
    reader.drop_name(name)
    reader.delete(found)
    print("ok", flush=True)
