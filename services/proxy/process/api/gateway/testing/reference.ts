/** The messages of the API as protobufjs reads them from the .proto files, to compare the gateway with. */
import protobuf from 'protobufjs';
import type { MessageType } from '#core/protobuf/index.js';
import { ETCD_FILES, protoDirectory } from '#runtime/telemetry/index.js';

const root = new protobuf.Root();
root.resolvePath = (_origin, target) => `${protoDirectory()}/${target}`;
root.loadSync([...ETCD_FILES, 'relevo/v1/extensions.proto'], { keepCase: true }).resolveAll();

export const referenceOf = ({ name }: MessageType): protobuf.Type => root.lookupType(name);
