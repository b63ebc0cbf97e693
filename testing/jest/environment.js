// The environment of the tests: that of jest for Node, with a faster global object. The one of jest is a proxy, and
// each use of `Math`, `Map` or `String` in a test or in the tested code passes through it. This takes half of the time
// of tests that compute a lot. Node 20.18, 22.8 and later can create a context with an ordinary global object.
import { TestEnvironment } from 'jest-environment-node';
import process from 'node:process';
import vm from 'node:vm';

// In a terminal, Jest sets this for its workers. The programs that tests start would inherit it, and print colours.
delete process.env.FORCE_COLOR;

export default class FastEnvironment extends TestEnvironment {
  constructor(config, context) {
    super(config, context);
    const fast = vm.createContext(vm.constants?.DONT_CONTEXTIFY);
    const global = vm.runInContext('globalThis', fast);
    const own = new Set(Reflect.ownKeys(global));
    for (const key of Reflect.ownKeys(this.global)) {
      if (own.has(key)) continue;
      copyProperty(this.global, global, key);
    }
    // As in the environment of jest: modules of Node return objects of these classes.
    Object.assign(global, { global, Buffer, ArrayBuffer, Uint8Array });
    // Node 20 adds these only to its own context.
    for (const name of ['dispose', 'asyncDispose']) global.Symbol[name] ??= Symbol[name];

    const { projectConfig } = config;
    this.fakeTimersModern = new this.fakeTimersModern.constructor({
      config: projectConfig,
      global,
    });
    this.moduleMocker = new this.moduleMocker.constructor(global);
    this.context = fast;
    this.global = global;
  }
}

/** Jest has slow getters for the globals of Node, such as `TextEncoder`. The copy calls each only once. */
function copyProperty(from, to, key) {
  const property = Object.getOwnPropertyDescriptor(from, key);
  const set = (value) => Object.defineProperty(to, key, { value, writable: true })[key];
  const isLazy = property.get !== undefined && property.configurable;
  Object.defineProperty(
    to,
    key,
    isLazy ? { ...property, get: () => set(from[key]), set } : property,
  );
}
