// The environment of the tests: that of jest for Node, with a faster global object. The one of jest is a proxy, and
// each use of `Math`, `Map` or `String` in a test or in the tested code passes through it. This takes half of the time
// of tests that compute a lot. Node 20.18 and later can create a context with an ordinary global object.
import { TestEnvironment } from 'jest-environment-node';
import { constants, createContext, runInContext } from 'node:vm';

export default class FastEnvironment extends TestEnvironment {
  constructor(config, context) {
    super(config, context);
    const fast = createContext(constants.DONT_CONTEXTIFY);
    const global = runInContext('globalThis', fast);
    const own = new Set(Reflect.ownKeys(global));
    for (const key of Reflect.ownKeys(this.global)) {
      if (own.has(key)) continue;
      Object.defineProperty(global, key, Object.getOwnPropertyDescriptor(this.global, key));
    }
    // As in the environment of jest: modules of Node return objects of these classes.
    Object.assign(global, { global, Buffer, ArrayBuffer, Uint8Array });
    // Node 20 adds these only to its own context.
    for (const name of ['dispose', 'asyncDispose']) global.Symbol[name] ??= Symbol[name];
    global.Error.stackTraceLimit = this.global.Error.stackTraceLimit;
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
