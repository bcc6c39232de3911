import { type Certificates, directRoute, type Route } from '@flotilla/runtime';
import {
  type Client,
  type ClientOptions,
  credentials,
  InterceptingCall,
  type Interceptor,
  status,
} from '@grpc/grpc-js';
import { type Connecting, encrypt } from '../cluster-socket.ts';
import { tokenHeader } from '../login-token.ts';
import { askToRelay } from '../relay-request.ts';
import { secureContextOf } from '../secure-context.ts';
import { type Connector, createGrpcClient, pingOverGrpc, withConnectors } from './grpc-client.ts';

/** The channel options for a node of a cluster. */
const clusterChannelOptions: ClientOptions = Object.freeze({
  // `http_proxy` is the way to the internet; a cluster is reached directly.
  'grpc.enable_http_proxy': 0,
  // An address behind a name is looked up again this soon after a connection was lost, and not after gRPC's 30 s.
  'grpc.dns_min_time_between_resolutions_ms': 500,
  'grpc.service_config_disable_resolution': 1,
  // A connection that hangs is nobody else's.
  'grpc.use_local_subchannel_pool': 1,
});

/** No release has this method, so that each refuses it at once, without a check of rights. */
const pingPath = '/flotillapb.Link/Ping';

/**
 * A gRPC client for one `host:port` of the cluster: encrypted, if this process has certificates, and then with its latest ones. It keeps the route
 * that the link has now, so its owner replaces it when that changes.
 */
export function openClient(address: string, connecting: Connecting, own: ClientOptions = {}): Client {
  const { certificates, links } = connecting;
  const route = links?.routeTo(address) ?? directRoute;
  const login = certificates?.place.login;
  const plain =
    certificates === undefined
      ? credentials.createInsecure()
      : credentials.createFromSecureContext(secureContextOf(certificates));
  const adapted = withConnectors(plain, (connector) => {
    if (certificates !== undefined) encryptAsOthers(connector, address, certificates);
    leadOverRoute(connector, address, route, connecting, () => client);
  });
  const options = {
    ...clusterChannelOptions,
    ...own,
    interceptors: [
      ...(login === undefined ? [] : [withToken(login)]),
      ...(route.type === 'none' ? [failing(address)] : []),
    ],
    'grpc.default_authority': address,
  };
  const client: Client = createGrpcClient(route.type === 'relayed' ? route.via : address, adapted, options);
  return client;
}

/** Has each connection encrypted as all others of the process are: with the latest certificates, and within the same limits. */
function encryptAsOthers(connector: Connector, address: string, certificates: Certificates): void {
  connector.connect = async (plain) => ({ socket: await encrypt(plain, address, certificates, ['h2']), secure: true });
}

/** Has each connection relayed if the route says so, and tracked by its link. */
function leadOverRoute(
  connector: Connector,
  address: string,
  route: Route,
  { certificates, links }: Connecting,
  client: () => Client,
): void {
  if (links === undefined) return;
  const connect = connector.connect.bind(connector);
  const waitForReady = connector.waitForReady.bind(connector);
  // grpc-js cannot end a connection that is being made. To a silent address that takes minutes, in which the process cannot exit.
  connector.waitForReady = async () => {
    if (route.type === 'direct') await links.examine(address);
    if (route.type === 'none' || links.routeTo(address) !== route) throw new Error(`${address} does not answer`);
    await waitForReady();
  };
  connector.connect = async (socket) => {
    const ask = (): Promise<boolean> => pingOverGrpc(client(), pingPath);
    links.track(
      address,
      route,
      socket.on('error', () => {}),
      ask,
    );
    const leading = route.type === 'relayed' ? await encrypt(socket, route.via, certificates) : socket;
    if (route.type === 'relayed') await askToRelay(leading, address);
    const result = await connect(leading);
    if (result.socket !== socket)
      links.track(
        address,
        route,
        result.socket.on('error', () => {}),
        ask,
      );
    return result;
  };
}

/** Ends each call before it is sent, in the words by which grpc-js tells that. */
function failing(address: string): Interceptor {
  return (options, nextCall) => {
    const call = nextCall(options);
    return new InterceptingCall(call, {
      start(metadata, listener, next) {
        next(metadata, listener);
        call.cancelWithStatus(status.UNAVAILABLE, `No connection established. Last error: ${address} does not answer`);
      },
    });
  };
}

/** Sends a login's token with each call. */
function withToken(token: string): Interceptor {
  return (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start(metadata, listener, next) {
        metadata.set(tokenHeader, token);
        next(metadata, listener);
      },
    });
}
