// Keeps a copy of all keys below config/, and prints it after each change. A failover loses no change.
import { Relevo } from 'relevo';

const relevo = await Relevo.connect(process.env.RELEVO_ENDPOINTS ?? '127.0.0.1:2379');
const keys = relevo.namespace('config/');

const { pairs, revision } = await keys.range({ all: true });
const config = new Map(pairs.map((pair) => [pair.keyText, pair.text]));
console.log(Object.fromEntries(config));

// The watch begins right after the read, so no change falls between them.
for await (const { changes } of keys.watch({ all: true }, { from: revision + 1 })) {
  for (const change of changes) {
    if (change.kind === 'put') config.set(change.keyText, change.text);
    else config.delete(change.keyText);
  }
  if (changes.length > 0) console.log(Object.fromEntries(config));
}
