import type { NodeState } from '../../../../proto/generated/relevo/v1/session.js';
import { unknownNodeState } from '../../../../runtime/rpc/admin/admin.js';
import { findVersionConflict, findUpgradeConflict } from './compatibility.js';

const node = (name: string, said: Partial<NodeState>): NodeState => ({
  ...unknownNodeState(1, name),
  ...said,
});
const ada = node('ada', { release: '0.1.0', protocolMin: 1, protocolMax: 1, formatMax: 1 });
const bob = node('bob', { release: '0.2.0', protocolMin: 1, protocolMax: 2, formatMax: 2 });
const cy = node('cy', { release: '0.3.0', protocolMin: 2, protocolMax: 3, formatMax: 2 });

test('releases that share a version get on, and each pair is looked at', () => {
  expect(findVersionConflict([ada, bob])).toBeNull();
  expect(findVersionConflict([bob, cy])).toBeNull();
  expect(findVersionConflict([ada, bob, cy])).toMatch(
    /ada \(release 0.1.0\) speaks version 1 .*cy \(release 0.3.0\) versions 2 to 3/,
  );
});

test('who does not read what the others write is found, whichever of the two it is', () => {
  const raised = { ...bob, formatLevel: 2 };
  expect(findVersionConflict([ada, raised])).toMatch(
    /ada .*reads formats up to level 1.*writes level 2/,
  );
  expect(findVersionConflict([raised, ada])).toMatch(
    /ada .*reads formats up to level 1.*writes level 2/,
  );
});

test('what comes is compared with everybody who is there', () => {
  const coming = { release: '0.3.0', protocolMin: 2, protocolMax: 3, formatMax: 1 };
  expect(findUpgradeConflict(coming, 'what comes', [bob])).toBeNull();
  const etcd = node('etcd', { release: 'etcd-3.7.4' });
  expect(findUpgradeConflict(coming, 'what comes', [etcd])).toBeNull();
  expect(findUpgradeConflict(coming, 'what comes', [bob, ada])).toMatch(/what comes .*ada/);
  expect(findUpgradeConflict(coming, 'what comes', [{ ...bob, formatLevel: 2 }])).toMatch(
    /what comes \(release 0.3.0\) reads formats up to level 1/,
  );
});
