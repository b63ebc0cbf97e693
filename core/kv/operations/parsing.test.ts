import { SortTarget } from '#proto/generated/messages.js';
import { METHODS, type Method } from '../../api/methods.js';
import { encode } from '../../protobuf/index.js';
import { parseRequest } from './index.js';

const LIMITS = { requestBytesMax: 999, txnOperationsMax: 9 };
const REFUSED = { kind: 'refused' };
const key = 'a';

test.each<[keyof typeof METHODS, object, object]>([
  ['Range', {}, REFUSED],
  ['Range', { key, sortTarget: SortTarget.MOD }, { sortTarget: 'mod' }],
  ['Range', { key, maxModRevision: 3 }, { maxModRevision: 3 }],
  ['Put', { key, ignoreValue: true, lease: 7 }, { ignoreValue: true, lease: 7 }],
  ['Put', { key, ignoreValue: true, value: 'v' }, REFUSED],
  ['Put', { key, ignoreLease: true, value: 'v' }, { ignoreLease: true, value: 'v' }],
  ['Put', { key, ignoreLease: true, lease: 7 }, REFUSED],
  ['Txn', { failure: [{ requestTxn: {} }] }, { failure: [{ kind: 'txn' }] }],
  ['Txn', { failure: [{ requestRange: {} }] }, REFUSED],
  ['UserAdd', { name: 'ada', password: 'p', options: { noPassword: true } }, { password: null }],
])('%s %j is parsed as %j', (name, request, expected) => {
  const method: Method = METHODS[name];
  expect(parseRequest(method, encode(method.request, request), LIMITS)).toMatchObject(expected);
});
