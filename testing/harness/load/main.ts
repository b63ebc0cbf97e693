/** A client process: many callers, whose calls are all recorded. After SIGTERM it finishes its calls, and ends. */
import { appendFileSync } from 'node:fs';
import process from 'node:process';
import { Random } from '../../../simulator/cluster/random.js';
import { EtcdStore } from '../clients/etcd-store.js';
import { RelevoStore } from '../clients/relevo-store.js';
import type { Store } from '../clients/store.js';
import { Caller } from './caller.js';
import { CALLERS_MAX, PLAN, type ClientPlan, type SlotKind } from './plan.js';
import { FLUSH_MS, type RecordedCall } from './record.js';

const plan = JSON.parse(process.env[PLAN] ?? 'null') as ClientPlan;
let isStopped = false;
let lines = '';
process.on('SIGTERM', () => (isStopped = true));
// The pipe closes when the harness has ended.
process.stdin.on('end', () => process.exit(1)).resume();

const stores = await Promise.all(Array.from({ length: plan.mix.connections }, connect));
const slots = Object.entries(plan.mix.slots).flatMap(([kind, count]) =>
  Array.from({ length: count }, (_, number) => ({ kind: kind as SlotKind, number })),
);
const random = new Random(plan.seed);
let callerNumber = plan.number * CALLERS_MAX;
const callers = stores.flatMap((store) =>
  slots.map((slot) => new Caller(store, slot, callerNumber++, plan.mix, random.fork(), record)),
);
setInterval(flush, FLUSH_MS);
await Promise.all(callers.map((caller) => caller.run(plan.turnMs, () => isStopped)));
flush();
await Promise.all(stores.map((store) => store.close()));
process.exit(0);

async function connect(): Promise<Store> {
  if (plan.kind === 'relevo') return RelevoStore.connect(plan.endpoints, plan.name);
  return new EtcdStore(plan.endpoints, plan.kind === 'etcd-serializable');
}

function record(call: RecordedCall): void {
  lines += `${JSON.stringify(call)}\n`;
}

function flush(): void {
  if (lines !== '') appendFileSync(plan.file, lines);
  lines = '';
}
