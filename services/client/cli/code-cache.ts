/**
 * Loads a CommonJS bundle with V8's code cache, because compiling takes a third of a short command. Node's own
 * `enableCompileCache` saves little: it takes the cache before the program runs, when V8 has compiled no function yet.
 *
 * Many small modules cost more than one large one, so the command is one script, and the package has its code twice.
 * The cache is written after the first successful request, so there is none until the owner of the files has made one.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { Script } from 'node:vm';
import { AtomicFile } from '#runtime/lifecycle/atomic-file.js';

const HASH_BYTES = 20;

export interface CachedModule {
  readonly exports: unknown;
  /** Saves the code that has run until now, unless the cache is valid already. It never fails. */
  readonly saveCache: () => void;
}

/**
 * The cache is beside the code, because in /tmp another user could plant code. Only the owner of the code writes it:
 * after `sudo`, files of root would stop the owner's next build. Windows has no `user`.
 */
export function loadCached(file: string, user: number | undefined): CachedModule {
  const source = readFileSync(file);
  const folder = dirname(file);
  const isOwner = user === undefined || statSync(folder).uid === user;
  const cache = join(folder, '.compiled', `${process.version}-${process.arch}`);
  // V8 compares only the length of the source, and would crash on a damaged cache.
  const hash = (data: Buffer): Buffer => createHash('sha1').update(source).update(data).digest();

  const saved = attempt(() => readFileSync(cache));
  const data = saved?.subarray(HASH_BYTES);
  const isValid = data !== undefined && saved?.subarray(0, HASH_BYTES).equals(hash(data)) === true;
  const script = new Script(
    `(function (module, require, __filename, __dirname) {${source.toString()}\n})`,
    {
      filename: file,
      ...(isValid && { cachedData: data }),
    },
  );
  const module = { exports: {} };
  (script.runInThisContext() as (...values: unknown[]) => void)(
    module,
    createRequire(file),
    file,
    folder,
  );

  function save(): void {
    mkdirSync(dirname(cache), { recursive: true });
    const target = new AtomicFile(cache, { mode: 0o644 });
    const code = script.createCachedData();
    target.write(Buffer.concat([hash(code), code]));
    target.commit();
  }
  return {
    exports: module.exports,
    saveCache: () => (isOwner && script.cachedDataRejected !== false ? attempt(save) : undefined),
  };
}

/** The program works without its cache, as on a read-only disk. */
function attempt<Result>(action: () => Result): Result | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
