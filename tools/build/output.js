// Updates dist/ in place, because a cluster may be running from it. A file is built again only if it is missing,
// or an input has changed.
import { build } from 'esbuild';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, relative } from 'node:path';
import { BUILD, filesIn, isBuildSetting } from './sources.js';

const STEPS_FILE = 'dist/.steps';

/** The time of one call of esbuild grows faster than the number of its entry points. */
const SOURCES_PER_CALL = 100;

/** A running process loads some chunks only when it needs them. So a chunk stays for a week after its replacement. */
const OLD_CHUNK_MS_MAX = 7 * 24 * 3600 * 1000;
const isChunk = (file) => file.startsWith('dist/lib/bin/');

/** One run of the build. All paths are relative to the repository, and have forward slashes. */
export class Output {
  #hashes = JSON.parse(BUILD.stamp());
  /** The inputs that are as the last complete build saw them, with their hashes. */
  #unchanged;
  /** The steps whose results are still valid: { [name]: { inputs, outputs } }. */
  #valid;
  #steps = {};
  #kept = new Set([BUILD.stampFile, STEPS_FILE]);

  constructor() {
    const before = readJson(BUILD.stampFile);
    const changed = Object.keys({ ...before, ...this.#hashes }).filter(
      (file) => before[file] !== this.#hashes[file],
    );
    this.#unchanged = agreed(this.#hashes, changed.some(isBuildSetting) ? {} : before);
    const steps = Object.entries(readJson(STEPS_FILE));
    // A new file can change what an import means.
    const hasNewFile = changed.some((file) => !(file in before));
    this.#valid = Object.fromEntries(
      steps.filter(([, step]) => !hasNewFile && this.#isCurrent(step)),
    );
    for (const file of steps.flatMap(([, { outputs }]) => outputs)) {
      if (isChunk(file) && existsSync(file)) utimesSync(file, new Date(), new Date());
    }
    // If this build fails or is killed, the next one must not trust what it has written, even if the change is undone.
    this.write(STEPS_FILE, JSON.stringify(this.#valid));
    this.write(BUILD.stampFile, JSON.stringify({ ...agreed(before, {}), ...this.#unchanged }));
  }

  /** Compiles each TypeScript file to one JavaScript file and its source map. */
  async compile(sources, options) {
    const outputsOf = (source) =>
      ['js', 'js.map'].map((end) => `dist/${source.slice(0, -2)}${end}`);
    for (const file of sources.flatMap(outputsOf)) this.#kept.add(file);
    const outdated = sources.filter(
      (source) => !this.#isCurrent({ inputs: [source], outputs: outputsOf(source) }),
    );
    while (outdated.length > 0) {
      const entryPoints = outdated.splice(0, SOURCES_PER_CALL);
      await this.#esbuild({
        ...options,
        entryPoints,
        outdir: 'dist',
        outbase: '.',
        sourcemap: true,
      });
    }
  }

  /** Makes a bundle with these options of esbuild. Returns the paths of its files. */
  bundle(options) {
    return this.step(JSON.stringify(options), () => this.#esbuild(options));
  }

  /**
   * Calls `make`, unless its last result is still valid. `make` returns the paths { inputs, outputs }.
   * Returns the outputs.
   */
  async step(name, make) {
    const { outputs } = (this.#steps[name] = this.#valid[name] ?? (await make()));
    for (const file of outputs) this.#kept.add(file);
    return outputs;
  }

  /** Replaces a file atomically, and returns its path. */
  write(file, data) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(`${file}.tmp`, data);
    renameSync(`${file}.tmp`, file);
    this.#kept.add(file);
    return file;
  }

  /** Removes all other files from dist/, and records the build as complete. */
  finish() {
    for (const file of filesIn('dist').filter((each) => !this.#kept.has(each))) {
      // A command may rename the temporary file of its cache meanwhile.
      const changedMs = statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
      if (!isChunk(file) || Date.now() - changedMs > OLD_CHUNK_MS_MAX)
        rmSync(file, { force: true });
    }
    this.write(STEPS_FILE, JSON.stringify(this.#steps));
    // A source that has changed during the build must cause another one.
    this.write(BUILD.stampFile, JSON.stringify(agreed(this.#hashes, JSON.parse(BUILD.stamp()))));
  }

  #isCurrent({ inputs, outputs }) {
    return inputs.every((file) => this.#unchanged[file]) && outputs.every(existsSync);
  }

  async #esbuild(options) {
    const { outputFiles, metafile } = await build({ ...options, write: false, metafile: true });
    const outputs = outputFiles
      .map(({ path, contents }) => ({ file: relative('.', path).replaceAll('\\', '/'), contents }))
      // A program that starts now must find its chunks.
      .sort((a, b) => Number(isChunk(b.file)) - Number(isChunk(a.file)))
      .map(({ file, contents }) => this.write(file, contents));
    // The lock file stands for the packages. A name with a colon is a module that a plugin has made.
    const inputs = Object.keys(metafile.inputs).filter((file) => !/node_modules\/|:/.test(file));
    return { inputs, outputs };
  }
}

/** Returns `hashes`, with null for each file that has another hash in `others`. */
function agreed(hashes, others) {
  return Object.fromEntries(
    Object.entries(hashes).map(([file, hash]) => [file, others[file] === hash ? hash : null]),
  );
}

/** A missing or damaged record counts as empty. */
function readJson(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return {};
  }
}
