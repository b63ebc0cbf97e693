/** The protocol and the types of the library do not change by accident. */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { copyRepository } from '../end-to-end/releases/package.js';
import { BUF, ROOT, runNode, textOf } from '../repository/tree.js';

const FIXTURES = join(ROOT, 'testing/compatibility/fixtures');
const PEER = 'proto/relevo/v1/peer.proto';
const releases = readdirSync(FIXTURES).filter((name) => !name.startsWith('.'));

describe.each(releases)('the protocol of %s', (release) => {
  const breaking = (root: string) =>
    runNode(root, BUF, 'breaking', '--against', join(FIXTURES, release, 'protocol.binpb'));

  test('has only got additions', () => {
    expect(breaking(ROOT)).toEqual({ status: 0, output: '' });
  });

  test.each([
    ['another number', PEER, 'to_node_id = 8', 'to_node_id = 99', 'was deleted'],
    ['another type', PEER, 'uint32 to_node_id', 'string to_node_id', 'changed type'],
    [
      'another name in JSON',
      'proto/etcd/kv.proto',
      'int64 mod_revision',
      'int64 mod',
      'changed name',
    ],
    ['a missing method', 'proto/relevo/v1/admin.proto', /rpc HashKeys.*/, '', 'was deleted'],
  ])('would be broken by %s', (_what, file, from, to, message) => {
    const copy = copyRepository(['buf.yaml', 'proto']);
    try {
      writeFileSync(join(copy, file), textOf(file).replace(from, to));
      expect(breaking(copy).output).toContain(message);
    } finally {
      rmSync(copy, { recursive: true });
    }
  });
});
