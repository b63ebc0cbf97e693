import { status } from '@grpc/grpc-js';
import { Outcome } from '#core/envelope/frames.js';
import { toErrorReply } from './failures.js';

test.each([
  ['etcdserver: mvcc: database space exceeded', Outcome.unknown],
  ['etcdserver: too many requests', Outcome.refused],
])(
  'a write that was sent once and got "%s" keeps that error, with outcome %d',
  (details, outcome) => {
    const error = { code: status.RESOURCE_EXHAUSTED, details };
    expect(toErrorReply(1, error, true)).toMatchObject({
      outcome,
      code: 'status-8',
      message: details,
    });
  },
);
