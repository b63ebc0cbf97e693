import { status } from '@grpc/grpc-js';
import { ERRORS, type ErrorCode } from '#core/api/errors.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import { RelevoError } from '#library/index.js';
import { apiError, toApiFailure, statusError } from './errors.js';

const CODES = Object.keys(ERRORS) as ErrorCode[];

test.each(CODES)("%s has the status of its row, and etcd's text if there is one", (code) => {
  const { status: expected, outcome, etcdText } = ERRORS[code];
  const message = etcdText ?? 'ours';
  expect(toApiFailure(apiError(code, 'ours'))).toEqual({
    status: expected,
    code,
    outcome,
    message,
  });
});

test('a write that may have happened never has a status that means a refusal', () => {
  const statuses = CODES.map((code) => toApiFailure(new RelevoError(code, 'unknown', '')).status);
  expect(new Set(statuses.map((each) => status[each]))).toEqual(
    new Set(['UNAVAILABLE', 'UNKNOWN', 'CANCELLED', 'INTERNAL']),
  );
});

test.each([
  ['leader-changed', 'etcdserver: request timed out, possibly due to previous leader failure'],
  ['timeout', 'etcdserver: request timed out'],
  ['login-expired', 'etcdserver: request timed out'],
])('an unknown outcome after %s is "%s"', (code, message) => {
  const failure = toApiFailure(new RelevoError(code, 'unknown', 'ours'));
  expect(failure).toEqual({ status: status.UNAVAILABLE, code, outcome: 'unknown', message });
});

test('an error of etcd keeps its status and its text', () => {
  expect(
    toApiFailure(statusError(status.DATA_LOSS, 'etcdserver: corrupt', 'unknown')),
  ).toMatchObject({
    status: status.DATA_LOSS,
    outcome: 'unknown',
    message: 'etcdserver: corrupt',
  });
});

test('a malformed request is refused, and the error for a bug hides its details', () => {
  expect(toApiFailure(new MalformedMessage('it ends'))).toMatchObject({
    status: status.INTERNAL,
    code: 'malformed',
    outcome: 'refused',
  });
  const bug = toApiFailure(new TypeError('a secret'));
  expect(bug).toMatchObject({ status: status.INTERNAL, code: 'internal', outcome: 'unknown' });
  expect(bug.message).not.toContain('secret');
});

test('a code of a newer node that is no valid header becomes `unknown`', () => {
  expect(toApiFailure(new RelevoError('a\r\nb', 'refused', '')).code).toBe('unknown');
});
