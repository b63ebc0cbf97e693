/** The checks of the protocol and of the library's API find planted changes, in a copy without git. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { copyRepository } from '../end-to-end/releases/package.js';
import { repositoryFiles, runNode, type Finished } from '../repository/tree.js';

const PROTOCOL = 'protocol of 1.0.0';
const PEER = 'proto/relevo/v1/peer.proto';

let copy: string;

beforeAll(() => {
  copy = copyRepository([
    ...repositoryFiles(),
    'dist/testing/fault-injection',
    'dist/runtime',
    'dist/core',
  ]);
});
afterAll(() => rmSync(copy, { recursive: true }));

function verifyWith(check: string, file: string, from: string | RegExp, to: string): Finished {
  const text = readFileSync(join(copy, file), 'utf8');
  if (text.replace(from, to) === text) throw new Error(`${file} has no ${String(from)}`);
  writeFileSync(join(copy, file), text.replace(from, to));
  const result = runNode(copy, 'scripts/verify.js', check);
  writeFileSync(join(copy, file), text);
  return result;
}

test('a new field is compatible', () => {
  expect(verifyWith(PROTOCOL, PEER, 'format_level = 13;', '$& bool added = 99;')).toMatchObject({
    status: 0,
  });
});

test.each([
  ['another number', PROTOCOL, PEER, 'format_level = 13', 'format_level = 99', 'was deleted'],
  ['another type', PROTOCOL, PEER, 'uint32 format_level', 'string format_level', 'changed type'],
  [
    'another name in JSON',
    PROTOCOL,
    'proto/etcd/kv.proto',
    'int64 mod_revision',
    'int64 mod',
    'changed name',
  ],
  [
    'a missing method',
    PROTOCOL,
    'proto/relevo/v1/admin.proto',
    /rpc TransferLeadership.*/,
    '',
    'was deleted',
  ],
  [
    'a changed property',
    'API of the library',
    'services/client/library/error.ts',
    'readonly outcome:',
    'outcome:',
    'first difference',
  ],
])('%s is found', (_what, check, file, from, to, message) => {
  const { status, output } = verifyWith(check, file, from, to);
  expect(output).toContain(message);
  expect(status).toBe(1);
});
