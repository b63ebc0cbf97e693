import { Driver, put, range, txn } from '../testing/driver.js';
import {
  Compare as CompareMessage,
  CompareResult,
  CompareTarget,
} from '#proto/generated/messages.js';
import { decode, encode } from '../../protobuf/index.js';
import type { Compare, RangeResult } from '../types.js';
import { holdsFor, parseCompare } from './compare.js';

const COMPARES = Object.values(CompareResult).flatMap((result) =>
  [0, 1, 2, 3].flatMap((number) => [
    { result, target: CompareTarget.VALUE, value: String(number) },
    { result, target: CompareTarget.VERSION, version: number },
    { result, target: CompareTarget.CREATE, createRevision: number },
    { result, target: CompareTarget.MOD, modRevision: number },
    { result, target: CompareTarget.LEASE, lease: number },
  ]),
);

test.each(['present', 'missing'])(
  'a compare without a store agrees with the store: %s key',
  (key) => {
    const driver = new Driver();
    driver.do(put('present', '1'));
    const [pair] = (driver.read(range(key)) as RangeResult).pairs;

    for (const fields of COMPARES) {
      const request = decode(CompareMessage, encode(CompareMessage, { key, ...fields }));
      const inStore = driver.read(txn([parseCompare(request) as Compare], []));
      expect(inStore).toMatchObject({ succeeded: holdsFor(request, pair) });
    }
  },
);
