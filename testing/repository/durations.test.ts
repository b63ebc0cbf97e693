/** Milliseconds overflow 32 bits after 50 days. So a duration has 64 bits, unless the protocol states a limit. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, textOf } from './tree.js';

const PROTOCOL = 'proto/relevo/v1';
const FIELD_OF_32_BITS = /((?: *\/\/.*\n)*) *(?:optional |repeated )?\w+32 (\w+) =/g;
const UNIT = /(^|_)(ms|us|ns)(_|$)/;

/** Returns the names of the durations that have 32 bits, and whose comment states no limit. */
function narrowDurations(proto: string): string[] {
  return [...proto.matchAll(FIELD_OF_32_BITS)].flatMap(([, comment = '', name = '']) =>
    UNIT.test(name) && !/at most \d/.test(comment) ? [name] : [],
  );
}

test.each(readdirSync(join(ROOT, PROTOCOL)))(
  'each duration in %s has 64 bits, or a limit',
  (file) => {
    expect(narrowDurations(textOf(join(PROTOCOL, file)))).toEqual([]);
  },
);

test('a duration of 32 bits without a limit is found', () => {
  const proto = `
    // The timeout, at most 1,000.
    uint32 timeout_ms = 1;
    optional sint32 silent_ms = 2;
    uint64 age_ms = 3;
    uint32 items = 4;`;
  expect(narrowDurations(proto)).toEqual(['silent_ms']);
});
