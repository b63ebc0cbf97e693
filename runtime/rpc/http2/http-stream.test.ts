import { FRAME_BYTES_MAX } from './frames.js';
import { httpExchange } from './http-stream.js';
import type { CallOrigin } from './server-call.js';
import { Stream, type StreamConnection } from './stream.js';
import { ClientMemory } from '#core/memory/client-memory.js';

test.each([1, 10 * FRAME_BYTES_MAX])(
  'an unread body that arrives in parts of %d bytes counts for the memory of the port, except one part',
  (size) => {
    const memory = new ClientMemory(2 ** 30);
    const origin = { peer: 'a:1', services: { requests: { memory } } } as CallOrigin;
    const stream = new Stream({ limits: { windowBytes: 2 ** 20 } } as StreamConnection);
    const { body } = httpExchange(origin, stream, [], () => undefined);
    for (let count = 0; count < 10; count++) stream.receive(Buffer.alloc(size), 0, size);
    expect(body.readableLength).toBe(Math.min(size, FRAME_BYTES_MAX));
    expect(memory.bytes).toBeGreaterThanOrEqual(9 * size);
  },
);
