import { PassThrough } from 'node:stream';
import { Logger } from '../../telemetry/logger.js';
import { logRejections } from './rejection-log.js';

/** Rejects 10,000 callers, and returns the lines of the log. */
function flood(addressOf: (at: number) => string): string[] {
  const stream = new PassThrough({ highWaterMark: 16 * 1024 * 1024 });
  const logger = new Logger({ name: 'ada', level: 'info', format: 'json', stream });
  const reject = logRejections(logger.log, 'client-refused');
  for (let at = 0; at < 10_000; at += 1) reject(addressOf(at), 'another cluster');
  logger.flush();
  return String(stream.read()).trimEnd().split('\n');
}

test('a caller that retries from ever new ports makes a few lines and a summary', () => {
  const lines = flood((at) => `10.0.0.1:${10_000 + at}`);
  expect(lines[0]).toContain('client refused (from 10.0.0.1): another cluster');
  expect(lines.at(-1)).toContain('"event":"repeated"');
  expect(lines.length).toBeLessThan(20);
});

test('a flood from many addresses is limited too', () => {
  const lines = flood((at) => `10.0.${at >> 8}.${at & 255}`);
  expect(lines.at(-1)).toContain('"event":"omitted"');
  expect(lines.length).toBeLessThan(300);
});
