/**
 * Offers the part of etcd's JSON gateway that the dashboard's data browser needs, below `/api/v3/`. Each call carries
 * the login of the browser, so the cluster decides what the user may read and change.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { MethodName } from '#core/api/methods.js';
import { decode } from '#core/protobuf/index.js';
import { AlarmAction, AlarmRequest } from '#proto/generated/messages.js';
import type { Endpoint } from '#services/proxy/process/api/dispatch.js';
import { apiError } from '#services/proxy/process/api/errors.js';
import { answerCall } from '#services/proxy/process/api/gateway/calls.js';
import { GatewayResponse } from '#services/proxy/process/api/gateway/responses.js';
import type { UnaryHandler } from '#services/proxy/process/api/handler.js';
import type { ClientPort } from '#services/proxy/process/dashboard.js';

export const DATA_PATH = '/api/v3/';

const READ_METHODS: ReadonlySet<MethodName> = new Set([
  'Authenticate',
  'Range',
  'Watch',
  'DescribeRevisions',
  'LeaseLeases',
  'LeaseTimeToLive',
  'MemberList',
  'UserList',
  'UserGet',
  'RoleList',
  'RoleGet',
  'Alarm',
]);
const WRITE_METHODS: ReadonlySet<MethodName> = new Set(['Txn', 'Modify']);

export class DataApi {
  readonly #clientPort: ClientPort;
  readonly #endpointsByPath: ReadonlyMap<string, Endpoint>;

  constructor(clientPort: ClientPort) {
    this.#clientPort = clientPort;
    this.#endpointsByPath = new Map(
      clientPort.endpoints
        .filter(({ method }) => READ_METHODS.has(method.name) || WRITE_METHODS.has(method.name))
        .map(withoutAlarmChanges)
        .flatMap((each) => (each.method.http ?? []).map((path) => [DATA_PATH + path, each])),
    );
  }

  isWrite(path: string): boolean {
    const endpoint = this.#endpointsByPath.get(path);
    return endpoint !== undefined && !READ_METHODS.has(endpoint.method.name);
  }

  isLogin(path: string): boolean {
    return this.#endpointsByPath.get(path)?.method.name === 'Authenticate';
  }

  /** Passes the request to the gateway. Returns false if the dashboard offers no method at this path. */
  answer(path: string, request: IncomingMessage, response: ServerResponse): boolean {
    const endpoint = this.#endpointsByPath.get(path);
    if (endpoint === undefined) return false;
    const output = new GatewayResponse(response, this.#clientPort.limits);
    answerCall({
      ...this.#clientPort,
      origins: [], // No cross-origin (CORS) requests.
      endpoint,
      request,
      body: request,
      response,
      output,
    });
    return true;
  }
}

/** etcd has one method that lists, activates and disarms alarms. The dashboard allows only the listing. */
function withoutAlarmChanges(endpoint: Endpoint): Endpoint {
  if (endpoint.method.name !== 'Alarm' || endpoint.kind !== 'unary') return endpoint;
  const handle: UnaryHandler = async (request, call) => {
    const { action } = decode(AlarmRequest, request);
    if (action === AlarmAction.GET) return endpoint.handle(request, call);
    throw apiError('invalid', 'the dashboard only lists alarms; use etcdctl alarm');
  };
  return { ...endpoint, handle };
}
