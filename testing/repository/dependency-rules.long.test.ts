/** Each dependency rule must catch an import that it forbids. */
import { rmSync } from 'node:fs';
import { plantedTree, runNode } from './tree.js';

/** A file with a forbidden import, and the rule that must report it. */
interface Plant {
  readonly file: string;
  readonly text: string;
  readonly rule: string;
}

const PLANTS: readonly Plant[] = [
  {
    file: 'services/node/faults/follower/main.ts',
    text: "import '../../../../tools/exercises/loader.js';",
    rule: 'only-exercises-load-student-code',
  },
  { file: 'core/events/a.ts', text: "import '../kv/index.js';", rule: 'core-events-imports' },
  {
    file: 'services/proxy/guarded.ts',
    text: "import '../../dashboard/server/guard.js';",
    rule: 'dashboard-server-through-its-entry',
  },
  { file: 'core/raft/a.ts', text: "import '../kv/index.js';", rule: 'core-raft-imports' },
  {
    file: 'core/kv/a.ts',
    text: "import type {} from '../storage/index.js';",
    rule: 'core-kv-imports',
  },
  {
    file: 'services/client/library/fast.ts',
    text: "import '../../../runtime/rpc/http2/frames.js';",
    rule: 'library-uses-grpc-js',
  },
  { file: 'core/session/a.ts', text: "import '../kv/index.js';", rule: 'core-session-imports' },
  { file: 'core/storage/a.ts', text: "import '../kv/index.js';", rule: 'core-storage-imports' },
  {
    file: 'services/leader/core/a.ts',
    text: "import '../../node/core/replica.js';",
    rule: 'roles-know-little-of-the-node',
  },
  {
    file: 'services/follower/a.ts',
    text: "import '../node/index.js';",
    rule: 'roles-know-little-of-the-node',
  },
  {
    file: 'services/leader/core/b.ts',
    text: "import '../../follower/core/index.js';",
    rule: 'services-leader-core-imports',
  },
  {
    file: 'services/follower/core/a.ts',
    text: "import '../../leader/core/index.js';",
    rule: 'services-follower-core-imports',
  },
  {
    file: 'services/node/core/a.ts',
    text: "import '../index.js';",
    rule: 'services-node-core-imports',
  },
  {
    file: 'services/proxy/core/a.ts',
    text: "import '../../../core/raft/index.js';",
    rule: 'services-proxy-core-imports',
  },
  {
    file: 'services/client/core/a.ts',
    text: "import '../../../core/kv/index.js';",
    rule: 'services-client-core-imports',
  },
  {
    file: 'services/node/a.ts',
    text: "import '../proxy/index.js';",
    rule: 'services-node-imports',
  },
  {
    file: 'services/proxy/a.ts',
    text: "import '../node/index.js';",
    rule: 'services-proxy-imports',
  },
  {
    file: 'services/client/a.ts',
    text: "import '../../runtime/config/index.js';",
    rule: 'services-client-imports',
  },
  {
    file: 'services/client/b.ts',
    text: "import './cli/index.js';",
    rule: 'services-client-imports',
  },
  {
    file: 'services/client/cli/a.ts',
    text: "import '../../node/index.js';",
    rule: 'services-client-cli-imports',
  },
  {
    file: 'runtime/rpc/a.ts',
    text: "import '../../services/node/index.js';",
    rule: 'runtime-imports',
  },
  {
    file: 'simulator/cluster/a.ts',
    text: "import '../../runtime/config/index.js';",
    rule: 'simulator-imports',
  },
  {
    file: 'tools/cluster/a.ts',
    text: "import '../../services/node/index.js';",
    rule: 'tools-imports',
  },
  { file: 'core/raft/b.ts', text: "import 'node:fs';", rule: 'pure-code-imports-no-package' },
  {
    file: 'services/node/core/b.ts',
    text: "import 'winston';",
    rule: 'pure-code-imports-no-package',
  },
  { file: 'services/node/d.ts', text: "import './main.js';", rule: 'nothing-imports-main' },
  { file: 'core/raft/c.ts', text: "import './inside.test.js';", rule: 'nothing-imports-tests' },
  { file: 'core/raft/d.ts', text: "import './testing/double.js';", rule: 'nothing-imports-tests' },
  { file: 'core/kv/b.ts', text: "import './c.js';", rule: 'no-cycles' },
  { file: 'core/kv/d.ts', text: "import './nowhere.js';", rule: 'every-import-resolves' },
  {
    file: 'services/node/f.ts',
    text: "import 'fast-check';",
    rule: 'no-development-package-in-production',
  },
];

/** Files that follow the rules. */
const RESPECTABLE: Readonly<Record<string, string>> = {
  'core/raft/index.ts': "export * from './inside.js';",
  'dashboard/server/guard.ts': 'export const guard = 1;',
  'core/raft/inside.ts': 'export const inside = 1;',
  'core/raft/testing/double.ts': "import 'fast-check';",
  'core/raft/inside.test.ts':
    "import './testing/double.js';\nimport 'fast-check';\nimport '../kv/index.js';",
  'core/kv/index.ts': 'export {};',
  'tools/exercises/loader.ts': 'export {};',
  'runtime/rpc/http2/frames.ts': 'export {};',
  'core/kv/c.ts': "import './b.js';",
  'core/session/frames.ts': 'export {};',
  'core/storage/index.ts': "import '../raft/index.js';",
  'services/leader/core/index.ts':
    "import '../../../core/raft/index.js';\nimport '../../../core/storage/index.js';",
  'services/follower/core/index.ts':
    "import '../../../core/kv/index.js';\nimport '../../node/core/ports.js';",
  'services/node/core/ports.ts': 'export {};',
  'services/node/core/replica.ts': "import '../../leader/core/index.js';",
  'services/node/index.ts':
    "import './core/replica.js';\nimport '../../runtime/config/index.js';\nimport 'winston';\nimport 'node:fs';",
  'services/node/main.ts': "import './index.js';",
  'services/leader/main.ts': "import '../node/index.js';",
  'services/proxy/index.ts':
    "import '../client/index.js';\nimport '../../runtime/rpc/index.js';\nimport '../../core/session/frames.js';",
  'services/client/index.ts': "import '../../runtime/rpc/index.js';",
  'services/client/core/session.ts': "import '../../../core/session/frames.js';",
  'services/client/cli/index.ts': "import '../index.js';\nimport '../../../core/storage/index.js';",
  'services/client/main.ts': "import './cli/index.js';",
  'runtime/rpc/index.ts': "import '../../proto/generated/relevo/v1/session.js';",
  'runtime/config/index.ts': "import 'zod';",
  'proto/generated/relevo/v1/session.ts': "import '@bufbuild/protobuf/wire';",
  'tools/cluster/index.ts':
    "import '../../services/client/index.js';\nimport 'node:child_process';",
  'simulator/cluster/index.ts':
    "import '../../core/raft/index.js';\nimport '../../services/node/core/replica.js';",
};

interface Cruised {
  readonly summary: {
    readonly violations: readonly {
      readonly from: string;
      readonly rule: { readonly name: string };
    }[];
  };
}

describe('dependency rules', () => {
  let directory: string;
  let caught: Set<string>;

  beforeAll(() => {
    const planted = Object.fromEntries(PLANTS.map(({ file, text }) => [file, text]));
    directory = plantedTree({ ...RESPECTABLE, ...planted });
    const tool = 'node_modules/dependency-cruiser/bin/dependency-cruise.mjs';
    const { output } = runNode(
      directory,
      tool,
      '--config',
      '.dependency-cruiser.cjs',
      '-T',
      'json',
      '.',
    );
    const { summary } = JSON.parse(output) as Cruised;
    caught = new Set(summary.violations.map(({ from, rule }) => `${rule.name}: ${from}`));
  });

  afterAll(() => {
    rmSync(directory, { recursive: true, force: true });
  });

  test.each(PLANTS)('$rule catches $file', ({ file, rule }) => {
    expect(caught).toContain(`${rule}: ${file}`);
  });

  test('a file that follows the rules is not reported', () => {
    const planted = new Set(PLANTS.map(({ file }) => file));
    const accused = [...caught].filter((each) => !planted.has(each.replace(/^.*: /, '')));
    expect(accused).toEqual([]);
  });
});
