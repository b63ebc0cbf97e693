// `npm run generate`: writes .env.example and docs/settings.md from the tables of settings in runtime/config/,
// and docs/commands.md from the help.
import { writeFileSync } from 'node:fs';

const root = new URL('../../', import.meta.url);
const { envExample, settingsPage } = await import(
  new URL('dist/runtime/config/documentation.js', root).href
);
const { commandsPage } = await import(new URL('dist/tools/manual/commands-page.js', root).href);
writeFileSync(new URL('.env.example', root), envExample());
writeFileSync(new URL('docs/settings.md', root), settingsPage());
writeFileSync(new URL('docs/commands.md', root), await commandsPage());
