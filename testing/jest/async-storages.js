// Jest creates an `AsyncLocalStorage` for each test file, and never disables it. Before Node 24, each storage adds work to every later
// promise of the worker, and keeps its test file in memory.
import { AsyncLocalStorage } from 'node:async_hooks';

const storages = new Set();
const { run } = AsyncLocalStorage.prototype;

AsyncLocalStorage.prototype.run = function (...parameters) {
  storages.add(this);
  return run.apply(this, parameters);
};

/** Disables the storages that were used since the last call. */
export function disableStorages() {
  for (const storage of storages) storage.disable();
  storages.clear();
}
