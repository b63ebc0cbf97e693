/** The file of `relevo run --cache`: a header line, and a line of JSON with the last good settings and their origin. */
import { closeSync, constants, fstatSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import type { Layer, Setting, Source } from '#library/settings/layers.js';
import { DIRECTORY_MODE } from '#runtime/config/host/file-modes.js';
import { writeAtomically } from '#runtime/lifecycle/atomic-file.js';
import { errorCode } from '#runtime/lifecycle/file-calls.js';
import type { Label } from '../../run/version.js';
import { PreconditionFailed } from '../exit-code.js';
import type { Settings } from '../settings.js';
import { followLinks } from '../symbolic-links.js';

const HEADER = '# The cache of "relevo run". It may hold secrets. You can delete it.\n';
const WRITABLE_BY_OTHERS = 0o022;

/** An older file has no label. */
interface Content extends Partial<Label> {
  readonly origin: string;
  /** The cluster of the working directory, if the endpoints were found there. */
  readonly clusterId: string | null;
  readonly savedAt: string;
  /** They are saved before they get their names, so that the options of a later start apply. */
  readonly layers: readonly (readonly [string, Setting])[][];
}

type Saved = Label & { readonly layers: readonly Layer[] };
export type Cached = Pick<Content, 'clusterId' | 'savedAt'> & Saved;

export class Cache {
  readonly path: string;
  readonly #origin: string;

  constructor(path: string, { endpoints }: Settings, sources: readonly Source[]) {
    this.path = path;
    const prefixes = sources.map(({ prefix }) => Buffer.from(prefix).toString('latin1'));
    this.#origin = JSON.stringify([endpoints.toSorted(), prefixes]);
  }

  /** Returns the settings, or why there are none. Throws for a file that is no cache, which `save` would destroy. */
  load(): Cached | string {
    const file = this.#read();
    if (file === null || file.text === '') return 'has no settings yet';
    if (!file.text.startsWith(HEADER))
      throw new PreconditionFailed(`${this.path} is no cache of this command; choose another file`);
    if (!file.isTrusted) return 'may have been written by another user';
    try {
      const content = JSON.parse(file.text.slice(HEADER.length)) as Content;
      if (content.origin !== this.#origin) return 'belongs to other endpoints or prefixes';
      const layers = content.layers.map((entries) => new Map(entries));
      return { tags: {}, revision: 0, ...content, layers };
    } catch {
      return 'is damaged';
    }
  }

  save({ layers, tags, revision }: Saved, clusterId: string | null): void {
    const content: Content = {
      origin: this.#origin,
      clusterId,
      savedAt: new Date().toISOString(),
      tags,
      revision,
      layers: layers.map((layer) => [...layer]),
    };
    const path = followLinks(this.path);
    mkdirSync(dirname(path), { recursive: true, mode: DIRECTORY_MODE });
    writeAtomically({ path, text: `${HEADER}${JSON.stringify(content)}\n` });
  }

  #read(): { readonly text: string; readonly isTrusted: boolean } | null {
    let descriptor: number | undefined;
    try {
      // A pipe must not block the start.
      descriptor = openSync(this.path, constants.O_RDONLY | constants.O_NONBLOCK);
      const stats = fstatSync(descriptor);
      if (!stats.isFile()) throw new Error('it is not a regular file');
      const user = process.geteuid?.();
      const isTrusted =
        user === undefined || (stats.uid === user && (stats.mode & WRITABLE_BY_OTHERS) === 0);
      return { text: readFileSync(descriptor, 'utf8'), isTrusted };
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return null;
      throw new PreconditionFailed(`cannot read ${this.path}: ${(error as Error).message}`);
    } finally {
      if (descriptor !== undefined) closeSync(descriptor);
    }
  }
}
