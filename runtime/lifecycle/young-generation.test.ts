import { packageJson, textOf } from '../../testing/repository/tree.js';
import { YOUNG_GENERATION_FLAG } from './young-generation.js';

test.each(['leader', 'follower', 'proxy'])('npm run %s passes the flag', (name) => {
  expect(packageJson().scripts[name]).toContain(`node ${YOUNG_GENERATION_FLAG} `);
});

test.each([
  'deploy/aws/instance/systemd/relevo-node.service',
  'deploy/aws/instance/systemd/relevo-proxy.service',
  'scripts/package/launch.js',
])('%s has the same flag', (file) => {
  expect(textOf(file)).toContain(YOUNG_GENERATION_FLAG);
});
