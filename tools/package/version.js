// `npm version` runs this. It copies the version from package.json to the places that cannot read that file.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const pages = readdirSync('docs', { recursive: true }).filter((name) => name.endsWith('.md'));

replace('core/identity/versions.ts', /(?<=^ {2}release: ')[^']+/m);
for (const page of ['README.md', ...pages.map((name) => `docs/${name}`)])
  replace(page, /(?<=relevo-)\d[\w.-]*?(?=\.tgz)/g);

function replace(file, pattern) {
  writeFileSync(file, readFileSync(file, 'utf8').replace(pattern, version));
}
