import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
} from '../../../../proto/generated/messages.js';
import { RecordedCall } from '../../testing/recorded-call.js';
import { KeepAliveStream } from './keep-alive-stream.js';

function streamWith(requests: number): RecordedCall {
  const call = new RecordedCall((ports) => new KeepAliveStream(ports));
  for (let ID = 1; ID <= requests; ID++) call.request(LeaseKeepAliveRequest, { ID });
  return call;
}

test('requests wait while 64 are in flight, or the client does not read', () => {
  const call = streamWith(64);
  expect(call.machine.takesRequests).toBe(false);
  call.hasRoom = false;
  call.respond(LeaseKeepAliveResponse, { ID: 64 });
  expect(call.machine.takesRequests).toBe(false);
  call.tell('drained');
  expect(call.machine.takesRequests).toBe(true);
});

test('the stream ends after the response to its last request', () => {
  const call = streamWith(1);
  call.tell('requests-ended');
  expect(call.ended).toBeUndefined();
  call.respond(LeaseKeepAliveResponse, { ID: 1, TTL: 5 });
  expect([call.responses(LeaseKeepAliveResponse), call.ended]).toMatchObject([[{ TTL: 5 }], null]);
});

test('an error ends the stream, and no response follows it', () => {
  const call = streamWith(2);
  call.fail(1, 'no-leader');
  call.respond(LeaseKeepAliveResponse, { ID: 2 });
  expect([call.ended?.code, call.written]).toEqual(['leader-required', []]);
});
