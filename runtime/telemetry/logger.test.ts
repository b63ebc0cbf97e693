import { Writable } from 'node:stream';
import { jest } from '@jest/globals';
import fc from 'fast-check';
import { Logger, type Log, type LoggerOptions } from './index.js';
import { anyCharacter } from '#testing/jest/any-character.js';

class Screen extends Writable {
  readonly isTTY: boolean;
  text = '';

  constructor(isTTY = false) {
    super();
    this.isTTY = isTTY;
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString('utf8');
    done();
  }

  get lines(): string[] {
    return this.text.split('\n').slice(0, -1);
  }
}

const NOON = new Date('2026-03-01T12:00:00.123Z');

function start(change: Partial<LoggerOptions> = {}, screen = new Screen()) {
  const logger = new Logger({
    name: 'ada',
    level: 'info',
    format: 'json',
    stream: screen,
    now: () => NOON,
    ...change,
  });
  return { logger, screen };
}

const parsed = (line: string | undefined) => JSON.parse(line ?? '') as Record<string, unknown>;

test('a line is one JSON object: time, level, node, event, then the fields', () => {
  const { logger, screen } = start();
  logger.log('info', 'role', { message: 'is leader', term: 3, nothing: undefined });
  expect(screen.text).toBe(
    '{"time":"2026-03-01T12:00:00.123Z","level":"info","node":"ada","event":"role","message":"is leader","term":3}\n',
  );
});

test('levels below the least are not written', () => {
  const { logger, screen } = start({ level: 'warn' });
  for (const level of ['debug', 'info', 'warn', 'error'] as const)
    logger.log(level, level, { message: level });
  expect(screen.lines.map((line) => parsed(line)['event'])).toEqual(['warn', 'error']);
});

test('errors are written with what they hold, wherever they stand', () => {
  const { logger, screen } = start();
  const cause = Object.assign(new Error('no space'), { code: 'ENOSPC' });
  logger.log('error', 'event', {
    message: 'disk failed',
    error: new Error('write failed', { cause }),
    all: [cause],
  });
  const line = parsed(screen.lines[0]);
  expect(line['error']).toMatchObject({
    name: 'Error',
    message: 'write failed',
    stack: expect.stringContaining('logger.test') as unknown,
    cause: { message: 'no space', code: 'ENOSPC' },
  });
  expect(line['all']).toMatchObject([{ code: 'ENOSPC' }]);
});

test('bytes are counted, not shown; what has no end is cut', () => {
  const { logger, screen } = start();
  const endless: Record<string, unknown> = {};
  endless['self'] = endless;
  logger.log('info', 'event', {
    message: 'odd',
    bytes: new Uint8Array([115, 101, 99, 114, 101, 116]),
    big: 2n ** 60n,
    endless,
    long: 'x'.repeat(10_000),
    map: new Map([['a', 1]]),
    many: new Set(Array.from({ length: 500 }, (_, at) => at)),
    none: Number.NaN,
    never: new Date(Number.NaN),
    call: () => 1,
  });
  const line = parsed(screen.lines[0]);
  expect(line).toMatchObject({
    bytes: '(6 bytes)',
    big: '1152921504606846976',
    map: { a: 1 },
    none: 'NaN',
    never: '(no time)',
    call: '(function)',
  });
  expect(String(line['long'])).toMatch(/x\.\.\. \(10000 characters\)$/);
  expect(JSON.stringify(line['endless'])).toContain('(too deep)');
  expect(line['many']).toHaveLength(101);
});

test('a field can not pass for what the line says of itself', () => {
  const { logger, screen } = start();
  logger.log('info', 'joined', { node: 'mallory', level: 'debug', message: 'hello', line: 1 });
  expect(parsed(screen.lines[0])).toMatchObject({
    node: 'ada',
    level: 'info',
    event: 'joined',
    node_: 'mallory',
    level_: 'debug',
    message: 'hello',
    line: 1,
  });
});

test.each(['json', 'pretty'] as const)(
  '%s: whatever is logged is one line without control characters',
  (format) => {
    const control = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u2028\u2029\u202a-\u202e]/;
    const text = fc.string({ unit: anyCharacter });
    fc.assert(
      fc.property(text, text, fc.anything(), (event, key, value) => {
        const { logger, screen } = start({ format });
        logger.log('info', event, { [`a${key}`]: value, message: `\u001b[31m${key}\r\nforged` });
        expect(screen.lines).toHaveLength(1);
        expect(screen.text).not.toMatch(control);
        if (format === 'json') expect(parsed(screen.lines[0])['event']).toBe(event);
      }),
    );
  },
);

describe('for people', () => {
  test('auto is JSON, except on a terminal', () => {
    const terminal = new Screen(true);
    start({ format: 'auto' }, terminal).logger.log('info', 'event', {
      message: 'role changed',
      term: 3,
      why: 'a b',
    });
    const plainText = terminal.text.replaceAll(/\u001b\[\d+m/g, '');
    expect(plainText).toBe('12:00:00.123 ada: role changed\n');
    const { logger, screen } = start({ format: 'auto' });
    logger.log('info', 'event', { message: 'role changed' });
    expect(screen.text).toMatch(/^\{/);
  });

  test('an error has its stack on lines of its own', () => {
    const { logger, screen } = start({ format: 'pretty' });
    logger.log('error', 'event', { message: 'disk failed', error: new Error('no \u001bspace') });
    expect(screen.lines.length).toBeGreaterThan(1);
    expect(screen.lines[0]).toMatch(/ada: ERROR disk failed: Error: no \\u001bspace$/);
    expect(screen.lines[1]).toMatch(/^ +at /);
  });
});

test('a reader that is gone does not stop the process', () => {
  const { logger, screen } = start();
  logger.log('info', 'event', { message: 'stopping' });
  screen.emit('error', new Error('EPIPE'));
  expect(screen.lines).toHaveLength(1);
});

describe('limits', () => {
  beforeEach(() => jest.useFakeTimers({ doNotFake: ['nextTick'] }));
  afterEach(() => jest.useRealTimers());

  test('a field that would make the line too long becomes its length', () => {
    const { logger, screen } = start();
    logger.log('info', 'event', {
      message: 'odd',
      wide: Array<string>(100).fill('\u009b'.repeat(100)),
      term: 3,
    });
    expect(parsed(screen.lines[0])).toMatchObject({ wide: '(60301 characters)', term: 3 });
  });

  const flood = (logger: Logger, fields: (count: number) => Parameters<Log>[2]): void => {
    for (let count = 0; count < 1_000; count++) logger.log('warn', 'flood', fields(count));
    logger.log('warn', 'role', { message: 'is leader' });
    jest.advanceTimersByTime(10_000);
  };

  test('a repeated warning is counted, and hides no other event', () => {
    const { logger, screen } = start();
    flood(logger, () => ({ message: 'the same' }));
    const lines = screen.lines.map(parsed);
    expect(lines.length).toBeLessThan(20);
    expect(lines.slice(-2)).toMatchObject([
      { event: 'role' },
      { level: 'warn', event: 'repeated', of: 'flood', count: 1_002 - lines.length },
    ]);
  });

  test('a state that returns again and again has a line each time', () => {
    const { logger, screen } = start();
    for (let count = 0; count < 100; count++)
      logger.log('info', 'node-healthy', { message: 'cy is healthy', kind: 'routing' });
    expect(screen.lines).toHaveLength(100);
  });

  test('an event with ever new sentences is counted too', () => {
    const { logger, screen } = start();
    flood(logger, (count) => ({ message: `number ${count}` }));
    const lines = screen.lines.map(parsed);
    expect(lines.length).toBeLessThan(300);
    expect(lines.slice(-2)).toMatchObject([
      { event: 'role' },
      { event: 'omitted', of: 'flood', count: 1_002 - lines.length },
    ]);
  });

  test('unread requests take little memory, leave room for an election, and their loss is reported', () => {
    const { logger, screen } = start();
    screen.cork();
    flood(logger, () => ({ message: 'x'.repeat(4_000), kind: 'request' }));
    expect(screen.writableLength).toBeLessThan(600_000);
    screen.uncork();
    const lines = screen.lines.map(parsed);
    expect(lines.slice(-2)).toMatchObject([{ event: 'role' }, { lost: 1_002 - lines.length }]);
  });

  test('other unread output is limited too, and its loss is reported when the reader returns', () => {
    const { logger, screen } = start();
    screen.cork();
    for (let count = 0; count < 1_000; count++)
      logger.log('info', `event-${count}`, { message: 'x'.repeat(4_000) });
    jest.runOnlyPendingTimers();
    expect(screen.writableLength).toBeLessThan(1_100_000);
    screen.uncork();
    jest.runOnlyPendingTimers();
    const { lines } = screen;
    expect(parsed(lines.at(-1))).toMatchObject({ lost: 1_001 - lines.length });
  });
});

test.each([
  ['a file or a pipe', {}, false, false],
  ['the journal, with sentences', { format: 'pretty' }, false, false],
  ['a terminal', { format: 'auto' }, true, true],
  ['the level debug', { level: 'debug' }, false, true],
  ['a local cluster', { isLocal: true }, false, true],
] as const)('whether a line has its key: %s', (_, options, isTerminal, hasKey) => {
  const { logger, screen } = start(options, new Screen(isTerminal));
  const withKeys = { message: 'put city → ada', key: 'city' };
  logger.log('info', 'request-served', { message: 'put → ada', withKeys });
  expect(screen.text).toContain(hasKey ? 'put city → ada' : 'put → ada');
  expect(screen.text.includes('city')).toBe(hasKey);
});

test.each([true, false])('a secret appears only at a terminal: %s', (isTerminal) => {
  const options = { level: 'debug', isLocal: true, format: 'json' } as const;
  const { logger, screen } = start(options, new Screen(isTerminal));
  logger.log('info', 'listening', { message: 'listens', atTerminal: { message: 'hunter2' } });
  expect(screen.text).toContain('listening');
  expect(screen.text.includes('hunter2')).toBe(isTerminal);
});
