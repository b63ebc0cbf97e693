import { Socket } from 'node:net';
import { FRAME_BYTES_MAX, FrameBuffer } from './frames.js';
import { Http2Request, Http2Response } from './http-stream.js';
import type { CallOrigin } from './server-call.js';
import { Stream, type StreamConnection } from './stream.js';
import { ClientMemory } from '#core/memory/client-memory.js';

test.each([1, 10 * FRAME_BYTES_MAX])(
  'an unread body that arrives in parts of %d bytes counts for the memory of the port, except one part',
  (size) => {
    const memory = new ClientMemory(2 ** 30);
    const origin = { peer: 'a:1', services: { requests: { memory } } } as CallOrigin;
    const stream = new Stream({ limits: { windowBytes: 2 ** 20 } } as StreamConnection);
    const request = new Http2Request(new Socket(), stream, [], false);
    const { req: body } = new Http2Response(origin, stream, request, () => undefined);
    for (let count = 0; count < 10; count++) stream.receive(Buffer.alloc(size), 0, size);
    expect(body.readableLength).toBe(Math.min(size, FRAME_BYTES_MAX));
    expect(memory.bytes).toBeGreaterThanOrEqual(9 * size);
  },
);

test.each([
  [null, 1],
  [{ code: 1, details: 'reset' }, 0],
])(
  'after an early answer, a client may send its whole body, unless it has left (%j)',
  (reason, updates) => {
    const output = new FrameBuffer();
    const connection = {
      limits: { windowBytes: 2 ** 20 },
      askToOpenWindow: () => true,
      output: () => output,
    };
    const stream = new Stream(connection as unknown as StreamConnection);
    const request = new Http2Request(new Socket(), stream, [], false);
    const response = new Http2Response({} as CallOrigin, stream, request, () => undefined);
    Object.assign(stream, { receiveWindow: 0, hasSentEnd: true }).close(reason);
    expect([response.destroyed, stream.receiveWindow]).toEqual([true, updates * 2 ** 20]);
  },
);
