// Collects LICENCES.txt. Most licences require that their text is distributed with the code.
import { readFileSync, readdirSync } from 'node:fs';

const read = (file) => readFileSync(file, 'utf8').trim();
const section = (title, texts) => `=== ${title}\n\n${texts.join('\n\n')}\n`;

const ETCD_NOTICE = `The files in proto/etcd, and the code generated from them, are adapted from the API definitions of etcd
(https://github.com/etcd-io/etcd). Copyright The etcd Authors.`;
const APACHE_NOTICE = 'The text of the Apache License 2.0 is in the file LICENSE of this package.';

/** Returns the licences of the packages that contain these files. Throws if a package has none. */
export function licences(inputs) {
  const packages = new Set(
    inputs.flatMap((path) => /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []),
  );
  const sections = [...packages].sort().map((folder) => licence(folder, inputs));
  return [
    section('etcd API (Apache-2.0)', [ETCD_NOTICE, APACHE_NOTICE]),
    ...new Set(sections),
  ].join('\n');
}

function licence(folder, inputs) {
  const { name, version, license } = JSON.parse(read(`${folder}/package.json`));
  const files = readdirSync(folder).filter((each) =>
    /^(licen[cs]e|copying|copyright|notice)/i.test(each),
  );
  const texts =
    files.length > 0
      ? files.sort().map((file) => read(`${folder}/${file}`))
      : copyrightComments(inputs.filter((path) => path.startsWith(`${folder}/`)));
  // Some packages of the AWS SDK only name their licence.
  if (texts.length === 0 && license === 'Apache-2.0') texts.push(APACHE_NOTICE);
  if (texts.length === 0)
    throw new Error(`${folder} has no licence text, so it must not be bundled`);
  return section(`${name} ${version} (${license})`, texts);
}

/** A package without a licence file may have the text at the top of its sources. */
function copyrightComments(sources) {
  const comments = sources.flatMap(
    (file) => /^\/\/ Copyright.*(?:\n\/\/.*)*/m.exec(read(file)) ?? [],
  );
  return [...new Set(comments)].sort().map((comment) => comment.replace(/^\/\/ ?/gm, ''));
}
