import { Retries, type S3Failure } from './s3-retries.js';

const answer = (httpStatusCode: number, name: string): S3Failure => ({
  name,
  message: '',
  $metadata: { httpStatusCode },
});

/** Returns the time at which a request gives up, if each attempt fails after `attemptMs`. */
function giveUpMs(failure: S3Failure, attemptMs: number, random: number): number {
  const retries = new Retries();
  for (let nowMs = attemptMs; ; nowMs += attemptMs) {
    const pauseMs = retries.onFailure(failure, nowMs, random);
    if (pauseMs === null) return nowMs;
    nowMs += pauseMs;
  }
}

test.each([
  answer(503, 'SlowDown'),
  answer(409, 'ConditionalRequestConflict'),
  answer(400, 'RequestTimeout'),
  { name: 'Error', message: '', code: 'ECONNREFUSED' },
])('$name is retried for 13 to 27 s', (failure) => {
  expect(giveUpMs(failure, 0, 0)).toBeGreaterThan(13_000);
  expect(giveUpMs(failure, 0, 1)).toBeLessThan(27_000);
});

test('a silent server gets three attempts', () => {
  expect(giveUpMs({ name: 'TimeoutError', message: '' }, 30_000, 1)).toBe(90_150);
});

test.each([
  answer(403, 'AccessDenied'),
  answer(404, 'NoSuchBucket'),
  answer(507, 'StorageFull'),
  { name: 'Error', message: '', code: 'CERT_HAS_EXPIRED' },
])('$name is not retried', (failure) => {
  expect(giveUpMs(failure, 0, 1)).toBe(0);
});
