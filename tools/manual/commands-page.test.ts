import { textOf } from '#testing/repository/tree.js';
import { commandsPage } from './commands-page.js';

test('docs/commands.md is up to date (npm run generate writes it)', async () => {
  expect(textOf('docs/commands.md')).toBe(await commandsPage());
});
