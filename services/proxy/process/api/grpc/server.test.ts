import { RelevoError } from '#library/index.js';
import { toGrpcError } from './server.js';

test.each(['stopping', 'closed'])(
  "after %s, etcd's Go client retries a call only if it has changed nothing",
  (code) => {
    const errors = (['not-done', 'unknown'] as const).map((outcome) =>
      toGrpcError(new RelevoError(code, outcome, '')),
    );
    expect(errors).toMatchObject([
      { code: 14, details: 'there is no connection available' },
      { code: 14, details: 'etcdserver: request timed out' },
    ]);
  },
);
