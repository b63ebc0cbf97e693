/** A client process: many callers, whose calls are all recorded. After SIGTERM it finishes its calls, and ends. */
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import process from 'node:process';
import { Random } from '#simulator/cluster/random.js';
import { Relay } from '../../etcd/relay.js';
import { EtcdStore } from '../clients/etcd-store.js';
import { GoStore } from '../clients/go-store.js';
import { HttpStore } from '../clients/http-store.js';
import { RelevoStore } from '../clients/relevo-store.js';
import type { Store } from '../clients/store.js';
import { Caller } from './caller.js';
import { HttpScript } from './http-script.js';
import { CALLERS_MAX, PLAN, REST_SIGNAL, type ClientPlan, type SlotKind } from './plan.js';
import { FLUSH_MS, type RecordedCall } from './record.js';
import { KeyScript, type Slot } from './script.js';

const plan = JSON.parse(process.env[PLAN] ?? 'null') as ClientPlan;
let isStopped = false;
let rest: Promise<unknown> | null = null;
let lines = '';
process.on('SIGTERM', () => (isStopped = true));
process.on(REST_SIGNAL, () => {
  rest = rest === null ? once(process, REST_SIGNAL) : null;
});
// The pipe closes when the harness has ended.
process.stdin.on('end', () => process.exit(1)).resume();

const routes = await Promise.all(plan.endpoints.map(routeTo));
const stores = await Promise.all(
  Array.from({ length: plan.mix.connections }, (_, at) => connect(at)),
);
const slots = Object.entries(plan.mix.slots).flatMap(([kind, count]) =>
  Array.from({ length: count }, (_, number) => ({ kind: kind as SlotKind, number })),
);
const random = new Random(plan.seed);
let callerNumber = plan.number * CALLERS_MAX;
const callers = stores.flatMap((store) => slots.map((slot) => createCaller(store, slot)));
setInterval(flush, FLUSH_MS);
await Promise.all(callers.map((caller) => caller.run(plan.turnMs, mayCall)));
flush();
await Promise.all(stores.map((store) => store.close()));
process.exit(0);

/** grpc-js cannot choose the address from which it connects, so a relay does that. */
async function routeTo(endpoint: string): Promise<string> {
  return plan.address === undefined ? endpoint : (await Relay.from(plan.address, endpoint)).address;
}

/** Our client prefers its first endpoint, so every second connection begins at the other end. */
async function connect(at: number): Promise<Store | HttpStore> {
  const endpoints = at % 2 === 0 ? routes : routes.toReversed();
  if (plan.kind === 'relevo') return RelevoStore.connect(endpoints, plan.name, plan.tlsDirectory);
  if (plan.kind === 'http') return new HttpStore(endpoints);
  if (plan.kind === 'etcd-go') return new GoStore(endpoints);
  return new EtcdStore(endpoints, plan.kind === 'etcd-serializable', plan.tlsDirectory);
}

function createCaller(store: Store | HttpStore, slot: Slot): Pick<Caller<never>, 'run'> {
  const [{ mix }, number, own] = [plan, callerNumber++, random.fork()];
  if (store instanceof HttpStore)
    return new Caller(store, new HttpScript(slot, number, own), number, mix, own, record);
  const script = new KeyScript(slot, number, store.hasStaleReads ? mix.staleShare : 0, own);
  return new Caller(store, script, number, mix, own, record);
}

async function mayCall(): Promise<boolean> {
  await rest;
  return !isStopped;
}

function record(call: RecordedCall): void {
  lines += `${JSON.stringify(call)}\n`;
}

function flush(): void {
  if (lines !== '') appendFileSync(plan.file, lines);
  lines = '';
}
