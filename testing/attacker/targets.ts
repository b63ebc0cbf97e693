/** Lists the ways in: each method on each transport that carries it, and each kind of frame. It names none of them. */
import { ALL_METHODS } from '#core/api/methods.js';
import { RequestKind } from '#core/envelope/frames.js';
import type { Method, Schema } from './inputs/schema.js';

export type Transport = 'envelope' | 'grpc' | 'gateway' | 'websocket';

export interface Target {
  /** Such as `KV.Put`, or `frame.cancel`. */
  readonly name: string;
  readonly transport: Transport;
  readonly port: 'proxy' | 'node';
  readonly path: string;
  /** Null: a frame without a payload. */
  readonly method: Method | null;
  /** On the envelope stream: the fields of `Request` that select this target. */
  readonly envelope?: { readonly kind: number; readonly method?: number };
}

export function listTargets(schema: Schema): Target[] {
  const inEnvelope = (
    name: string,
    method: Method | null,
    envelope: Required<Target>['envelope'],
  ): Target[] => {
    const { path } = schema.method('Envelopes/Connect');
    return (['proxy', 'node'] as const).map((port) => ({
      name,
      transport: 'envelope',
      port,
      path,
      method,
      envelope,
    }));
  };
  const methods = schema.methods.flatMap((method): Target[] => {
    const name = method.path.replace(/.*\./, '').replace('/', '.');
    const grpc: Target = { name, transport: 'grpc', port: 'proxy', path: method.path, method };
    const row = ALL_METHODS.find(({ path }) => path === method.path);
    // A node serves the methods of the table only on the envelope stream.
    if (row === undefined) return [grpc, { ...grpc, port: 'node' }];
    const { route, number, http = [] } = row;
    const kinds =
      typeof route === 'function'
        ? (['write', 'read', 'staleRead'] as const)
        : [route === 'proxy' ? ('read' as const) : route];
    return [
      ...kinds.flatMap((kind) =>
        inEnvelope(`${name}.${kind}`, method, { kind: RequestKind[kind], method: number }),
      ),
      grpc,
      ...http.slice(0, 1).flatMap((path) =>
        (['gateway', 'websocket'] as const).map((transport) => ({
          ...grpc,
          transport,
          path: `/v3/${path}`,
        })),
      ),
    ];
  });
  const frames = Object.entries({ ...RequestKind, unknown: 99 })
    .filter(([, kind]) => !methods.some(({ envelope }) => envelope?.kind === kind))
    .flatMap(([name, kind]) => inEnvelope(`frame.${name}`, null, { kind }));
  return [...methods, ...frames];
}
